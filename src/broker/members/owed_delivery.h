// OwedDelivery gets the owed messages of pulling consumer groups to a member, without waiting for
// their queue to change hands. It sends each one to a push consumer that selects it, or sends the
// queue's reader back to it. It also drops those that no member selects any more, and removes the
// finished ones from the table. Only a master uses it. One executor.
// Rules: MEMBERS-8, MEMBERS-9 and MEMBERS-16 in spec/wire/members.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>

#include "broker/common/local_broker.h"
#include "broker/guard/guard.h"
#include "broker/produce/retry_processor.h"
#include "broker/stats/stats.h"
#include "broker/tables/metadata.h"
#include "runtime/gate.h"
#include "store/message_store.h"

namespace rmq::broker {

class OwedDelivery {
 public:
  // All outlive it.
  OwedDelivery(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
               RetryProcessor& retries, Guard& guard, Stats& stats)
      : self_(self),
        store_(store),
        metadata_(metadata),
        owed_(metadata.owed()),
        retries_(retries),
        guard_(guard),
        stats_(stats) {}

  // Until `ctx` ends. The fibers of its deliveries run in `gate`.
  void Run(Context& ctx, runtime::Gate& gate);

 private:
  // A member, by its consumer group and its connection.
  using RecipientKey = std::pair<std::string, uint64_t>;
  struct Recipient {
    bool is_busy = false;
    int failure_count = 0;  // in a row
    Tick paused_until;
    Tick used_at;
  };
  struct Delivery {
    GroupQueue queue;
    int64_t offset = 0;
    Bytes record;
    std::string client_id;
    ConnectionPtr connection;
  };
  struct Candidates {
    const ClientChannel* free = nullptr;
    bool has_busy = false;
  };

  bool ExamineQueue(Context& ctx, runtime::Gate& gate, const GroupQueue& queue);
  void FinishVoid(const GroupQueue& queue);
  bool Examine(runtime::Gate& gate, const GroupQueue& queue, int64_t offset,
               const store::GetResult& got);
  Candidates FindRecipient(const GroupQueue& queue, const GroupFilters& filters,
                           std::string_view properties);
  [[nodiscard]] bool ReaderSelects(const GroupQueue& queue, const QueueReading& reading,
                                   std::string_view properties) const;
  [[nodiscard]] bool TakesDeliveries(const GroupQueue& queue) const;
  void Deliver(Context& ctx, const Delivery& delivery);
  Result<void> CallMember(Context& ctx, const Delivery& delivery, int failure_count);
  Result<void> RemoveFinished(Context& ctx);
  void ForgetGoneRecipients();

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  OwedMessages& owed_;
  RetryProcessor& retries_;
  Guard& guard_;
  Stats& stats_;
  std::map<RecipientKey, Recipient> recipients_;
  std::set<std::pair<GroupQueue, int64_t>> under_way_;
  Tick next_full_look_;
};

}  // namespace rmq::broker
