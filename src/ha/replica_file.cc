#include "ha/replica_file.h"

#include <fmt/format.h>

#include <optional>
#include <string>

#include "runtime/log_event.h"
#include "runtime/remove_file.h"
#include "runtime/replace_file.h"
#include "store/files/replica_reset.h"
#include "wire/checksum.h"
#include "wire/json_file.h"

namespace rmq::ha {
namespace {

using store::kOldReplicaFile;
using store::kStartOfOldReplicaText;

constexpr std::string_view kChecksumPrefix = "\"rmq-crc-";

// The checksum is the first field, and covers the bytes after its comma.
bool HasRightChecksum(std::string_view file) {
  const std::string_view rest = file.substr(file.find(',') + 1);
  return file == fmt::format("{}{}{:08x}\",{}", kStartOfOldReplicaText, kChecksumPrefix,
                             wire::Crc32(AsBytes(rest)), rest);
}

// Release 0.2 or an operator has written such a file. One changed bit can't hide both marks.
bool IsWholeWithoutChecksum(std::string_view file) {
  return !file.contains("\"checksum\":") && !file.contains(kChecksumPrefix) &&
         ParseReplicaState(file).has_value();
}

// The fields that only releases up to 0.4.0 wrote.
struct FormerFields {
  bool was_slave = false;  // Release 0.2: a broker of master/slave may not lead its term.
  bool log_intact = false;
  std::optional<int64_t> suspect_until;

