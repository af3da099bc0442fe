// The tables of a broker without a log: each change is applied at once.
#pragma once

#include <memory>
#include <utility>
#include <vector>

#include "broker/config/broker_config.h"
#include "broker/tables/cursors.h"
#include "broker/tables/queue_locks.h"
#include "broker/tables/subscription_groups.h"
#include "broker/tables/table_files.h"
#include "broker/tables/topics.h"
#include "sim/sim_test.h"

namespace rmq::broker {

inline std::string JsonOf(Context& ctx, const StateMachine& table) {
  return table.TakeSnapshot(ctx).value()({});
}

class TestTables final : public Proposer {
 public:
  // The files are in the directory "config".
  TestTables(Context& ctx, sim::Simulation& sim) : TestTables(ctx, sim, DefaultConfig()) {}
  // `config` outlives it.
  TestTables(Context& ctx, sim::Simulation& sim, const BrokerConfig& config)
      : topics(*this, config, sim.runtime().clock()),
        groups(*this, config, sim.runtime().clock()),
        offsets(*this, sim.runtime().clock()),
        locks(*this, sim.runtime().clock()),
        ctx_(ctx),
        files_(sim.runtime().log(), {&topics, &groups, &offsets, &locks}),
        directory_(sim.files().OpenDirectory(ctx, "config", /*create=*/true).value()) {}

  bool Load() { return files_.Load(ctx_, *directory_, {}, nullptr).has_value(); }
  bool Save() {
    if (!files_.are_behind()) return true;
    TableCopies copies;
    for (const StateMachine* table : files_.tables()) {
      copies.push_back({table, table->change_count(), table->TakeSnapshot(ctx_).value()});
    }
    return files_.Save(ctx_, *directory_, std::move(copies)).has_value();
  }
  // As the next record does. `own`: this broker has written it as the master.
  void Apply(const TableChange& change, bool own = false) {
    const CommitLogOffset at = change.table->applied_offset();
    change.table->Apply(change.json, {.offset = at, .own = own}).value();
    change.table->Advance(at + 1);
  }

  [[nodiscard]] bool is_master() const override { return true; }
  [[nodiscard]] Result<void> CheckRoom() const override { return {}; }
  [[nodiscard]] size_t max_change_size() const override { return 1 << 16; }
  void Propose(std::vector<TableChange> changes, Flush /*flush*/, Done done) override {
    for (const TableChange& change : changes) Apply(change, /*own=*/true);
    if (done) done({});
  }

  Topics topics;
  SubscriptionGroups groups;
  Cursors offsets;
  QueueLocks locks;

 private:
  static const BrokerConfig& DefaultConfig() {
    static const BrokerConfig config;
    return config;
  }

  Context& ctx_;
  TableFiles files_;
  std::unique_ptr<runtime::Directory> directory_;
};

}  // namespace rmq::broker
