#include "broker/saved_subscriptions.h"

#include "broker/metadata.h"
#include "runtime/replace_file.h"
#include "wire/json_bean.h"
#include "wire/json_file.h"

namespace rmq::broker {
namespace {

constexpr std::string_view kSubscriptionsFile = "subscriptions.json";

struct SavedSubscriptions {
  std::vector<wire::ConsumerData> groups;
  int64_t saved_at_ms = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("groups", groups);
    v.Field("savedAt", saved_at_ms);
  }
};

void WarnOfSubscriptionsFile(BrokerParts& parts, const Result<void>& done) {
  if (done.has_value()) return;
  RMQ_LOG(parts.runtime.log(), kWarn, "broker", "{}: {}; consumers go on at their next heartbeat",
          kSubscriptionsFile, done.error().ToString());
}

}  // namespace

void SaveSubscriptions(Context& ctx, BrokerParts& parts, ConsumerCopy consumers) {
  if (consumers.groups.empty()) return;
  const SavedSubscriptions saved{.groups = std::move(consumers.groups),
                                 .saved_at_ms = parts.now().ms};
  WarnOfSubscriptionsFile(parts, runtime::ReplaceFile(ctx, parts.metadata.directory(),
                                                      kSubscriptionsFile, wire::ToJson(saved)));
}

void RestoreSubscriptions(Context& ctx, BrokerParts& parts) {
  SavedSubscriptions saved;
  const auto parse = [&](std::string_view text) -> Result<void> {
    RMQ_TRY(saved, wire::FromJsonFile<SavedSubscriptions>(text));
    return {};
  };
  WarnOfSubscriptionsFile(
      parts, runtime::LoadDispensableFile(ctx, parts.runtime.log(), parts.metadata.directory(),
                                          kSubscriptionsFile, parse));
  const int64_t now = parts.now().ms;
  if (saved.saved_at_ms > now ||
      saved.saved_at_ms < now - parts.config.channel_expired_timeout_ms) {
    return;
  }
  const ConsumerCopy consumers{.groups = std::move(saved.groups)};
  consumers.GiveTo(parts.clients, parts.queue_locks, ctx.Now());
}

}  // namespace rmq::broker
