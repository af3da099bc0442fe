// ModelCluster is a group of replicas in any of the three modes, for tests. It drives the rules of
// this folder as src/ha does, one random step at a time, and a ModelJudge watches it.
//
// Votes, the calls to witnesses and acknowledgements are messages, which come late, twice or never.
// Processes are killed, power cuts take the unsynced ends of logs, and members and witnesses lose
// their disks or go back to an earlier state. ModelGroup covers the changes of a DLedger group's
// voters.
//
//   model_cluster.cc     messages, and the work of a leader and its followers
//   model_elections.cc   how a member becomes the leader
//   model_faults.cc      faults, and an operator's restores
//   model_sites.cc       a second site, and an operator's moves between the sites
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "raft/appointment.h"
#include "raft/election.h"
#include "raft/in_sync_tracker.h"
#include "raft/model_judge.h"
#include "raft/sighting.h"
#include "raft/witness_campaign.h"

namespace rmq::raft {

class ModelCluster {
 public:
  enum class Mode : uint8_t { kDLedger, kController, kMasterSlave };
  enum class Restores : uint8_t {
    kNone,
    kVisibleOfMembers,    // only while a floor or the sightings of all others show it
    kVisibleOfWitnesses,  // only while each log has a record of a later term
    kAny,                 // of members and witnesses, to any earlier state
  };
  struct Shape {
    Mode mode = Mode::kController;
    size_t members = 2;
    size_t witnesses = 3;    // kController
    size_t min_in_sync = 1;  // kController: minInSyncReplicas
    bool forces = false;     // kController: The operator forces elections, also unclean ones.
    size_t copies = 2;       // kMasterSlave: inSyncReplicas
    size_t lacking = 1;      // So many members may lack data at a time.
    Restores restores = Restores::kNone;
    // So many of `members` are learners at a second site, which has witnesses of its own.
    size_t far_members = 0;
    bool takes_over = false;  // The operator forces takeovers. kController: Switches come anyway.
  };

  ModelCluster(const Shape& shape, uint64_t seed);
  ModelCluster(const ModelCluster&) = delete;
  ModelCluster& operator=(const ModelCluster&) = delete;

  void Step();
  [[nodiscard]] const ModelJudge& judge() const { return judge_; }
  // How often a member has found that it, or the witnesses, went back in time.
  [[nodiscard]] int64_t alarm_count() const { return alarm_count_; }

 private:
  using Log = std::vector<ModelEntry>;
  struct Member {
    std::string id;
    int site = 0;
    Election election;
    Log log;
    size_t synced = 0;
    size_t committed = 0;  // as far as this process knows
    Starts starts;
    std::map<std::string, Sighting> roster;
    bool knows_term = false;
    int64_t adopted_term = 0;  // kMasterSlave
    bool is_master = false;    // kMasterSlave: by its brokerRole
    bool is_cut_off = false;   // from the other members
    Ids lost_witnesses;        // It can't reach these.
    int64_t process = 0;       // Replies reach only the process that has asked.
    // It was restored, and has not caught up since. No rule may read this.
    bool is_restored = false;
    std::optional<WitnessCampaign> campaign;
    ModelHome founded;  // by its last takeover
    // At a leader:
    std::optional<InSyncTracker> tracker;
    bool proposes = false;  // The epoch of the tracker's last proposal has not begun.
    bool has_written_loss = false;
    std::map<std::string, size_t> acknowledged;  // how many entries, by member

    [[nodiscard]] LogEnd end() const;
    // The end of the last record among the first `count` entries.
    [[nodiscard]] LogEnd EndOfRecords(size_t count = SIZE_MAX) const;
    [[nodiscard]] bool log_intact() const { return !election.integrity().is_suspect(); }
    [[nodiscard]] bool has_unrecorded_loss() const {
      return election.integrity().unrecorded_loss().has_value();
    }
    [[nodiscard]] Sighting SightingOf(const Member& other) const;
    // What it tells a master that asks.
    [[nodiscard]] MemberReport Report() const;
  };
  struct Witness {
    WitnessRecord record;
    int64_t incarnation = 0;
    int site = 0;
  };
  // The state of the group after one step.
  struct Backup {
    std::vector<Member> members;
    std::map<std::string, Witness> witnesses;
  };

