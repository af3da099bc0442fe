#include "filtersrv/filter_service.h"

#include <algorithm>

#include "base/marks.h"
#include "wire/filter_server_headers.h"

namespace rmq::filtersrv {

using remoting::Access;
using remoting::Answer;
using wire::RequestCode;
using wire::ResponseCode;

namespace {

constexpr size_t kMostAdmissions = 50'000;  // Further readers are admitted for one pull.
constexpr seconds kTidyPeriod{10};

}  // namespace

FilterService::FilterService(runtime::Runtime& runtime, BrokerLink& broker, runtime::Gate& gate,
                             size_t cache_bytes)
    : broker_(broker),
      copies_(broker, gate, cache_bytes),
      dispatcher_(runtime, gate,
                  Guarded({{RequestCode::kPullMessage, access::kSub, &FilterService::Pull},
                           {RequestCode::kRegisterMessageFilterClass, access::kSub,
                            &FilterService::CheckCondition}}),
                  {.who = "filtersrv"}) {}

// ACCESS-20.
std::vector<remoting::RequestEntry> FilterService::Guarded(std::initializer_list<Row> rows) {
  std::vector<remoting::RequestEntry> entries;
  for (const Row& row : rows) {
    const auto checked = [this, row](Context& ctx, Request& request) {
      Answer refusal = RefusalOf(ctx, request, row.actions);
      if (!refusal.has_value() || refusal->has_value()) return refusal;
      request.connection()->SetStranger(false);
      return (this->*row.handler)(ctx, request);
    };
    entries.push_back(
        {row.code, remoting::SlowHandler(checked), {Access::kConsume, "topic", "consumerGroup"}});
  }
  return entries;
}

// FILTERSRV-7.
Answer FilterService::CheckCondition(Context&, Request& request) {
  RMQ_TRY(const auto header, request.Decode<wire::RegisterMessageFilterClassRequestHeader>());
  const auto condition = filter::SqlExpression::Parse(header.class_name);
  if (condition.has_value()) return request.Ok();
  return request.Refuse(ResponseCode::kSubscriptionParseFailed,
                        "this Filter Server runs no classes, and className is no SQL filter: " +
                            condition.error().message());
}

Answer FilterService::RefusalOf(Context& ctx, const Request& request, access::Actions actions) {
  RMQ_TRY(const access::Verdict verdict,
          broker_.CheckAccess(ctx, request.command(), actions, request.connection()->peer().ip));
  if (verdict.allowed) return std::nullopt;
  return request.Refuse(ResponseCode::kNoPermission, verdict.reason);
}

// FILTERSRV-4.
Answer FilterService::Pull(Context& ctx, Request& request) {
  RMQ_TRY(const auto pull, request.Decode<PullHeader>());
  const QueueName queue{pull.topic, pull.queue_id};
  const Reader reader{pull.consumer_group, queue, pull.subscription.empty() ? pull.sub_version : 0,
                      request.connection()->peer().ip};
  const Tick began = ctx.Now();
  QueueCopyPtr copy = copies_.Find(queue);
  std::optional<Admission> admission;
  if (const auto known = admissions_.find(reader);
      known != admissions_.end() && began < known->second.until() &&
      known->second.subscription == pull.subscription &&
      (copy == nullptr || !copy->HasDifferedSince(pull.consumer_group, known->second.since))) {
    admission = known->second;
  }
  const bool may_wait = (pull.sys_flag & wire::kPullSuspendsFlag) != 0;
  if (may_wait && admission.has_value() && copy != nullptr &&
      copy->Serves(QueueOffset{pull.queue_offset})) {
    return Serve(ctx, request, pull, copy, *admission);
  }
  const auto principal = access::Principal::Client(request.connection()->peer().ip,
                                                   access::Proof::Of(request.command()));
  RMQ_TRY(wire::RemotingCommand answer, broker_.Pull(ctx, principal, pull, milliseconds(0)));
  if (!LeadsOn(answer)) {
    RMQ_REACHED("filtersrv: the broker does not admit a reader");
    admissions_.erase(reader);
    return Relay(request, std::move(answer));
  }
  RMQ_TRY(const auto header, wire::DecodeHeader<wire::PullMessageResponseHeader>(answer));
  if (!admission.has_value()) {
    RMQ_TRY(admission, Admit(ctx, reader, pull, began));
  }
  copy = copies_.Follow(queue, header, ctx.Now());
  const bool at_the_end = answer.response_code() == ResponseCode::kPullNotFound &&
                          header.next_begin_offset == pull.queue_offset;
  return may_wait && at_the_end ? Serve(ctx, request, pull, copy, *admission)
                                : Relay(request, std::move(answer));
}

Result<FilterService::Admission> FilterService::Admit(Context& ctx, const Reader& reader,
                                                      const PullHeader& pull, Tick since) {
  RMQ_TRY(const std::string text, broker_.ConditionOf(ctx, pull));
  RMQ_TRY(filter::SqlExpression condition, filter::SqlExpression::Parse(text));
  Admission admission{.since = since,
                      .subscription = pull.subscription,
                      .condition = std::make_shared<filter::SqlExpression>(std::move(condition))};
  if (admissions_.size() < kMostAdmissions) admissions_[reader] = admission;
  return admission;
}

Answer FilterService::Relay(const Request& request, wire::RemotingCommand answer) {
  // GO_AWAY concerns this server's connection, not the consumer's.
  const bool stops = answer.response_code() == ResponseCode::kGoAway;
  wire::RemotingCommand response =
      request.Refuse(stops ? ResponseCode::kServiceNotAvailable : answer.response_code(),
                     std::move(answer.remark));
  response.ext_fields = std::move(answer.ext_fields);
  response.body = std::move(answer.body);
  MakeFrameFit(response.body.size());
  return response;
}

// FILTERSRV-5.
Answer FilterService::Serve(Context& ctx, Request& request, const PullHeader& pull,
                            const QueueCopyPtr& copy, const Admission& admission) {
  const milliseconds hold =
      std::clamp(milliseconds(pull.suspend_timeout_millis), milliseconds(0), kAdmissionTime);
  Context held = ctx.WithDeadline(std::min(ctx.Now() + hold, admission.until()));
  const QueueWindow& window = copy->window;
  const Tick began = ctx.Now();
  copy->used = began;
  QueueWindow::Selected selected{.next = QueueOffset{pull.queue_offset}};
  do {
    if (copy->dropped.has_value()) return Fail(*copy->dropped);
    if (selected.next < window.begin() ||
        copy->HasDifferedSince(pull.consumer_group, admission.since))
      break;
    if (selected.next >= window.end()) continue;
    selected = window.Select(selected.next, *admission.condition, std::max(pull.max_msg_nums, 1));
    if (!selected.messages.empty() || selected.next < window.end()) break;
  } while (copies_.WaitForMore(held, copy).has_value());

  const bool found = !selected.messages.empty();
  wire::PullMessageResponseHeader header = copy->last_answer;
  if (found && ctx.Now() > began) {  // The users may have changed while it was held.
    if (Answer refusal = RefusalOf(ctx, request, access::kSub);
        !refusal.has_value() || refusal->has_value())
      return refusal;
  }
  RMQ_SOMETIMES("filtersrv: a pull gets messages from memory", found);
  header.next_begin_offset = selected.next.value;
  const bool nothing_new =
      header.next_begin_offset == pull.queue_offset && pull.queue_offset >= header.max_offset;
  wire::RemotingCommand response =
      found ? request.Refuse(ResponseCode::kSuccess, "FOUND")
            : request.Refuse(
                  nothing_new ? ResponseCode::kPullNotFound : ResponseCode::kPullRetryImmediately,
                  {});
  wire::EncodeHeader(header, response.ext_fields);
  if (found) MakeFrameFit(selected.messages.front().size());
  request.Reply(std::move(response), std::move(selected.messages));
  return remoting::kAnswersItself;
}

void FilterService::MakeFrameFit(size_t body_size) {
  max_frame_size_ = std::max(max_frame_size_, wire::FrameSizeFor(static_cast<int32_t>(body_size)));
}

void FilterService::TidyPeriodically(Context& ctx) {
  while (ctx.SleepFor(kTidyPeriod).has_value()) {
    std::erase_if(admissions_,
                  [&](const auto& entry) { return entry.second.until() <= ctx.Now(); });
    copies_.DropUnused(ctx.Now());
  }
}

}  // namespace rmq::filtersrv
