// PrimaryFile holds what a broker must be able to note on a full disk: config/primary. Its space is
// taken in advance, and it is overwritten in place. It has two copies, each with a checksum.
//
//   [ copy 0 | copy 1 | copy 0 | copy 1 | … ]   pages of 4096 bytes
//
// Only the holder of the store's lock may use it. One executor. Rules: spec/store/state-files.md.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "raft/log_integrity.h"
#include "runtime/mutex.h"
#include "runtime/runtime.h"

namespace rmq::store {

inline constexpr std::string_view kPrimaryName = "primary";

struct PrimaryState {
  // Of the machine at the last start. An empty text: the disk has failed since.
  std::optional<std::string> boot_id;
  bool async_flush = false;  // The last run has written with ASYNC_FLUSH at some time.
  raft::LogIntegrity integrity;
  // The brokerClusterName and the brokerName under which the store was last started.
  std::string cluster_name;
  std::string broker_name;
  std::vector<std::string> former_broker_names;  // The oldest comes first.
  // By key: the last change of a shared setting that this member has taken from the log.
  std::map<std::string, int64_t> taken_settings;
  std::string replica;       // term, vote and epochs (HA-11)
  bool was_corrupt = false;  // A start has found no good copy, and begun with a blank state.
  bool operator==(const PrimaryState&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("asyncFlush", async_flush);
    v.Field("bootId", boot_id);
    v.Field("brokerName", broker_name);
    v.Field("clusterName", cluster_name);
    v.Field("formerBrokerNames", former_broker_names);
    v.Field("replica", replica);
    v.Field("takenSettings", taken_settings);
    v.Field("wasCorrupt", was_corrupt);
    integrity.Fields(v);
  }
};

// The newest good copy in the bytes of a primary file. Empty: there is none.
std::optional<PrimaryState> DecodePrimaryFile(std::string_view bytes);
// The bytes of a new primary file.
std::string EncodePrimaryFile(const PrimaryState& state);

class PrimaryFile {
 public:
  using Change = std::function<void(PrimaryState&)>;

  // `runtime` outlives it.
  PrimaryFile(runtime::Runtime& runtime, std::string store_root)
      : runtime_(runtime), store_root_(std::move(store_root)) {}

  // Reads the file at the first call, and makes both copies good and durable. The state is blank
  // without a file. If both copies are corrupt, it warns, and only `was_corrupt` is set.
  Result<void> Load(Context& ctx);
  // Loads, and changes the state. It is durable when this returns. After a failure the next Load
  // finds the old or the new state, and the next Update writes the new one. kNoSpace: the file has
  // never been made, or the state has outgrown it.
  Result<void> Update(Context& ctx, const Change& change);
  // The same for a store that is not open: it takes the store's lock meanwhile. kNotFound: there is
  // no store. kAlreadyExists: it is in use.
  Result<void> UpdateUnopened(Context& ctx, const Change& change) const;

  // These two REQUIRE that Load has succeeded.
  const PrimaryState& state() const { return state_; }
  runtime::Directory& directory() { return *directory_; }  // config/

  [[nodiscard]] const std::string& store_root() const { return store_root_; }
  runtime::Log& log() { return runtime_.log(); }

 private:
  Result<void> Read(Context& ctx);
  Result<void> Write(Context& ctx);

  runtime::Runtime& runtime_;
  const std::string store_root_;
  std::unique_ptr<runtime::Directory> directory_;
  PrimaryState state_;
  uint64_t sequence_ = 0;  // of the last write
  size_t worse_copy_ = 0;  // It is written first: the other one may be the only good one.
  bool is_loaded_ = false;
  bool has_durable_name_ = false;
  bool is_unsaved_ = false;
  runtime::Mutex busy_;
};

}  // namespace rmq::store
