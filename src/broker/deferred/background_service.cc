#include "broker/deferred/background_service.h"

#include <algorithm>
#include <ranges>

#include "base/assert.h"

namespace rmq::broker {
namespace {

constexpr minutes kBadSectorTimeout{2};
constexpr seconds kLoadRetryPause{1};

}  // namespace

BackgroundServices::BackgroundServices(runtime::Runtime& runtime, const store::MessageStore& store,
                                       const std::vector<BackgroundService*>& services)
    : runtime_(runtime), store_(store) {
  services_.reserve(services.size());
  for (BackgroundService* service : services) services_.emplace_back(service->topic(), service);
}

// BROKER-78. A stop ends the wait, and the start with it.
Result<void> BackgroundServices::Load(Context& ctx) {
  Context stoppable = ctx.WithCancellation(runtime_.stop());
  const Tick give_up = ctx.Now() + kBadSectorTimeout;
  for (const auto& [topic, service] : services_) {
    for (;;) {
      Result<void> loaded = service->Load(ctx);
      if (loaded.has_value()) break;
      // kUnavailable: a corrupt record is being repaired from a replica.
      const ErrorCode code = loaded.error().code();
      const bool may_pass = (code == ErrorCode::kIoError || code == ErrorCode::kUnavailable) &&
                            !store_.failure().has_value();
      if (!may_pass || ctx.Now() >= give_up) return loaded;
      RMQ_TRY(stoppable.SleepFor(kLoadRetryPause));
    }
  }
  loaded_ = true;
  return {};
}

void BackgroundServices::Start(runtime::Gate& gate) {
  RMQ_ASSERT(loaded_);
  for (const auto& [topic, service] : services_) service->Start(gate);
}

void BackgroundServices::Arrived(const store::MessageArrival& arrival) {
  for (const auto& [topic, service] : services_) {
    if (arrival.topic == topic) service->Arrived(arrival);
  }
}

// In reverse order: a service may store messages for one that is listed before it.
void BackgroundServices::Finish(Context& ctx) {
  for (const auto& [topic, service] : std::views::reverse(services_)) service->Finish(ctx);
}

Result<void> BackgroundServices::SaveProgress(Context& ctx) {
  if (!loaded_) return {};
  for (const auto& [topic, service] : services_) RMQ_TRY(service->SaveProgress(ctx));
  return {};
}

store::Pin BackgroundServices::OldestNeeded() const {
  if (!loaded_) return {.from = {}, .holder = store::Pin::Holder::kStart};
  store::Pin oldest;
  for (const auto& [topic, service] : services_) {
    oldest = store::Older(oldest, {.from = service->OldestNeeded(), .holder = service->holder()});
  }
  return oldest;
}

void BackgroundServices::Describe(std::map<std::string, std::string>& table) const {
  for (const auto& [topic, service] : services_) service->Describe(table);
}

Result<void> BackgroundServices::Measure(Context& ctx, Context& reading, metrics::Page& page) {
  for (const auto& [topic, service] : services_) RMQ_TRY(service->Measure(ctx, reading, page));
  return {};
}

}  // namespace rmq::broker
