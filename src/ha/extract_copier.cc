#include "ha/extract_copier.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "store/files/failing_pages.h"
#include "store/kept/extracts.h"

namespace rmq::ha {
namespace {

constexpr seconds kExtractTimeout{5};
constexpr seconds kExtractRetryPause{2};
constexpr int64_t kExtractReplyBytes = 1 << 20;

Result<void> ReadWholeExtract(Context& ctx, store::ExtractFile& file) {
  for (int64_t at = 0; at < file.size(); at += kExtractReplyBytes) {
    RMQ_TRY(file.Read(ctx, at, std::min(kExtractReplyBytes, file.size() - at)));
    RMQ_TRY(ctx.AwaitTurn());
  }
  return {};
}

// False: the member at `address` has no good copy, and will not write one.
Result<bool> CopyExtractFrom(Context& ctx, Node& node, const std::string& address,
                             CommitLogOffset file) {
  RMQ_TRY(Link link, node.authenticator.Connect(ctx, address, kExtractTimeout));
  Request request = node.MakeRequest(RequestType::kExtract);
  request.until = file.value;
  RMQ_TRY(Reply reply, link.Call(ctx, request));
  if (!reply.extract_version.has_value() || !reply.sender.has_value() ||
      node.IsForeign(reply.sender->group_id)) {
    return false;
  }
  const int64_t version = *reply.extract_version;
  RMQ_TRY(node.store.extracts().Write(ctx, file, [&](store::PagedWriter& writer) -> Result<void> {
    for (;;) {
      if (reply.extract_version != version || reply.body.empty()) {
        return Fail(ErrorCode::kUnavailable, "its extract has changed meanwhile");
      }
      RMQ_TRY(writer.Append(ctx, reply.body.view()));
      if (writer.size() >= reply.log.end) return {};
      request.from = writer.size();
      RMQ_TRY(reply, link.Call(ctx, request));
    }
  }));
  return true;
}

void CopyExtract(Context& ctx, Node& node, const Mode& mode, CommitLogOffset file) {
  store::Extracts& extracts = node.store.extracts();
  if (extracts.files().contains(file)) {
    // The disk may have failed only for a moment.
    const store::Extracts::FileRef own = extracts.files().at(file);
    own->is_damaged = !store::RepeatUntilSectorIsBad(ctx, [&] {
                         return ReadWholeExtract(ctx, *own);
                       }).has_value();
  }
  const auto is_wanted = [&] {
    return ctx.Check().has_value() && std::ranges::contains(extracts.Wanted(), file);
  };
  const std::vector<std::string> others = mode.Others();
  size_t lacking_count = 0;
  for (const std::string& address : others) {
    if (!is_wanted()) return;
    const Result<bool> copied = CopyExtractFrom(ctx, node, address, file);
    if (!copied.has_value()) {
      node.WarnOfPeer(
          fmt::format("an extract can't be copied from {}: {}", address, copied.error().message()));
    } else if (*copied) {
      RMQ_REACHED("ha: an extract is copied from another member");
      RMQ_LOG(node.runtime.log(), kInfo, "ha",
              "the extract of the log file at {} was copied from {}", file.value, address);
      return;
    } else {
      ++lacking_count;
    }
  }
  // KEPT-31: a member that is away may have the only copy.
  if (is_wanted() && lacking_count == others.size() &&
      lacking_count + 1 >= node.state.roster.size()) {
    extracts.GiveUp(file);
  }
}

}  // namespace

void CopyWantedExtracts(Context& ctx, Node& node, const Mode& mode) {
  store::Extracts& extracts = node.store.extracts();
  while (extracts.WaitForWanted(ctx).has_value()) {
    for (const CommitLogOffset file : extracts.Wanted()) CopyExtract(ctx, node, mode, file);
    if (!extracts.Wanted().empty() && !ctx.SleepFor(kExtractRetryPause).has_value()) return;
  }
}

Result<void> AnswerExtract(Context& ctx, Node& node, const Request& request, Reply& reply) {
  const CommitLogOffset begin{request.until};
  if (begin >= node.log.begin() && begin < node.log.written()) {
    return Fail(ErrorCode::kUnavailable, "it has not extracted that log file yet");
  }
  // The caller has restarted, and has not applied that choice again yet.
  if (node.store.extracts().IsDone(begin)) {
    return Fail(ErrorCode::kUnavailable, "no member needs that extract any more");
  }
  reply.sender = node.Introduce();
  const auto found = node.store.extracts().files().find(begin);
  if (found == node.store.extracts().files().end()) return {};
  const store::Extracts::FileRef file = found->second;
  if (file->is_damaged) {
    node.store.extracts().Wake();
    return {};
  }
  if (request.from < 0 || request.from > file->size()) {
    return Fail(ErrorCode::kInvalidArgument, "the extract has no such position");
  }
  RMQ_TRY(reply.body,
          file->Read(ctx, request.from, std::min(kExtractReplyBytes, file->size() - request.from)));
  reply.extract_version = file->name().version;
  reply.log.end = file->size();
  return {};
}

}  // namespace rmq::ha
