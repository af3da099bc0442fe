#include "proxy/watches.h"

#include "client/answer_error.h"
#include "wire/header_codec.h"
#include "wire/pop_headers.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostWatches = 50'000;
constexpr seconds kNotificationHold{20};
constexpr seconds kNotificationSlack{5};
constexpr milliseconds kPauseAfterNothing{20};
constexpr milliseconds kPauseAfterFailure{250};

}  // namespace

void Watches::Add(const Key& key, Ticket& ticket) {
  if (watches_.size() >= kMostWatches && !watches_.contains(key)) return;
  const auto [watch, is_new] = watches_.try_emplace(key, executor_);
  ticket.number = ++last_ticket_;
  watch->second.tickets.PushBack(ticket);
  if (is_new) Ask(watch);
}

void Watches::Pause(const Key& key) {
  const auto watch = watches_.find(key);
  if (watch != watches_.end()) watch->second.paused_until = executor_.Now() + kPauseAfterNothing;
}

void Watches::Ask(Table::iterator watch) {
  const Key& key = watch->first;
  if (watch->second.tickets.empty()) {
    watches_.erase(watch);
    return;
  }
  if (executor_.Now() < watch->second.paused_until) {
    return watch->second.pause.Arm(watch->second.paused_until, [this, watch] { Ask(watch); });
  }
  wire::NotificationRequestHeader header{.consumer_group = key.group,
                                         .topic = key.topic,
                                         .poll_time = milliseconds(kNotificationHold).count(),
                                         .order = key.orderly,
                                         .client_id = key.lite_client,
                                         .exp = key.filter};
  if (!key.lite_client.empty()) header.is_lite_consumer = true;
  const Ticket& first = watch->second.tickets.front();
  watch->second.asked_for = first.number;
  brokers_.Send({.broker = key.broker,
                 .topic = key.topic,
                 .principal = first.principal,
                 .command = wire::MakeRequest(wire::RequestCode::kNotification, header),
                 .deadline = executor_.Now() + kNotificationHold + kNotificationSlack,
                 .try_again = [] { return false; }},
                [this, watch](Result<wire::RemotingCommand> answer) { Answered(watch, answer); });
}

void Watches::Answered(Table::iterator watch, const Result<wire::RemotingCommand>& answer) {
  Watch& state = watch->second;
  const bool succeeded = answer.has_value() && client::Succeeded(*answer);
  const auto header = succeeded ? wire::DecodeHeader<wire::NotificationResponseHeader>(*answer)
                                : Fail(ErrorCode::kUnavailable);
  if (answer.has_value() && access::IsDenial(*answer)) {
    if (!state.tickets.empty() && state.tickets.front().number == state.asked_for)
      state.tickets.PopFront();
  } else if (!header.has_value() || header->polling_full) {
    state.paused_until = executor_.Now() + kPauseAfterFailure;
  } else if (!header->has_msg) {
    state.paused_until = executor_.Now() + kPauseAfterNothing;
  } else if (!state.tickets.empty()) {
    std::exchange(state.tickets.PopFront().wake, nullptr)();
  }
  Ask(watch);
}

}  // namespace rmq::proxy