  // Each history draws its own.
  struct Weather {
    size_t steps_per_fault = 0;
    size_t turns_per_campaign = 0;
    size_t messages_per_delay = 0;
    bool members_lose_disks = false;
    bool witnesses_lose_disks = false;
  };
  using Messages = std::vector<std::function<void()>>;

  size_t Draw(size_t below);
  void Send(std::function<void()> arrival);
  void SendTo(Member& member, std::function<void()> arrival);
  std::function<void()> TakeOne(Messages& messages, size_t among);
  void CallWitness(Member& caller, const std::string& witness, const WitnessRequest& request,
                   std::function<void(const WitnessReply&)> on_reply);
  void Hear(Member& member, const Sighting& seen);
  void WentBack(Member& member);
  void RaiseAlarm();

  void Lead(Member& leader);
  void Write(Member& leader);
  void BeginEpoch(Member& leader, ModelEntry::Kind kind, int64_t skipped_numbers = 0);
  void ChangeInSyncSet(Member& leader);
  bool Connect(Member& leader, Member& follower);
  bool LearnTerm(Member& member);
  void Copy(Member& leader, Member& follower);
  void CopyEntries(const Member& source, Member& member, size_t count);
  void OnAcknowledgement(Member& leader, const std::string& id, LogEnd end);
  [[nodiscard]] WriteQuorum QuorumOf(const Member& leader) const;
  void Commit(Member& leader);
  static void Apply(Member& member, size_t committed);

  void Campaign(Member& member);
  static Configuration VotersOf(const Ids& ids);
  [[nodiscard]] WitnessCampaign::Candidate CandidateOf(const Member& member) const;
  void CampaignAtWitnesses(Member& member);
  void RequestVotes(Member& candidate, const VoteRequest& request);
  void OnVote(Member& candidate, const std::string& voter, const VoteRequest& request,
              const VoteResponse& vote);
  void BeginRound(Member& candidate);
  void JudgeRound(Member& candidate);
  std::vector<Member*> MeetSome(Member& member);
  bool PromoteIfSafe(Member& slave, const std::vector<Member*>& met);
  void StartAsMaster(Member& master, const std::vector<Member*>& met);
  bool Recover(Member& master, const std::vector<Member*>& met);
  void TakeOffice(Member& leader, int64_t skipped_numbers = 0);

  [[nodiscard]] ModelHome HomeOf(const Member& member) const;
  [[nodiscard]] ModelHome HomeOfTerm(const Member& leader) const;
  [[nodiscard]] Ids WitnessesOf(const Member& member) const;
  [[nodiscard]] Ids IdsOf(uint8_t member_bits) const;
  [[nodiscard]] bool Reaches(const Member& from, const Member& to) const;
  void OperateSites(Member& member);
  void TakeOver(Member& founder);
  void BeginSwitch(Member& leader);
  void HandOverToOtherSite(Member& leader, Member& successor);

  void Fault();
  void CutPower(Member& member);
  void ReplaceDisk(Member& member);
  void Restart(Member& member);
  [[nodiscard]] bool MayLack(const Member& member) const;
  void BackUpOrRestore();
  void RestoreMember(size_t index, const Backup& backup);
  void RestoreWitnesses(const Backup& backup);
  [[nodiscard]] bool FloorShowsRestore(const Member& member) const;
  [[nodiscard]] bool SightingsShowRestore(const Member& member, const Member& earlier) const;
  [[nodiscard]] bool RecordsShowRestore(const Backup& backup) const;
  [[nodiscard]] int64_t HighestTerm() const;

  Shape shape_;
  uint64_t random_;
  ModelJudge judge_;
  std::vector<Member> members_;
  Ids first_ids_;
  std::map<std::string, Witness> witnesses_;
  ModelHome first_home_;
  bool are_sites_apart_ = false;
  Weather weather_;
  Messages in_flight_;
  Messages delayed_;
  std::vector<Backup> backups_;
  int64_t last_serial_ = 0;
  const Member* designated_ = nullptr;  // kMasterSlave: the member that was promoted last
  int64_t registered_term_ = 0;         // kMasterSlave: the highest that a NameServer knows
  bool has_restored_ = false;
  int64_t alarm_count_ = 0;
};

}  // namespace rmq::raft
