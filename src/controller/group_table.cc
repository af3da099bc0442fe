#include "controller/group_table.h"

#include <fmt/format.h>

#include <utility>

#include "base/assert.h"
#include "base/buggify.h"
#include "controller/heartbeat_decoder.h"

namespace rmq::controller {
namespace {

// Such a group leaves no trace, so a broker that was started with a wrong name takes no room.
bool IsAbandoned(const GroupTable::Groups::value_type& entry) {
  const std::shared_ptr<Group>& group = entry.second;
  return !group->has_file() && group.use_count() == 1 && group->alive().by_id().empty();
}

int64_t TermOfInSyncSet(const StoredGroup& group) {
  return group.witness.in_sync.has_value() ? group.witness.in_sync->term : 0;
}

}  // namespace

bool Group::RaiseFloor(const raft::WitnessRequest& request) {
  constexpr seconds kFloorWriteInterval{5};
  if (raft::RaiseFloor(stored_.witness, request)) has_unsaved_floor_ = true;
  if (!has_unsaved_floor_ || clock_.Now() < next_floor_write_) return false;
  next_floor_write_ = clock_.Now() + kFloorWriteInterval;
  return true;
}

Result<void> Group::Change(Context& ctx, const std::function<StoredGroup(StoredGroup)>& change) {
  RMQ_TRY(const runtime::Mutex::Guard guard, changing_.Lock(ctx));
  StoredGroup next = change(stored_);
  const bool saves_floor = std::exchange(has_unsaved_floor_, false);
  if (next == stored_ && !saves_floor) return {};
  RMQ_ASSERT(next.witness.term >= stored_.witness.term);
  RMQ_ASSERT(next.name == stored_.name);  // It names the file.
  // A witness grants a term once, and its in-sync set does not go back.
  RMQ_ASSERT(next.witness.term > stored_.witness.term ||
             next.witness.voted_for == stored_.witness.voted_for);
  RMQ_ASSERT(!next.witness.in_sync.has_value() || !stored_.witness.in_sync.has_value() ||
             !stored_.witness.in_sync->IsLaterThan(*next.witness.in_sync));
  has_file_ = true;  // A failed write may leave one, too.
  RMQ_BUGGIFY_PAUSE(ctx, "controller: a record is saved slowly");
  if (Result<void> saved = store_.Save(ctx, next); !saved.has_value()) {
    ++failed_write_count_;
    return saved;
  }
  if (TermOfInSyncSet(next) > TermOfInSyncSet(stored_)) ++election_count_;
  stored_ = std::move(next);
  return {};
}

LiveMembers& Group::alive() {
  alive_.RemoveSilent(clock_.Now());
  return alive_;
}

GroupTable::GroupTable(runtime::Clock& clock, GroupStore store, std::vector<StoredGroup> stored)
    : clock_(clock), store_(std::move(store)) {
  for (StoredGroup& record : stored) {
    const auto group = std::make_shared<Group>(clock_, store_, std::move(record), true);
    groups_.emplace(group->stored().name, group);
  }
}

Result<std::shared_ptr<Group>> GroupTable::Admit(const std::string& cluster,
                                                 const std::string& name) {
  if (std::shared_ptr<Group> known = Find(name)) {
    if (known->stored().cluster == cluster || known->IsFree()) return known;
    return Fail(ErrorCode::kAlreadyExists,
                fmt::format("the broker name {} belongs to the cluster {}, not to {}. Each "
                            "brokerName can be used in only one cluster of a controller",
                            name, known->stored().cluster, cluster));
  }
  RMQ_ASSERT(!groups_.contains(name));
  if (All().size() >= kMostGroups) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("this controller already has {} replica groups, and can't add {}",
                            kMostGroups, name));
  }
  StoredGroup empty;
  empty.cluster = cluster;
  empty.name = name;
  return groups_[name] = std::make_shared<Group>(clock_, store_, std::move(empty), false);
}

std::shared_ptr<Group> GroupTable::Find(const std::string& name) {
  const auto found = groups_.find(name);
  if (found == groups_.end()) return nullptr;
  if (!IsAbandoned(*found)) return found->second;
  groups_.erase(found);
  return nullptr;
}

void GroupTable::ConnectionClosed(uint64_t connection) {
  for (const auto& [name, group] : groups_) group->alive().RemoveConnection(connection);
}

const GroupTable::Groups& GroupTable::All() {
  std::erase_if(groups_, IsAbandoned);
  return groups_;
}

}  // namespace rmq::controller
