// StoredBytes counts the bytes of the log by topic and by user. A record of a
// message does not name its user, so the master counts what it stores, and adds its counts to the
// table from time to time.
//
//   Count ─► recent ─► Settle ─► current and unlogged ─► Record ─► the table, at every member
//
// One executor. Rules: spec/store/usage.md.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>

#include "base/hash.h"
#include "base/ids.h"
#include "base/time.h"
#include "broker/config/broker_config.h"
#include "broker/tables/byte_counts.h"
#include "broker/tables/metadata_log.h"
#include "broker/tables/state_machine.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::broker {

enum class ByteOwner : uint8_t { kTopic, kUser };

// "Topic:name" or "User:name".
std::string LimitKeyOf(ByteOwner owner, std::string_view name);

struct StoredBytesState {
  ByteCounts::Texts topics;
  ByteCounts::Texts users;
  // The log offset of the last message that the counts of the topics include.
  std::optional<int64_t> last_message;

  template <typename V>
  void Fields(V& v) {
    v.Field("lastMessage", last_message);
    v.Field("topics", topics);
    v.Field("users", users);
  }
};

struct StoredBytesChange {
  StoredBytesState added;
  ByteCounts::Horizon horizon;

  template <typename V>
  void Fields(V& v) {
    v.Field("expired", horizon.expired_ms);
    v.Field("logBegin", horizon.log_begin);
    added.Fields(v);
  }
};

class StoredBytes final : public Table<StoredBytesChange, StoredBytesState> {
 public:
  // One message, or several that follow each other closely.
  struct Amount {
    int64_t bytes = 0;
    CommitLogOffset last_message;
    WallTime store_time;

    // `put` has been written, and lies behind the others.
    void Add(const store::PutResult& put) {
      bytes += put.size_bytes;
      last_message = put.batch_offsets.empty() ? put.offset : put.batch_offsets.back();
      store_time = put.store_time;
    }
  };

  // All outlive it.
  StoredBytes(MetadataLog& log, const BrokerConfig& config, store::MessageStore& store,
              const runtime::Clock& clock)
      : Table("storedBytes"), log_(log), config_(config), store_(store), clock_(clock) {}

  // A master's counts as of the last Settle, and a replica's as of the last record.
  [[nodiscard]] const ByteCounts& CountsOf(ByteOwner owner) const;
  [[nodiscard]] ByteCounts::Horizon HorizonNow() const { return HorizonAt(clock_.WallNow()); }
  // As in StoredBytesState.
  [[nodiscard]] std::optional<CommitLogOffset> last_logged_message() const { return last_logged_; }

  // --- at the master ---
  // Counting goes on from the table, until this broker stops being the master.
  void BeginCounting();
  [[nodiscard]] bool is_counting() const { return is_counting_; }
  // It does nothing at a replica, or for an empty name.
  void Count(ByteOwner owner, std::string_view name, const Amount& amount);
  // USAGE-2: counts a put of `user` twice if its message waits, because it will be copied.
  void CountForUser(std::string_view user, const store::PutResult& put, bool waits);
  // Adds the bytes of a send that waits for the store, or takes them away if they are negative.
  void AddInFlight(ByteOwner owner, std::string_view name, int64_t bytes);
  // What counts against a limit: the bytes within the retention time, and those in flight.
  [[nodiscard]] int64_t UsedBy(ByteOwner owner, std::string_view name) const;

  // KEPT-5: by topic, why it takes no sends.
  using Refusals = std::map<std::string, std::string, std::less<>>;
  [[nodiscard]] const Refusals& refusals() const { return refusals_; }
  void set_refusals(Refusals refusals) { refusals_ = std::move(refusals); }

  // Brings CountsOf and has_unlogged up to date.
  void Settle();
  [[nodiscard]] bool has_unlogged(ByteOwner owner) const {
    return !LedgerOf(owner).unlogged.empty();
  }
  enum class Scope : uint8_t { kUsers, kUsersAndTopics };
  // Proposes the unlogged counts. Those of a record that fails are unlogged again. False: there
  // were none. REQUIRES: for kUsersAndTopics, all messages behind last_logged_message are counted.
  bool Record(Scope scope);

  void BecomeReplica() override;

 private:
  struct NameHash {
    using is_transparent = void;
    size_t operator()(std::string_view name) const { return StableHash(name); }
  };
  struct Ledger {
    ByteCounts logged;
    ByteCounts current;
    ByteCounts unlogged;
    // Since the last Settle. They lie in `recent_file_`, and were stored close to `recent_time_`.
    std::unordered_map<std::string, int64_t, NameHash, std::equal_to<>> recent;
    std::map<std::string, int64_t, std::less<>> in_flight;
  };

  void ApplyChange(StoredBytesChange change, const RecordInfo& record) override;
  Result<StoredBytesState> CopyState(Context& ctx) const override;
  void ReplaceState(StoredBytesState state) override;

  Ledger& LedgerOf(ByteOwner owner) { return ledgers_[static_cast<size_t>(owner)]; }
  [[nodiscard]] const Ledger& LedgerOf(ByteOwner owner) const {
    return ledgers_[static_cast<size_t>(owner)];
  }
  [[nodiscard]] ByteCounts::Horizon HorizonAt(WallTime now) const;
  void Propose(StoredBytesChange change);

  MetadataLog& log_;
  const BrokerConfig& config_;
  store::MessageStore& store_;
  const runtime::Clock& clock_;
  std::array<Ledger, 2> ledgers_;
  Refusals refusals_;
  std::optional<CommitLogOffset> last_logged_;
  bool is_counting_ = false;
  CommitLogOffset last_counted_;  // of this master
  CommitLogOffset recent_file_;
  CommitLogOffset recent_file_end_;
  WallTime recent_time_;
};

}  // namespace rmq::broker
