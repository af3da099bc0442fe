// LiteSubscriptionProcessor answers LITE_SUBSCRIPTION_CTL, and ends the subscriptions of clients
// that have fallen silent. Only a master uses it. One executor. Rules: LITE-4, LITE-5,
// LITE-20.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/lite/exclusive_claims.h"
#include "broker/pop/lite_readers.h"
#include "broker/tables/metadata.h"
#include "wire/lite_headers.h"

namespace rmq::broker {

class LiteSubscriptionProcessor {
 public:
  // All outlive it.
  LiteSubscriptionProcessor(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
                            LiteReaders& readers)
      : self_(self),
        store_(store),
        metadata_(metadata),
        table_(metadata.lite_subscriptions()),
        readers_(readers) {}

  Answer Change(Context& ctx, Request& request);
  // Until `ctx` ends.
  void Run(Context& ctx);
  Result<void> ListGracePeriods(Context& ctx, GracePeriods::List& list) const;

 private:
  using Asked = wire::LiteSubscriptionRequest;
  struct Refusal {
    wire::ResponseCode code = wire::ResponseCode::kInvalidParameter;
    std::string remark;
  };
  // What one request does.
  struct Plan {
    std::vector<std::string> add;
    std::vector<std::string> remove;
    std::vector<std::string> claimed;  // These stay with their present owners.
    std::vector<wire::NotifyUnsubscribeLiteRequestHeader> displaced;
  };

  [[nodiscard]] std::optional<Refusal> Check(const Asked& asked) const;
  [[nodiscard]] Plan PlanOf(const Asked& asked, const wire::LiteGroup& settings) const;
  [[nodiscard]] std::optional<Refusal> CheckQuota(const Asked& asked,
                                                  const wire::LiteGroup& settings,
                                                  const Plan& plan) const;
  Result<void> MoveOffsets(Context& ctx, const Asked& asked, const wire::LiteGroup& settings,
                           const Plan& plan);
  Result<std::optional<QueueOffset>> OffsetByOption(Context& ctx, const std::string& queue,
                                                    const std::string& group,
                                                    const wire::OffsetOption& option);
  Result<void> Write(Context& ctx, const Asked& asked, bool displaces, const Plan& plan);
  void Notify(const Request& request, const wire::NotifyUnsubscribeLiteRequestHeader& notice);
  void NoteClaims(const Asked& asked, const wire::LiteGroup& settings, const Plan& plan);
  // Until the client loses its subscriptions, if it stays silent.
  [[nodiscard]] nanoseconds TimeLeft(const std::string& group, const std::string& client_id) const;
  void EndSilent();

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  LiteSubscriptions& table_;
  LiteReaders& readers_;
  ExclusiveClaims claims_;
};

}  // namespace rmq::broker
