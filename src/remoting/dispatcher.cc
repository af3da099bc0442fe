#include "remoting/dispatcher.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/marks.h"
#include "remoting/change_log.h"
#include "runtime/precise_clock.h"

namespace rmq::remoting {

using wire::ResponseCode;

namespace {

// CHANGE-5. Tools wait 3 s for a response, so a change that was slow waits less for its entry.
constexpr nanoseconds kLongestWaitForEntry = seconds(1);
constexpr nanoseconds kShortestWaitForEntry = milliseconds(50);
constexpr nanoseconds kChangeIsAnsweredWithin = milliseconds(2500);

std::vector<RequestEntry> Sorted(std::vector<RequestEntry> entries) {
  std::ranges::sort(entries, {}, &RequestEntry::code);
  const auto twice = std::ranges::adjacent_find(entries, {}, &RequestEntry::code);
  RMQ_ASSERT(twice == entries.end());
  return entries;
}

// BROKER-60: the feature of Apache's servers that `code` belongs to, if ours lack it. Empty for all
// other codes.
std::string_view MissingFeatureOf(wire::RequestCode code) {
  using enum wire::RequestCode;
  switch (code) {
    case kUpdateAndCreateStaticTopic:
      return "static topics";
    case kAddBroker:
    case kRemoveBroker:
      return "broker containers";
    case kNotifyMinBrokerIdChange:
    case kResetMasterFlushOffset:
      return "slaves that act as master";
    case kCheckRocksDbCqWriteProgress:
    case kExportRocksDbConfigToJson:
    case kSwitchTimerEngine:
    case kPopRollback:
      return "RocksDB engines";
    case kUpdateColdDataFlowCtrConfig:
    case kRemoveColdDataFlowCtrConfig:
      return "flow control for cold data";
    case kSetCommitLogReadMode:
      return "read-ahead modes";
    case kUpdateAndCreateAclConfig:
    case kDeleteAclConfig:
    case kGetBrokerClusterAclInfo:
    case kUpdateGlobalWhiteAddrsConfig:
    case kGetBrokerClusterAclConfig:
      return "commands for ACL files";
    case kNotifyBrokerRoleChanged:
      return "support for Apache's controllers";
    default:
      return {};
  }
}

// Tools look for Apache's words, so these come first.
std::string WhyNotServed(const Request& request) {
  std::string remark = fmt::format(" request type {} not supported", request.command().code);
  if (const std::string_view feature = MissingFeatureOf(request.code()); !feature.empty()) {
    remark += fmt::format(R"(: this server has no {}. See "What is missing" in docs/migrating.md)",
                          feature);
  }
  return remark;
}

// Answers what the handler returned.
void Finish(Request& request, Answer answer) {
  if (!answer.has_value()) {
    RMQ_REACHED("remoting: a handler fails");
    return request.Reply(request.Refuse(ResponseCode::kSystemError, answer.error().message()));
  }
  if (answer->has_value()) return request.Reply(**std::move(answer));
  RMQ_ASSERT(request.answered());
}

}  // namespace

Dispatcher::Dispatcher(runtime::Runtime& runtime, runtime::Gate& gate,
                       std::vector<RequestEntry> entries, DispatcherOptions options)
    : runtime_(runtime),
      gate_(gate),
      entries_(Sorted(std::move(entries))),
      options_(std::move(options)) {}

const RequestEntry* Dispatcher::Find(wire::RequestCode code) const {
  const auto found = std::ranges::lower_bound(entries_, code, {}, &RequestEntry::code);
  return found != entries_.end() && found->code == code ? &*found : nullptr;
}

void Dispatcher::Dispatch(const std::shared_ptr<Connection>& connection,
                          wire::RemotingCommand&& command) {
  Request request(connection, std::move(command), runtime_.clock().Now(), this);
  if (options_.refuse) {
    if (auto refusal = options_.refuse(request)) return request.Reply(*std::move(refusal));
  }
  const RequestEntry* entry = Find(request.code());
  if (entry == nullptr) {
    return request.Reply(
        request.Refuse(ResponseCode::kRequestCodeNotSupported, WhyNotServed(request)));
  }
  if (const auto* quick = std::get_if<QuickHandler>(&entry->handler)) {
    runtime_.executor().NameStep(wire::RequestCodeName(request.code()));
    return Finish(request, (*quick)(request));
  }
  (void)InFiber(std::move(request), options_.timeout,
                [&slow = std::get<SlowHandler>(entry->handler)](Context& ctx, Request& moved) {
                  return slow(ctx, moved);
                });
}

Answer Dispatcher::InFiber(Request request, nanoseconds timeout,
                           UniqueFunction<Answer(Context&, Request&)> work) {
  if (gate_.closed()) {
    RMQ_REACHED("remoting: a slow request comes too late");
    request.Reply(request.Refuse(ResponseCode::kServiceNotAvailable,
                                 fmt::format("this {} is stopping", options_.who)));
    return kAnswersItself;
  }
  size_t& of_its_code = in_fibers_[request.code()];
  if (gate_.fiber_count() >= options_.max_in_fibers &&
      of_its_code >= options_.reserve_of_each_code) {
    request.Reply(request.Refuse(ResponseCode::kSystemBusy,
                                 "[OVERLOAD]system busy, start flow control for a while"));
    return kAnswersItself;
  }
  const std::string_view name = wire::RequestCodeName(request.code());
  runtime_.executor().Spawn(gate_, name,
                            [timeout, &of_its_code, request = std::move(request),
                             work = std::move(work)](Context& ctx) mutable {
                              Context timed = ctx.WithTimeout(timeout);
                              Finish(request, work(timed, request));
                              --of_its_code;
                            });
  ++of_its_code;
  return kAnswersItself;
}

bool Dispatcher::Answered(const Request& request, wire::RemotingCommand& response,
                          std::vector<Bytes>& body) {
  const RequestEntry* entry = Find(request.code());
  if (entry == nullptr) return false;  // A peer can make up any number of codes.
  const ResponseCode code = response.response_code();
  stats_.Add(request, code, runtime::PreciseNow(runtime_.clock()));
  if (!IsOperatorChange(request, entry->subject)) return false;
  std::optional<wire::ChangeEntry> change = NoteChange(request, entry->subject, code);
  if (!change.has_value()) return false;
  if (!options_.changes.store || gate_.closed() || gate_.fiber_count() >= options_.max_in_fibers) {
    options_.changes.journal->Keep(*std::move(change));
    return false;
  }
  StoreAndReply(request, *std::move(change), std::move(response), std::move(body));
  return true;
}

// Logs what an operator has changed, for the question "who did that?". Returns the entry, if the
// change gets one.
std::optional<wire::ChangeEntry> Dispatcher::NoteChange(const Request& request,
                                                        const Subject& subject, ResponseCode code) {
  // ACCESS-3: the daemon's guard logs these, at a bounded rate.
  if (code == ResponseCode::kNoPermission && request.connection()->is_stranger()) {
    return std::nullopt;
  }
  RMQ_LOG(runtime_.log(), kInfo, options_.who, "{}", DescribeChange(request, subject, code));
  if (options_.changes.journal == nullptr || !GetsChangeEntry(request, code)) return std::nullopt;
  wire::ChangeEntry change = ChangeEntryOf(request, subject, code);
  change.id = options_.changes.journal->NextId();
  change.time_ms = runtime_.clock().WallNow().ms;
  change.server =
      fmt::format("{} {}", options_.changes.server, request.connection()->local().ToString());
  return change;
}

void Dispatcher::StoreAndReply(const Request& request, wire::ChangeEntry change,
                               wire::RemotingCommand response, std::vector<Bytes> body) {
  const nanoseconds left = request.arrived() + kChangeIsAnsweredWithin - runtime_.clock().Now();
  const nanoseconds wait = std::clamp(left, kShortestWaitForEntry, kLongestWaitForEntry);
  runtime_.executor().Spawn(
      gate_, "store change",
      [this, wait, connection = request.connection(), command = request.command(),
       change = std::move(change), response = std::move(response),
       body = std::move(body)](Context& ctx) mutable {
        Context timed = ctx.WithTimeout(wait);
        if (!options_.changes.store(timed, change)) {
          options_.changes.journal->Keep(std::move(change));
        }
        connection->Reply(command, std::move(response), std::move(body));
      });
}

}  // namespace rmq::remoting
