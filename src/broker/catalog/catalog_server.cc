#include "broker/catalog/catalog_server.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>
#include <utility>

#include "access/refusal_log.h"
#include "access/response_proof.h"
#include "base/assert.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "broker/catalog/catalog_peers.h"
#include "wire/base64.h"

namespace rmq::broker {
namespace {

constexpr size_t kMostCatalogEntries = 1'000'000;
// Producers wait 3 s for the answer to the creation of a topic.
constexpr seconds kFollowersTimeout{1};

}  // namespace

Result<wire::CatalogRequest> CatalogServer::Decode(const Request& request) {
  if (!self_.role.master()) {
    return Fail(ErrorCode::kUnavailable, "this broker is not the master");
  }
  RMQ_TRY(auto asked, wire::FromJson<wire::CatalogRequest>(
                          request.command().body, {.max_value_count = wire::kMaxFrameSize / 2}));
  if (asked.cluster != self_.config.cluster_name || asked.broker.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("this broker belongs to cluster {}", self_.config.cluster_name));
  }
  for (const CatalogEntry& entry : asked.entries) RMQ_TRY(CheckEntry(entry));
  has_seen_older_catalog_ |= asked.catalog_id != 0 && asked.catalog_id < table_.id();
  return asked;
}

wire::CatalogAnswer CatalogServer::Summary() const {
  const CatalogEntry keeper = table_.keeper();
  return {.catalog_id = table_.id(),
          .keeper = keeper.value,
          .keeper_stamp = keeper.stamp,
          .latest_stamp = table_.latest_common_stamp()};
}

// CATALOG-20. Such a broker decides only about its own topics.
std::optional<wire::RemotingCommand> CatalogServer::RefusalOfOffer(
    const Request& request, const wire::CatalogRequest& asked) {
  if (!access::IsFromLessStrictServer(self_.config.access, request.command())) return std::nullopt;
  const auto foreign = std::ranges::find_if(asked.entries, [&](const CatalogEntry& entry) {
    const bool is_its_own =
        entry.broker == asked.broker && asked.broker != self_.config.broker_name;
    return !is_its_own && table_.IsNews(entry);
  });
  if (foreign == asked.entries.end()) return std::nullopt;
  std::string remark = access::Printable(fmt::format(
      "{} enforces less access control than {}, so its entry for {} {} is not taken. Check its "
      "tables, and give it the same access control",
      asked.broker, self_.config.broker_name, foreign->kind, foreign->name));
  refusals_.Note(wire::RequestCodeName(request.code()), request.connection()->peer().ip, remark);
  return request.Refuse(wire::ResponseCode::kNoPermission, std::move(remark));
}

// CATALOG-20.
std::optional<wire::RemotingCommand> CatalogServer::RefusalOfCaller(const Request& request) {
  if (!access::IsFromLessStrictServer(self_.config.access, request.command())) return std::nullopt;
  const wire::ExtFields& fields = request.command().ext_fields;
  const std::string frame =
      wire::FromBase64(fields.Find(wire::kCallerRequestField).value_or("")).value_or("");
  const Result<wire::RemotingCommand> original = wire::DecodeFrame(Bytes::Copy(frame));
  const Result<IpAddress> source =
      IpAddress::Parse(fields.Find(wire::kCallerAddressField).value_or(""));
  if (!original.has_value() || !source.has_value()) {
    constexpr std::string_view kRemark =
        "the proposing broker enforces less access control, and names no caller";
    refusals_.Note(wire::RequestCodeName(request.code()), request.connection()->peer().ip, kRemark);
    return request.Refuse(wire::ResponseCode::kNoPermission, std::string(kRemark));
  }
  const std::optional<wire::RemotingCommand> refusal = guard_.Reconsider(*original, *source);
  if (!refusal.has_value()) return std::nullopt;
  return request.Refuse(wire::ResponseCode::kNoPermission, refusal->remark);
}

// CATALOG-4.
Answer CatalogServer::Exchange(Context& ctx, Request& request) {
  RMQ_TRY(wire::CatalogRequest asked, Decode(request));
  const auto has_same_catalog = [&] { return table_.id() != 0 && asked.catalog_id == table_.id(); };
  if (has_same_catalog() && !asked.entries.empty()) {
    RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
    if (!has_same_catalog()) return request.OkWithJson(Summary());
    if (auto refusal = RefusalOfOffer(request, asked)) return refusal;
    if (table_.ForgottenAt(asked.broker) != 0) {  // CATALOG-13
      std::erase_if(asked.entries, [&](const auto& entry) { return entry.broker == asked.broker; });
    }
    RMQ_TRY(writer_.MergeInPages(ctx, change, {.entries = std::move(asked.entries)},
                                 CatalogWriter::Purges::kApply));
    change.Publish(ctx);
  }
  if (asked.since < 0 || table_.id() == 0) return request.OkWithJson(Summary());
  if (has_same_catalog() && keeps()) RMQ_TRY(Welcome(ctx, request, asked));

  Context held = ctx.WithTimeout(kCatalogHold);
  CatalogTable::Page page{.next = asked.since};
  bool differs = false;
  do {
    page = table_.Read(page.next, asked.broker, writer_.page_size());
    differs = page.entries.empty() && asked.digest != table_.Digest(asked.broker);
  } while (asked.waits && page.entries.empty() && !differs && has_same_catalog() && keeps() &&
           table_.changed().Wait(held).has_value());
  // The follower has to look for the next master.
  RMQ_TRY(ctx.Check());
  wire::CatalogAnswer answer = Summary();
  answer.differs = differs;
  answer.entries = std::move(page.entries);
  answer.more = page.more;
  answer.next = page.next;
  return request.OkWithJson(answer);
}

