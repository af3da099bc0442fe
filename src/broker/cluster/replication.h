// Replication is the broker's place in its group of one name: it owns the parts of src/ha, and
// gives them NameServers and tables. It lives from the opening of the store to its closing, through
// all role sessions. A broker without replicas is a master with one session. One executor.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "broker/cluster/announcements.h"
#include "broker/cluster/server_trust.h"
#include "broker/config/broker_config.h"
#include "broker/tables/metadata.h"
#include "broker/tables/rewinder.h"
#include "config/schema.h"
#include "ha/controller_mode.h"
#include "ha/dledger_mode.h"
#include "ha/log_server.h"
#include "ha/node.h"
#include "ha/replica_watch.h"
#include "remoting/client.h"
#include "remoting/request.h"
#include "runtime/gate.h"
#include "wire/stats_bodies.h"

namespace rmq::broker {

// What the keys of replication say together. kInvalidArgument names place and key.
Result<void> CheckReplicationKeys(const BrokerConfig& config, const config::ConfigSchema& schema);

class Replication final : private ha::Host {
 public:
  // All but `host`, the address of this machine as clients are told it, outlive it.
  Replication(runtime::Runtime& runtime, BrokerConfig& config, config::ConfigSchema& schema,
              store::MessageStore& store, Metadata& metadata, Rewinder& rewinder,
              const Announcements& announcements, std::string host);

  // `primary` outlives this.
  Result<void> Start(Context& ctx, store::PrimaryFile& primary);
  // Puts that wait for replicas fail. Also after a Start that has failed.
  void Close(Context& ctx);

  ha::RoleSessions& role_sessions() { return node_.role_sessions; }
  // HA-41: returns when the slaves that keep up have the log up to `end`, or `ctx` ends. What an
  // elected leader has committed is safe already.
  void AwaitSlaves(Context& ctx, CommitLogOffset end) {
    if (!config_.ha.elects()) static_cast<void>(node_.replicas.AwaitCopies(ctx, end));
  }
  // BROKER-139: returns when a majority of totalReplicas has the log up to `end`. Fails with `ctx`.
  Result<void> AwaitMajority(Context& ctx, CommitLogOffset end);
  // HA-110: from now on this member hands the leadership to any other that can take it.
  void BeginStopping() { node_.is_stopping = true; }
  bool is_stopping() const { return node_.is_stopping; }
  // Ends a master's session: puts fail, and the last of their callbacks has come when it returns.
  Result<void> StopWriting(Context& ctx);

  // For replicas and NameServers; empty: nobody listens.
  const std::string& ha_address() const { return node_.identity.ha_address; }
  bool has_had_replicas() const { return !node_.state.epochs.empty(); }
  // The term of the last master before `term`; 0 if there was none.
  int64_t TermBefore(int64_t term) const;
  bool has_replicas() const { return !node_.replicas.all().empty(); }
  bool follows_master() const { return node_.source.has_value(); }
  // Whether this slave knows of a promotion, and has not compared its log with the new master's.
  bool LogMayDiverge() const;
  store::Pin OldestNeeded() const { return node_.OldestNeeded(); }

  // The clients' address of the master that this replica follows. Empty: none, or Apache's.
  std::string master_address() const {
    return node_.master ? node_.master->address : node_.master_without_copying;
  }
  // When this broker last lost its master, or stepped down. Empty: neither has happened yet.
  std::optional<Tick> master_lost_at() const { return node_.master_lost_at; }
  int64_t term() const { return node_.state.term; }
  bool leads() const { return node_.leads; }
  // The id that routes have for this broker while it is a replica.
  int64_t replica_broker_id() const { return node_.identity.broker_id; }
  // The ids under which clients may know the other members that are up.
  std::vector<int64_t> OtherBrokerIds() const;

  // The records that the members of this group have cut from their logs and saved (HA-122).
  ha::SavedInGroup ListSaved(Context& ctx);
  Result<ha::SavedPage> ReadSaved(Context& ctx, const ha::SavedInGroup::Copy& copy,
                                  int64_t position);
  // The ranges with acknowledged records that this member has saved, and that wait for an operator.
  int64_t CountUnrecovered() const;
  int64_t CountDifferences() const { return std::ssize(watch_->FindDifferences()); }

