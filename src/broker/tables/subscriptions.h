// Subscriptions keeps what consumer groups have subscribed to, as their heartbeats have told the
// master. A broker that becomes the master, or starts again, serves pulls by them until the
// group's next heartbeat (HA-45). One executor.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/client_table.h"
#include "broker/tables/grace_periods.h"
#include "broker/tables/state_machine.h"
#include "wire/heartbeat_data.h"

namespace rmq::broker {

// Both the state and a change of it. In a change, a group without subscriptions is forgotten. A
// topic may have several (MEMBERS-3). The last one is that of BROKER-33.
struct SubscribedGroups {
  std::vector<wire::ConsumerData> groups;

  template <typename V>
  void Fields(V& v) {
    v.Field("groups", groups);
  }
};

class Subscriptions final : public Table<SubscribedGroups, SubscribedGroups> {
 public:
  // Both outlive it.
  Subscriptions(Proposer& proposer, ClientTable& clients, const runtime::Clock& clock)
      : Table("subscriptions"), proposer_(proposer), clients_(clients), clock_(clock) {}

  // At the master: proposes what the ClientTable has of `group`, or of all groups, if that is new.
  // Versions are times by the members' clocks, and decide nothing here (I18): the caller says
  // whether a member has named a new one.
  void Record(const std::string& group, bool has_new_version);
  Result<void> RecordAll(Context& ctx);
  // At a new master: proposes the groups that have members here. They may have named versions that
  // the last master did not record.
  void RecordConnected();

  // The subscriptions of an earlier master's consumer group last for `timeout` without a heartbeat.
  Result<void> ListGracePeriods(Context& ctx, const GracePeriods& periods, milliseconds timeout,
                                GracePeriods::List& list) const;
  Result<void> ExpireInherited(Context& ctx, const GracePeriods& periods, milliseconds timeout);

  void BecomeMaster(int64_t term) override;
  void BecomeReplica() override;

 private:
  void ApplyChange(SubscribedGroups change, const RecordInfo& record) override;
  Result<SubscribedGroups> CopyState(Context& ctx) const override;
  void ReplaceState(SubscribedGroups state) override;

  Proposer& proposer_;
  ClientTable& clients_;
  const runtime::Clock& clock_;
  Rows<std::string, wire::ConsumerData> groups_;
  bool is_replica_ = true;
};

}  // namespace rmq::broker