// Notes how far the group has come, and makes it a member.
Result<void> CatalogServer::Welcome(Context& ctx, const Request& request,
                                    const wire::CatalogRequest& asked) {
  if (asked.waits) {
    followers_[asked.broker] = {request.connection(), ctx.Now(), asked.since};
    follower_advanced_.NotifyAll();
  }
  // CATALOG-13. A request that does not know of the forgetting may be older than it.
  const auto joins = [&] {
    return !table_.IsMember(asked.broker) && asked.since >= table_.ForgottenAt(asked.broker);
  };
  if (!joins()) return {};
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  if (!joins() || !keeps()) return {};
  RMQ_LOG(self_.runtime.log(), kInfo, "catalog", "{} has joined", access::Printable(asked.broker));
  RMQ_TRY(Commit(ctx, change, {MemberEntry(asked.broker, true)}, asked.broker));
  return {};
}

// CATALOG-6.
Answer CatalogServer::Propose(Context& ctx, Request& request) {
  RMQ_TRY(wire::CatalogRequest asked, Decode(request));
  RMQ_TRY(OperatorChange change, changes_.Begin(ctx));
  const bool is_for_all =
      std::ranges::any_of(asked.entries, [](const auto& entry) { return entry.broker.empty(); });
  if (!keeps() || asked.catalog_id != table_.id() || table_.ForgottenAt(asked.broker) != 0 ||
      (is_for_all && asked.digest != table_.Digest(""))) {
    RMQ_REACHED("catalog: a proposal rests on outdated tables");
    wire::CatalogAnswer answer = Summary();
    answer.differs = true;
    return request.OkWithJson(answer);
  }
  if (auto refusal = RefusalOfCaller(request)) return refusal;
  LeaveOutChangedTopics(request, asked.entries);
  RMQ_TRY(auto committed, Commit(ctx, change, std::move(asked.entries), asked.broker));
  wire::CatalogAnswer answer = Summary();
  answer.entries = std::move(committed);
  return request.OkWithJson(answer);
}

Result<std::vector<CatalogEntry>> CatalogServer::Commit(Context& ctx, OperatorChange& change,
                                                        std::vector<CatalogEntry> entries,
                                                        const std::string& proposer) {
  RMQ_ASSERT(keeps());
  const auto adds = [this](const CatalogEntry& entry) {
    const bool deletes_user = entry.kind == wire::kUserEntry && entry.value.empty();
    return !deletes_user && table_.Find(CatalogKey::Of(entry)) == nullptr;
  };
  if (table_.size() >= kMostCatalogEntries && std::ranges::any_of(entries, adds)) {
    return Fail(ErrorCode::kResourceExhausted,
                fmt::format("a catalog has at most {} entries", kMostCatalogEntries));
  }
  writer_.Stamp(entries);
  RMQ_TRY(writer_.Merge(ctx, change, {.entries = entries}));
  const int64_t position = table_.last_position();
  change.Publish(ctx);
  AwaitFollowers(ctx, entries, position, proposer);
  return entries;
}

void CatalogServer::LeaveOutChangedTopics(const Request& request,
                                          std::vector<CatalogEntry>& entries) const {
  RMQ_ASSERT(keeps());
  const auto digits = request.command().ext_fields.Find(wire::kUnlessChangedAfterField);
  if (!digits.has_value()) return;
  // If the field is no number, every known change counts as later.
  const int64_t stamp = ParseLeadingInteger(*digits).value_or(0);
  const std::vector<CatalogEntry> members = table_.List("", wire::kMemberEntry);
  std::erase_if(entries, [&](const CatalogEntry& copy) {
    const auto has_changed_it = [&](const CatalogEntry& member) {
      const CatalogEntry* known = table_.Find({member.name, copy.kind, copy.name});
      if (known == nullptr) return false;
      return (member.name == copy.broker ? known->stamp : known->purged_at) > stamp;
    };
    return copy.kind == wire::kTopicEntry && std::ranges::any_of(members, has_changed_it);
  });
}

bool CatalogServer::IsFollowedBy(const std::string& broker) const {
  const auto follower = followers_.find(broker);
  if (follower == followers_.end()) return false;
  const auto connection = follower->second.connection.lock();
  return connection != nullptr && !connection->closed() &&
         self_.runtime.clock().Now() - follower->second.asked_at < 2 * kCatalogHold;
}

// CATALOG-7.
void CatalogServer::AwaitFollowers(Context& ctx, const std::vector<CatalogEntry>& entries,
                                   int64_t position, const std::string& proposer) {
  std::set<std::string> concerned;
  for (const CatalogEntry& entry : entries) concerned.insert(entry.broker);
  const auto is_behind = [&](const auto& named) {
    const auto& [broker, follower] = named;
    return follower.position < position && broker != proposer &&
           (concerned.contains("") || concerned.contains(broker)) && IsFollowedBy(broker);
  };
  Context timed = ctx.WithTimeout(kFollowersTimeout);
  while (std::ranges::any_of(followers_, is_behind)) {
    if (!follower_advanced_.Wait(timed).has_value()) return;
  }
}

}  // namespace rmq::broker
