#include "console/audit.h"

#include <fmt/format.h>

#include "base/text.h"
#include "console/saved_lines.h"
#include "runtime/replace_file.h"

namespace rmq::console {
namespace {

constexpr std::string_view kAuditFile = "audit.jsonl";
constexpr std::string_view kOlderAuditFile = "audit.jsonl.1";
constexpr uint64_t kFullAuditBytes = 16 << 20;
constexpr size_t kMostAuditEntries = 1000;
constexpr size_t kMostKeptBytes = 8 << 20;
constexpr size_t kMostBytesOfPart = 512 << 10;  // A reset of 4,096 queues fits.

// One request must not push the earlier entries out of memory and file.
Json Bounded(const Json& part) {
  if (part.text().size() <= kMostBytesOfPart) return part;
  return fmt::format("{}… ({} bytes)", part.text().substr(0, 1000), part.text().size());
}

}  // namespace

void Audit::Load(Context& ctx) {
  if (directory_.empty()) return;
  for (const std::string_view name : {kOlderAuditFile, kAuditFile}) {
    const auto text =
        runtime::ReadWholeFile(ctx, runtime_.files(), fmt::format("{}/{}", directory_, name));
    if (!text.has_value()) {
      if (text.error().code() == ErrorCode::kNotFound) continue;
      RMQ_LOG(runtime_.log(), kWarn, "console", "earlier changes are not shown: {}",
              text.error().ToString());
      continue;
    }
    const std::string lines = NormalizedText(*text);
    for (std::string_view rest = lines; !rest.empty();) {
      const auto entry = wire::ParseJson(TakePart(rest, '\n'));  // A power cut may have torn one.
      if (entry.has_value() && entry->root().Find("action") != nullptr)
        Keep(Json::Of(entry->root()));
    }
  }
}

void Audit::Note(Context& ctx, const Origin& origin, std::string_view action,
                 const Change& change) {
  const Json entry = Json::Object({{"at", runtime_.clock().WallNow().ms},
                                   {"user", origin.user},
                                   {"from", origin.from.ToString()},
                                   {"cluster", Json::TextOrNull(origin.cluster)},
                                   {"action", action},
                                   {"subject", Bounded(change.subject)},
                                   {"before", Bounded(change.before)},
                                   {"after", Bounded(change.after)},
                                   {"ok", change.ok},
                                   {"note", Bounded(change.note)}});
  RMQ_LOG(runtime_.log(), kInfo, "console", "change: {}", entry.text());
  Keep(entry);
  if (directory_.empty()) return;
  Context to_the_end = ctx.WithoutEnd();
  const Result<void> appended = Append(to_the_end, entry.text() + "\n");
  if (appended.has_value()) return;
  RMQ_LOG(runtime_.log(), kError, "console", "not in {}: {}: {}", kAuditFile, entry.text(),
          appended.error().ToString());
}

void Audit::Keep(Json entry) {
  kept_bytes_ += entry.text().size();
  entries_.push_front(std::move(entry));
  while (entries_.size() > kMostAuditEntries || kept_bytes_ > kMostKeptBytes) {
    kept_bytes_ -= entries_.back().text().size();
    entries_.pop_back();
  }
}

Result<void> Audit::Append(Context& ctx, std::string line) {
  RMQ_TRY(const auto turn, appending_.Lock(ctx));
  RMQ_TRY(const auto directory, runtime_.files().OpenDirectory(ctx, directory_, true));
  RMQ_TRY(const auto file, directory->Open(ctx, kAuditFile, runtime::OpenMode::kCreate));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  std::byte last{'\n'};
  if (size > 0) RMQ_TRY(runtime::ReadFully(ctx, *file, size - 1, {&last, 1}));
  if (last != std::byte{'\n'}) line.insert(0, "\n");
  RMQ_TRY(runtime::WriteFully(ctx, *file, size, AsBytes(line)));
  RMQ_TRY(file->SyncData(ctx));
  if (size >= kFullAuditBytes)
    RMQ_TRY(directory->Rename(ctx, kAuditFile, *directory, kOlderAuditFile));
  return directory->Sync(ctx);
}

Reply Audit::List(Call& call) const {
  return Listing{.count = entries_.size(),
                 .searched = [this](size_t i) { return entries_[i].text(); },
                 .row = [this](size_t i) { return entries_[i]; },
                 .sorts = {{"at", [](size_t i) { return Listing::Key(-static_cast<int64_t>(i)); }}}}
      .Page(call);
}

}  // namespace rmq::console
