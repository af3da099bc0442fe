#include "console/audit.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <array>
#include <functional>
#include <vector>

#include "base/hash.h"
#include "base/text.h"
#include "console/saved_lines.h"
#include "remoting/change_log.h"
#include "runtime/replace_file.h"

namespace rmq::console {
namespace {

constexpr std::string_view kAuditFile = "audit.jsonl";
constexpr std::string_view kOlderAuditFile = "audit.jsonl.1";
constexpr uint64_t kFullAuditBytes = 16 << 20;
constexpr size_t kMostAuditEntries = 1000;
constexpr size_t kMostKeptBytes = 8 << 20;
constexpr size_t kMostBytesOfPart = 512 << 10;  // A reset of 4,096 queues fits.
constexpr size_t kMostSeenChanges = 200'000;    // The two files hold fewer.

// One request must not push the earlier entries out of memory and file.
Json Bounded(const Json& part) {
  if (part.text().size() <= kMostBytesOfPart) return part;
  return fmt::format("{}… ({} bytes)", part.text().substr(0, 1000), part.text().size());
}

std::string NewOriginSecret(runtime::Random& random) {
  std::array<uint8_t, 16> bytes{};
  random.Fill("console: origin of changes", std::as_writable_bytes(std::span(bytes)));
  return fmt::format("{:02x}", fmt::join(bytes, ""));
}

// The old or the new values by their names; null if there are none.
Json SideOfChange(const wire::ChangedValues& values,
                  std::optional<std::string> wire::ChangedValue::* side) {
  std::map<std::string, std::string> texts;
  for (const wire::ChangedValue& value : values.items) {
    if (const std::optional<std::string>& text = value.*side) texts[value.name] = *text;
  }
  return texts.empty() ? Json() : Bounded(texts);
}

Json ReportedJson(std::string_view cluster, const wire::ChangeEntry& entry) {
  const bool ok = entry.result == wire::ResponseCodeName(wire::ResponseCode::kSuccess);
  return Json::Object({{"at", entry.time_ms},
                       {"user", entry.user},
                       {"from", entry.source},
                       {"cluster", Json::TextOrNull(cluster)},
                       {"action", entry.action},
                       {"subject", entry.subject},
                       {"before", SideOfChange(entry.values, &wire::ChangedValue::before)},
                       {"after", SideOfChange(entry.values, &wire::ChangedValue::after)},
                       {"ok", ok},
                       {"note", ok ? std::string() : entry.result},
                       {"id", entry.id},
                       {"server", entry.server},
                       {"onBehalfOf", Json::TextOrNull(entry.on_behalf_of)},
                       {"omittedValues", entry.values.omitted_count}});
}

}  // namespace

Audit::Audit(runtime::Runtime& runtime, std::string directory)
    : runtime_(runtime),
      directory_(std::move(directory)),
      origin_secret_(NewOriginSecret(runtime.random())),
      own_origins_{remoting::ChangeOriginOf(origin_secret_)} {}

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
      if (entry.has_value() && entry->root().Find("action") != nullptr) LoadEntry(entry->root());
    }
  }
}

void Audit::LoadEntry(const wire::JsonValue& entry) {
  const wire::JsonValue* at = entry.Find("at");
  Entry kept{.at = at == nullptr ? 0 : at->AsInt().value_or(0), .json = Json::Of(entry)};
  if (const wire::JsonValue* id = entry.Find("id")) {
    KeepReported(id->text(), kept);
    return;
  }
  const wire::JsonValue* origin = entry.Find("origin");
  if (origin != nullptr && !origin->text().empty()) own_origins_.emplace(origin->text());
  own_.Insert(own_.entries.begin(), std::move(kept));
}

void Audit::Note(Context& ctx, const Origin& origin, std::string_view action,
                 const Change& change) {
  const int64_t now = runtime_.clock().WallNow().ms;
  const Json entry = Json::Object({{"at", now},
                                   {"user", origin.user},
                                   {"from", origin.from.ToString()},
                                   {"cluster", Json::TextOrNull(origin.cluster)},
                                   {"action", action},
                                   {"subject", Bounded(change.subject)},
                                   {"before", Bounded(change.before)},
                                   {"after", Bounded(change.after)},
                                   {"ok", change.ok},
                                   {"note", Bounded(change.note)},
                                   {"origin", remoting::ChangeOriginOf(origin_secret_)}});
  RMQ_LOG(runtime_.log(), kInfo, "console", "change: {}", entry.text());
  own_.Insert(own_.entries.begin(), {.at = now, .json = entry});
  Save(ctx, entry.text() + "\n");
}

