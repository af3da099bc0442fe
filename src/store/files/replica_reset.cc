#include "store/files/replica_reset.h"

#include <fmt/format.h>

#include <algorithm>
#include <memory>
#include <utility>

#include "runtime/remove_file.h"
#include "wire/json.h"

namespace rmq::store {
namespace {

struct StoppedStore {
  std::unique_ptr<runtime::FileLock> lock;
  bool has_old_file = false;
};

// Taking the lock makes a file, so the directory is first checked to be a store.
Result<StoppedStore> LockStoppedStore(Context& ctx, runtime::Runtime& runtime,
                                      const std::string& root) {
  const Error no_store(
      ErrorCode::kNotFound,
      fmt::format("{} has no config/primary. Name the storePathRootDir of a broker", root));
  auto config = runtime.files().OpenDirectory(ctx, root + "/config", /*create=*/false);
  if (!config.has_value()) {
    return Fail(config.error().code() == ErrorCode::kNotFound ? no_store : config.error());
  }
  RMQ_TRY(const auto entries, (*config)->List(ctx));
  const auto has = [&](std::string_view name) {
    return std::ranges::contains(entries, name, &runtime::DirectoryEntry::name);
  };
  if (!has(kPrimaryName) && !has(kOldReplicaFile)) return Fail(no_store);

  RMQ_TRY(const auto directory, runtime.files().OpenDirectory(ctx, root, /*create=*/false));
  auto lock = directory->Lock(ctx, "lock");
  if (lock.has_value()) {
    return StoppedStore{.lock = *std::move(lock), .has_old_file = has(kOldReplicaFile)};
  }
  if (lock.error().code() != ErrorCode::kAlreadyExists) return Fail(lock.error());
  return Fail(ErrorCode::kAlreadyExists, fmt::format("{} is in use. Stop its broker first", root));
}

std::unexpected<Error> IdentityIsInOldFile() {
  return Fail(ErrorCode::kInvalidArgument,
              "an earlier release has run on this store last, and keeps the identity in "
              "config/replica.json. In that file, remove the line checksum and the line storeId "
              "that is outside of roster. The next start takes that edit");
}

}  // namespace

void ForgetReplicaState(PrimaryState& state) {
  state.replica.clear();
  state.was_corrupt = false;
  state.integrity.ForgetEnd();
}

Result<void> ForgetStoreId(PrimaryState& state) {
  const Error no_identity(ErrorCode::kInvalidArgument,
                          "this store has no identity: it was reset, or has never run in "
                          "controller mode");
  if (state.replica.empty()) return Fail(no_identity);
  if (state.replica.starts_with(kStartOfOldReplicaText)) return IdentityIsInOldFile();
  RMQ_TRY(const wire::JsonDocument document, wire::ParseJson(state.replica));
  const wire::JsonValue* const id = document.root().Find("storeId");
  if (id == nullptr || id->text().empty()) return Fail(no_identity);
  // The fields are sorted by name, so the member's own comes after those of its known replicas.
  const std::string field = fmt::format(R"("storeId":"{}")", id->text());
  const size_t at = state.replica.rfind(field);
  if (at == std::string::npos) return Fail(ErrorCode::kCorruption, "the identity is not readable");
  state.replica.replace(at, field.size(), R"("storeId":"")");
  return {};
}

Result<void> ResetReplica(Context& ctx, runtime::Runtime& runtime, const std::string& root) {
  RMQ_TRY(const StoppedStore stopped, LockStoppedStore(ctx, runtime, root));
  PrimaryFile primary(runtime, root);
  RMQ_TRY(primary.Load(ctx));
  // A start would take the old file over if the primary file had no state.
  if (stopped.has_old_file) {
    RMQ_TRY(runtime::RemoveDurably(ctx, primary.directory(), kOldReplicaFile));
  }
  return primary.Update(ctx, ForgetReplicaState);
}

Result<void> ResetIdentity(Context& ctx, runtime::Runtime& runtime, const std::string& root) {
  RMQ_TRY(const StoppedStore stopped, LockStoppedStore(ctx, runtime, root));
  PrimaryFile primary(runtime, root);
  RMQ_TRY(primary.Load(ctx));
  PrimaryState changed = primary.state();
  if (changed.replica.empty() && stopped.has_old_file) return IdentityIsInOldFile();
  RMQ_TRY(ForgetStoreId(changed));
  return primary.Update(ctx, [&](PrimaryState& state) { state = changed; });
}

}  // namespace rmq::store
