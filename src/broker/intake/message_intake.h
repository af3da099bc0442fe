// MessageIntake is the one way of a message into the log: for those of clients, for those that come
// again, and for those that the broker has kept until their time. It has all checks that a client's
// message must pass, whichever request has brought it (spec/wire/broker.md).
//
// A message that names a delay level goes to the queue of that level first (BROKER-70), where
// DelayedDelivery takes it from, and one that names a moment to the timer topic (BROKER-75), for
// TimedDelivery. The limits of a send do not apply to a copy that the broker owes (BROKER-106). One
// executor.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/unique_function.h"
#include "broker/common/local_broker.h"
#include "broker/intake/sent_sizes.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/stored_bytes.h"
#include "broker/tables/topics.h"
#include "store/message_store.h"
#include "wire/response_code.h"
#include "wire/send_headers.h"
#include "wire/topic_config.h"

namespace rmq::broker {

struct SendRefusal {
  wire::ResponseCode code = wire::ResponseCode::kSystemError;
  std::string remark;
};

struct SendKind {
  bool batch = false;
  bool in_transaction = false;
  // No property may ask for a delay, a timer or a lite topic, so they need not be read again.
  bool ordinary = false;
};

// The caller adds the sends that it has taken and not yet put.
struct StoreLoad {
  nanoseconds busy_for{};
  size_t waiting_count = 0;
  size_t waiting_bytes = 0;
};

// What the store says of a put, and where the intake has sent the message.
struct IntakeResult : store::PutResult {
  // RECOVER-8: the message lies in kParkedTopic, because its own topic is deleted.
  bool is_parked = false;
};

class MessageIntake {
 public:
  using Done = UniqueFunction<void(Result<IntakeResult>)>;

  // Empty: the message passes.
  using Verdict = std::optional<SendRefusal>;

  // All outlive it.
  MessageIntake(const LocalBroker& self, store::MessageStore& store, const Topics& topics,
                TrafficStats& traffic, StoredBytes& stored_bytes);

  // A send passes the checks in this order, which is that of Apache's broker. They are in
  // send_checks.cc.
  Verdict CheckRequest(const wire::SendHeaderView& header) const;
  Verdict CheckLoad(const StoreLoad& load) const;
  // `config` is null if the topic does not exist yet.
  Verdict CheckTopicName(std::string_view topic, const wire::TopicConfig* config) const;
  static Verdict CheckTopicKind(const wire::TopicConfig& topic);
  Verdict CheckMessage(const wire::SendHeaderView& header, const wire::TopicConfig& topic,
                       SendKind kind, Slice body) const;
  // For each message of a batch.
  Verdict CheckBatchRecord(const wire::TopicConfig& topic, std::string_view properties) const;
  // For a message that Redirect has sent to wait.
  Verdict CheckRoomForCopies(const SentSizes& sizes) const;
  // BROKER-100: the checks of a single message. A reply belongs to no transaction.
  Verdict CheckReply(const wire::SendHeaderView& header, const wire::TopicConfig& topic) const;

  // As MessageStore::PutAsync and Put. The bytes count for the topic, and for `user` if it is set.
  void PutAsync(store::MessageToStore message, Done done);
  Result<store::PutResult> Put(Context& ctx, store::MessageToStore message,
                               std::string_view user = {});
  // For a batch, or a message that has waited or has been through Redirect: it goes to its queue,
  // whatever delay it names. A message that has waited for a topic that is deleted by now is
  // parked (RECOVER-8).
  void PutDueAsync(store::MessageToStore message, Done done);
  // The same for a run of sends. SendOutcomes counts their bytes.
  void PutAllDue(const std::shared_ptr<store::PutRun>& run, std::span<store::PutView> puts) {
    store_.PutAll(run, puts);
  }

  // Sends a message that is to wait to the topic where it does. PutAsync and Put do it, too.
  void Redirect(store::MessageToStore& message) const;
  // `hook` is called for each message that Redirect has sent to the timer topic, and may change its
  // time. It may be empty.
  using TimerHook = std::function<void(store::MessageToStore& message)>;
  void OnTimer(TimerHook hook) { on_timer_ = std::move(hook); }
  [[nodiscard]] StoreLoad Load() const;

 private:
  Verdict CheckProperties(const wire::TopicConfig& topic, std::string_view properties,
                          bool in_batch) const;
  Verdict CheckLightQueues(const wire::TopicConfig& topic, std::string_view properties) const;
  void RedirectToTimer(store::MessageToStore& message) const;

  const LocalBroker& self_;
  store::MessageStore& store_;
  const Topics& topics_;
  const std::vector<milliseconds> delay_levels_;
  TrafficStats& traffic_;
  StoredBytes& stored_bytes_;
  TimerHook on_timer_;
};

// What a sender is told for what the store says of its message.
wire::ResponseCode ResponseCodeOf(store::PutStatus status);

// Why a copy is refused or parked. Empty: it is written to its queue.
std::string_view WhyNotDelivered(const IntakeResult& put);

}  // namespace rmq::broker