void Audit::Take(Context& ctx, std::string_view cluster,
                 std::span<const wire::ChangeEntry> entries) {
  std::string lines;
  for (const wire::ChangeEntry& entry : entries) {
    if (own_origins_.contains(entry.origin)) continue;
    const Entry kept{.at = entry.time_ms, .json = ReportedJson(cluster, entry)};
    if (KeepReported(entry.id, kept)) lines += kept.json.text() + "\n";
  }
  if (!lines.empty()) Save(ctx, lines);
}

// False: it is not new.
bool Audit::KeepReported(std::string_view id, const Entry& entry) {
  if (entry.at < horizon_ || !seen_.emplace(entry.at, StableHash(id)).second) return false;
  if (seen_.size() > kMostSeenChanges) {
    horizon_ = std::min(seen_.begin()->first, INT64_MAX - 1) + 1;
    seen_.erase(seen_.begin());
  }
  reported_.Insert(
      std::ranges::lower_bound(reported_.entries, entry.at, std::greater(), &Entry::at), entry);
  return true;
}

void Audit::Newest::Insert(const std::deque<Entry>::const_iterator& place, Entry entry) {
  bytes += entry.json.text().size();
  entries.insert(place, std::move(entry));
  while (entries.size() > kMostAuditEntries || bytes > kMostKeptBytes) {
    bytes -= entries.back().json.text().size();
    entries.pop_back();
  }
}

void Audit::Save(Context& ctx, const std::string& lines) {
  if (directory_.empty()) return;
  Context to_the_end = ctx.WithoutEnd();
  const Result<void> appended = Append(to_the_end, lines);
  if (appended.has_value()) return;
  RMQ_LOG(runtime_.log(), kError, "console", "not in {}: {}: {}", kAuditFile,
          lines.substr(0, lines.find('\n')), appended.error().ToString());
}

Result<void> Audit::Append(Context& ctx, std::string lines) {
  RMQ_TRY(const auto turn, appending_.Lock(ctx));
  RMQ_TRY(const auto directory, runtime_.files().OpenDirectory(ctx, directory_, true));
  RMQ_TRY(const auto file, directory->Open(ctx, kAuditFile, runtime::OpenMode::kCreate));
  RMQ_TRY(const uint64_t size, file->Size(ctx));
  std::byte last{'\n'};
  if (size > 0) RMQ_TRY(runtime::ReadFully(ctx, *file, size - 1, {&last, 1}));
  if (last != std::byte{'\n'}) lines.insert(0, "\n");
  RMQ_TRY(runtime::WriteFully(ctx, *file, size, AsBytes(lines)));
  RMQ_TRY(file->SyncData(ctx));
  if (size >= kFullAuditBytes)
    RMQ_TRY(directory->Rename(ctx, kAuditFile, *directory, kOlderAuditFile));
  return directory->Sync(ctx);
}

Reply Audit::List(Call& call, const Missing& unread) const {
  const std::string source =
      call.input.OneOf("source", {"console", "servers", "all"}).value_or("console");
  std::vector<const Entry*> rows;
  const auto add = [&](const Newest& newest) {
    for (const Entry& entry : newest.entries) rows.push_back(&entry);
  };
  if (source != "servers") add(own_);
  if (source != "console") add(reported_);
  if (source == "all") std::ranges::stable_sort(rows, std::greater(), &Entry::at);
  return Listing{.count = rows.size(),
                 // The places of messages have percent-encoded names.
                 .searched =
                     [&](size_t i) {
                       const std::string& text = rows[i]->json.text();
                       return text + http::PercentDecode(text);
                     },
                 .row = [&](size_t i) { return rows[i]->json; },
                 .sorts = {{"at", [](size_t i) { return Listing::Key(-static_cast<int64_t>(i)); }}}}
      .Page(call, source == "console" ? Missing() : unread);
}

}  // namespace rmq::console