  wire::HaRuntimeInfo status() const;
  // What the broker waits for before it serves, copies or acknowledges. Empty: nothing.
  std::string WhyWaiting() const;
  // How many replicas this broker should have as a master.
  int64_t ExpectedReplicaCount() const;
  // For GET_BROKER_RUNTIME_INFO: an elected group's members and term.
  void Describe(std::map<std::string, std::string>& facts) const;
  // For the Console: the last epochs, as "term:begin term:begin", and whom it has voted for.
  void DescribeHistory(std::map<std::string, std::string>& facts) const;
  remoting::Answer Status(remoting::Request& request);  // GET_BROKER_HA_STATUS, 907
  remoting::Answer Epochs(remoting::Request& request);  // GET_BROKER_EPOCH_CACHE, 1007
  remoting::Answer SiteStatus(Context& ctx, remoting::Request& request);  // GET_SITE_STATUS, 9701
  remoting::Answer SwitchSite(remoting::Request& request);                // SWITCH_SITE, 9702
  remoting::Answer TakeOverSite(remoting::Request& request);              // TAKE_OVER_SITE, 9703
  // SITE-1: the zone under which NameServers are to list the replica group.
  std::string RegisteredZone() const;

 private:
  std::vector<ha::Member> FindMembers(Context& ctx) override;
  bool IsRegistered() const override { return announcements_.name_server_count() > 0; }
  int64_t RegisteredTerm(Context& ctx) override;
  Result<raft::HeartbeatReply> CallController(Context& ctx, const std::string& address,
                                              const raft::Heartbeat& heartbeat) override;
  int64_t StateId() const override { return metadata_.log().state_id(); }
  Result<Bytes> TakeSnapshot(Context& ctx) override { return metadata_.TakeSnapshot(ctx); }
  Result<void> InstallSnapshot(Context& ctx, std::string_view snapshot) override {
    return metadata_.InstallSnapshot(ctx, snapshot);
  }
  Result<void> CheckTables() const override { return metadata_.CheckTables(); }
  void Committed() override { metadata_.log().Wake(); }
  Result<void> ApplyCommitted(Context& ctx) override { return metadata_.log().ApplyCommitted(ctx); }
  Bytes UnloggedOffsets() const override {
    return Bytes::Copy(metadata_.cursors().UnloggedToJson());
  }
  Result<void> TakeUnloggedOffsets(std::string_view offsets) override {
    return metadata_.cursors().RaiseToUnlogged(offsets);
  }
  void FollowJavaTables(Context& ctx, const ha::Member& master) override;
  Result<void> LogWillBeCut(Context& ctx) override { return metadata_.LogWillBeCut(ctx); }
  void WatchLoss() override { rewinder_.NoteLoss(); }
  bool LossIsRecent() const override { return rewinder_.loss_is_recent(); }
  bool HasRecordOfLossAt(CommitLogOffset offset) const override {
    return rewinder_.HasRecordOfLossAt(offset);
  }
  void TopicDeleted(const std::string& topic) override { rewinder_.ForgetReaders(topic); }
  bool AcceptsLoss() const override { return config_.accept_data_loss; }
  nanoseconds ReservedTime() const override { return hours(config_.file_reserved_time_hours); }
  ha::SavedState StateOfSaved(const std::string& id) const override;
  std::vector<std::string> DescribeChanges(std::string_view record_body) const override;

  std::map<std::string, std::string> SharedSettings() const override;

  void Fenced() override;
  void MembersChanged() override;

  void StartDLedger();
  Result<void> StartControllerMode(Context& ctx);
  Result<void> PrepareMembers(Context& ctx, std::string_view peers);
  Result<void> PreparePreferredLeader(std::string_view id) const;
  Result<void> PrepareRole(std::string_view role);
  Result<void> Listen(Context& ctx);
  Result<void> ForgetLoss(Context& ctx);
  Result<ha::Member> Identify(Context& ctx, int64_t broker_id, const std::string& address);

  BrokerConfig& config_;
  config::ConfigSchema& schema_;
  Metadata& metadata_;
  Rewinder& rewinder_;
  const Announcements& announcements_;
  const std::string host_;
  remoting::Client client_;
  ServerTrust trust_;
  ha::Node node_;
  std::optional<ha::ElectionState> election_;
  std::unique_ptr<ha::Mode> mode_;
  ha::DLedgerMode* dledger_ = nullptr;             // `mode_`, if it is that
  ha::ControllerMode* controller_mode_ = nullptr;  // likewise
  std::string told_members_;                       // as the log has last said them
  std::unique_ptr<ha::LogServer> server_;
  std::optional<ha::ReplicaWatch> watch_;
  runtime::Gate upkeep_;
  runtime::Gate gate_;  // of the role loop
  runtime::Condition ended_;
};

}  // namespace rmq::broker