  template <typename V>
  void Fields(V& v) {
    v.Field("owedUntil", suspect_until);
    v.Field("wasSlave", was_slave);
    v.Field("whole", log_intact);
  }
};

// Releases before 0.4.0 never call the log of a master of master/slave intact, so that says
// nothing.
raft::LogIntegrity IntegrityOf(const ReplicaState& state, const FormerFields& former,
                               raft::LogIntegrity in_primary) {
  const bool was_appointed = state.voted_for.empty() && state.store_id.empty() &&
                             LastConfiguration(state.epochs) == nullptr;
  if (!former.log_intact && !was_appointed) in_primary.Suspect();
  if (former.suspect_until.has_value()) in_primary.SuspectUntil(*former.suspect_until);
  return in_primary;
}

std::string PathInConfig(store::PrimaryFile& primary, std::string_view name) {
  return fmt::format("{}/{}", primary.directory().path(), name);
}

std::unexpected<Error> StateIsLost(store::PrimaryFile& primary, std::string_view name) {
  return Fail(ErrorCode::kCorruption,
              fmt::format("{} is corrupt, so this member has lost its term and its epochs "
                          "(`storectl reset-replica` gives them up)",
                          PathInConfig(primary, name)));
}

// Makes the primary file hold what release 0.4.0 would have started with. `file` is replica.json.
Result<void> ConvertOldState(Context& ctx, store::PrimaryFile& primary, const std::string& file) {
  const std::string in_primary = primary.state().replica;
  const bool takes_file =
      IsWholeWithoutChecksum(file) || (in_primary.empty() && HasRightChecksum(file));
  if (!takes_file && in_primary.empty()) return StateIsLost(primary, kOldReplicaFile);
  if (!in_primary.empty() && !file.empty() && file != in_primary) {
    RMQ_LOG_EVENT(primary.log(), kWarn, "ha", "ha.replica-file-differs",
                  "{} differs from the file primary: {}", PathInConfig(primary, kOldReplicaFile),
                  takes_file ? "it has no checksum, and is taken" : "it is not taken");
  }
  const std::string& text = takes_file ? file : in_primary;
  RMQ_TRY(const ReplicaState state, ParseReplicaState(text));
  RMQ_TRY(const FormerFields former, wire::FromJsonFile<FormerFields>(text));
  return WriteReplicaState(ctx, primary, state,
                           IntegrityOf(state, former, primary.state().integrity));
}

// The file is left from an interrupted conversion, or an operator has put it there.
Result<void> PassOverOldFile(Context& ctx, store::PrimaryFile& primary, const std::string& file) {
  // On a full disk the converted state may be in memory only, and then this writes it.
  RMQ_TRY(primary.Update(ctx, [](store::PrimaryState&) {}));
  const Result<ReplicaState> state = ParseReplicaState(file);
  if (state.has_value() && wire::ToJson(*state) == primary.state().replica) return {};
  RMQ_LOG_EVENT(primary.log(), kWarn, "ha", "ha.replica-file-differs",
                "{} has no effect, and is removed: the file primary holds the replication state. "
                "Change that with `storectl reset-replica` or `storectl reset-identity`",
                PathInConfig(primary, kOldReplicaFile));
  return {};
}

// HA-19. The file goes last, because an old state without it means that an operator has reset the
// member.
Result<void> TakeOverOldFile(Context& ctx, store::PrimaryFile& primary) {
  const bool has_old_state = primary.state().replica.starts_with(kStartOfOldReplicaText);
  const Result<std::string> file =
      runtime::ReadWholeFile(ctx, primary.directory(), kOldReplicaFile);
  if (!file.has_value()) {
    if (file.error().code() != ErrorCode::kNotFound) return Fail(file.error());
    if (!has_old_state) return {};
    RMQ_LOG(primary.log(), kWarn, "ha",
            "{} is missing: this member forgets its term and its epochs",
            PathInConfig(primary, kOldReplicaFile));
    return primary.Update(ctx, store::ForgetReplicaState);
  }
  if (has_old_state || primary.state().replica.empty()) {
    RMQ_TRY(ConvertOldState(ctx, primary, *file));
  } else {
    RMQ_TRY(PassOverOldFile(ctx, primary, *file));
  }
  return runtime::RemoveDurably(ctx, primary.directory(), kOldReplicaFile);
}

// Only a member with epochs writes a commit mark.
bool HasHadEpochs(Context& ctx, store::PrimaryFile& primary) {
  return primary.directory().Open(ctx, kCommitMarkFile, runtime::OpenMode::kReadWrite).has_value();
}

}  // namespace

Result<ReplicaState> ParseReplicaState(std::string_view text) {
  if (text.empty()) return Fail(ErrorCode::kCorruption, "there is no replication state");
  RMQ_TRY(ReplicaState state, wire::FromJsonFile<ReplicaState>(text));
  RMQ_TRY(const FormerFields former, wire::FromJsonFile<FormerFields>(text));
  if (state.voted_for.empty() && former.was_slave) state.voted_for = kMasterMemberId;
  return state;
}

Result<FoundReplicaState> ReadReplicaState(Context& ctx, store::PrimaryFile& primary) {
  RMQ_TRY(primary.Load(ctx));
  // A store of release 0.2 starts on a disk that has no room for a primary file.
  const Result<void> taken = TakeOverOldFile(ctx, primary);
  if (!taken.has_value() && taken.error().code() != ErrorCode::kNoSpace) return Fail(taken.error());
  if (primary.state().replica.empty()) {
    if (primary.state().was_corrupt && HasHadEpochs(ctx, primary)) {
      return StateIsLost(primary, store::kPrimaryName);
    }
    return FoundReplicaState{.integrity = primary.state().integrity};
  }
  RMQ_TRY(ReplicaState state, ParseReplicaState(primary.state().replica));
  return FoundReplicaState{
      .state = std::move(state), .integrity = primary.state().integrity, .is_stored = true};
}

Result<void> WriteReplicaState(Context& ctx, store::PrimaryFile& primary, const ReplicaState& state,
                               const raft::LogIntegrity& integrity) {
  return primary.Update(ctx, [text = wire::ToJson(state), integrity](store::PrimaryState& noted) {
    noted.replica = text;
    noted.integrity = integrity;
  });
}

}  // namespace rmq::ha
