// Metadata is all state of a broker beside its messages: the tables, the log that changes them, and
// their files in storePathRootDir/config. It lives as long as the store, through all roles.
// Rules: spec/store/metadata.md. One executor.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "broker/config/broker_config.h"
#include "broker/tables/catalog_table.h"
#include "broker/tables/client_table.h"
#include "broker/tables/cursors.h"
#include "broker/tables/delivery_progress.h"
#include "broker/tables/grace_periods.h"
#include "broker/tables/lite_subscriptions.h"
#include "broker/tables/message_floors.h"
#include "broker/tables/metadata_log.h"
#include "broker/tables/queue_locks.h"
#include "broker/tables/recoveries.h"
#include "broker/tables/request_modes.h"
#include "broker/tables/rewinds.h"
#include "broker/tables/shared_settings_table.h"
#include "broker/tables/stored_bytes.h"
#include "broker/tables/subscription_groups.h"
#include "broker/tables/subscriptions.h"
#include "broker/tables/table_files.h"
#include "broker/tables/topics.h"
#include "broker/tables/users.h"
#include "runtime/gate.h"

namespace rmq::broker {

class Metadata {
 public:
  // All outlive it. Destroy it after closing the store, whose callbacks use it.
  Metadata(runtime::Runtime& runtime, const BrokerConfig& config, store::MessageStore& store,
           ClientTable& clients);

  // Reads the files. If all copies of one are corrupt, it asks `may_lack_table`. True: its tables
  // are lacking until InstallSnapshot (META-14). False, or no such function: it fails.
  Result<void> Load(Context& ctx,
                    const std::function<Result<bool>(Context&)>& may_lack_table = nullptr);
  // Fails while a table is lacking, and names its file.
  [[nodiscard]] Result<void> CheckTables() const;
  // Returns when no table is lacking, or fails when `ctx` ends.
  Result<void> AwaitTables(Context& ctx);
  // Applies the committed records that the tables lack. It tries for a while if the log can't be
  // read, or until the broker is told to stop.
  Result<void> CatchUp(Context& ctx);
  // BROKER-50. After CatchUp.
  void AdoptStoredTopics();
  // Replaces all leases of POP, durably. REQUIRES: Start has not been called.
  Result<void> ReplaceLeases(Context& ctx, const std::vector<QueueChange>& queues);
  // Saves before anybody is served. On a full disk it waits for space, if the files have to be
  // written.
  Result<void> SaveBeforeServing(Context& ctx);
  // Begins to apply records and to save in the background.
  void Start();
  void Stop(Context& ctx);

  // `diverged`: replicas may have applied records that this log lacks.
  Result<void> BecomeMaster(Context& ctx, int64_t term, bool diverged);
  // Returns when the offsets that were committed so far are in the log.
  Result<void> FlushOffsets(Context& ctx);
  // One change of an operator at a time, from its check against the tables until it is applied.
  Result<runtime::Mutex::Guard> LockChanges(Context& ctx);

  // Writes the files, unless they are up to date. Durable when it returns.
  Result<void> Save(Context& ctx);
  // The same if the records since the last time are worth it (META-19). A failure is logged,
  // because the log has the changes anyway.
  void SaveIfDue(Context& ctx);
  // To be called when flushConsumerOffsetInterval has changed.
  void IntervalChanged() { save_wanted_.NotifyAll(); }
  // A start needs no record in front of this.
  [[nodiscard]] store::Pin OldestNeeded() const;

  // As ha::Host describes them.
  Result<Bytes> TakeSnapshot(Context& ctx);
  Result<void> InstallSnapshot(Context& ctx, std::string_view snapshot);
  Result<void> LogWillBeCut(Context& ctx);

  [[nodiscard]] const BrokerConfig& config() const { return config_; }
  MetadataLog& log() { return log_; }
  Topics& topics() { return topics_; }
  SubscriptionGroups& groups() { return groups_; }
  Cursors& cursors() { return cursors_; }
  ClientTable& clients() { return clients_; }
  QueueLocks& queue_locks() { return queue_locks_; }
  Subscriptions& subscriptions() { return subscriptions_; }
  DeliveryProgress& deliveries() { return deliveries_; }
  RequestModes& request_modes() { return request_modes_; }
  Users& users() { return users_; }
  CatalogTable& catalog() { return catalog_; }
  Rewinds& rewinds() { return rewinds_; }
  MessageFloors& floors() { return floors_; }
  LiteSubscriptions& lite_subscriptions() { return lite_subscriptions_; }
  GracePeriods& grace_periods() { return grace_periods_; }
  SharedSettingsTable& shared_settings() { return shared_settings_; }
  Recoveries& recoveries() { return recoveries_; }
  StoredBytes& stored_bytes() { return stored_bytes_; }
  store::MessageStore& store() { return store_; }
  runtime::Directory& directory() { return *directory_; }

 private:
  [[nodiscard]] bool has_unsaved() const;
  bool IsSaveDue(Tick now);
  void SavePeriodically(Context& ctx);
  void SaveWhenTopicsChange(Context& ctx);
  void FlushOffsetsPeriodically(Context& ctx);
  Result<void> ClampOffsets(Context& ctx);

  runtime::Runtime& runtime_;
  const BrokerConfig& config_;
  store::MessageStore& store_;
  ClientTable& clients_;
  MetadataLog log_;
  Topics topics_;
  SubscriptionGroups groups_;
  Cursors cursors_;
  QueueLocks queue_locks_;
  Subscriptions subscriptions_;
  DeliveryProgress deliveries_;
  RequestModes request_modes_;
  Users users_;
  Rewinds rewinds_;
  CatalogTable catalog_;
  MessageFloors floors_;
  LiteSubscriptions lite_subscriptions_;
  GracePeriods grace_periods_;
  SharedSettingsTable shared_settings_;
  Recoveries recoveries_;
  StoredBytes stored_bytes_;

  std::unique_ptr<runtime::Directory> directory_;
  TableFiles files_;
  CommitLogOffset checkpoint_;  // the files have all records in front of this
  int64_t saved_bytes_ = 0;     // MetadataLog::applied_bytes at that time
  std::optional<Tick> unsaved_since_;
  bool must_save_ = false;  // the tables have something that no record has
  std::string lacking_;     // why tables are lacking; empty: none is
  runtime::Condition snapshot_installed_;
  runtime::Mutex saving_;
  runtime::Mutex changing_;
  runtime::Condition save_wanted_;
  runtime::Gate gate_;
};

}  // namespace rmq::broker
