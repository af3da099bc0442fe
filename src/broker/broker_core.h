// BrokerCore owns what lasts from the opening of the store to its closing, through all roles. Only
// the files beside this one see it: they hand each processor the few things that it uses. One
// executor.
#pragma once

#include <memory>
#include <optional>

#include "broker/cluster/announcements.h"
#include "broker/cluster/pull_detours.h"
#include "broker/cluster/replication.h"
#include "broker/cluster/settings_sharing.h"
#include "broker/guard/guard.h"
#include "broker/stats/stats.h"
#include "broker/tables/client_table.h"
#include "broker/tables/last_run.h"
#include "broker/tables/metadata.h"
#include "broker/tables/rewinder.h"
#include "config/settings.h"
#include "remoting/change_journal.h"
#include "remoting/memory_budget.h"
#include "remoting/network_executors.h"
#include "store/message_store.h"

namespace rmq::broker {

struct BrokerCore {
  // `own_config` belongs to `own_settings`. The references outlive it.
  BrokerCore(runtime::Runtime& own_runtime, BrokerConfig& own_config,
             config::Settings& own_settings, LastRun& last,
             std::unique_ptr<store::MessageStore> open_store);

  // From now on changes of the configuration reach the parts that keep something of their own for a
  // key. The follower of retention is left out, because telling it starts retention.
  void ConnectFollowers();

  runtime::Runtime& runtime;
  BrokerConfig& config;
  config::Settings& settings;
  LastRun& last_run;
  const std::unique_ptr<store::MessageStore> store;
  remoting::NetworkExecutors network;
  remoting::MemoryBudget memory;
  ClientTable clients;
  Metadata metadata;
  Rewinder rewinder;
  SettingsSharing sharing;
  Guard guard;
  Stats stats;
  Announcements announcements;
  PullDetours detours;
  remoting::ChangeJournal change_journal{runtime};
  std::optional<Replication> replication;  // once the tables are loaded
};

}  // namespace rmq::broker
