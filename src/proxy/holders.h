// Holders knows which holders (POP-12) of a push consumer are to be renewed (PROXY-24 to PROXY-26).
//
// Each pop gets a holder without leases, so that the leases of one answer can lapse alone. The
// holder is renewed from that answer on, until its messages are settled at this proxy or the answer
// may be lost. A connection matters only as long as an answer on it is unconfirmed.
//
// All of this may be forgotten: the leases then lapse. No I/O. One executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "proxy/clients.h"
#include "runtime/clock.h"
#include "wire/receipt_handle.h"

namespace rmq::proxy {

// A poll, as far as it tells whether an answer has arrived.
struct PollFacts {
  using Queue = std::pair<std::string, int32_t>;  // topic and id
  Queue queue;
  std::string attempt_id;
  uint64_t session = 0;
  int32_t stream = 0;
  Tick deadline = kNever;
};

class Holder {
 public:
  Holder(uint64_t number, uint64_t client, std::string broker)
      : number_(number), pool_(client, std::move(broker)) {}

  [[nodiscard]] uint64_t number() const { return number_; }
  [[nodiscard]] const std::string& broker() const { return pool_.second; }
  [[nodiscard]] bool is_renewed() const { return state_ == State::kRenewed; }
  // It may have leases that no client knows, so no later pop gets it.
  void PreventReuse() { is_reusable_ = false; }

 private:
  friend class Holders;
  // An ack that shows the answer's arrival ends a doubt.
  enum class State : uint8_t { kRenewed, kInDoubt, kAbandoned };
  using PoolKey = std::pair<uint64_t, std::string>;  // the client's number, and the broker
  using Delivery = std::pair<int64_t, int64_t>;      // CommitLog offset and time of the pop

  const uint64_t number_;
  const PoolKey pool_;
  State state_ = State::kRenewed;
  Tick since_;          // of its state, or of its last answer
  uint64_t place_ = 0;  // in its pool; 0: it is not there
  PollFacts poll_;      // of its last answer
  std::vector<Delivery> unsettled_;
  bool has_unlisted_leases_ = false;  // beside unsettled_
  bool is_reusable_ = true;
};

using HolderPtr = std::shared_ptr<Holder>;

// PROXY-26.
struct HolderLimits {
  size_t holders_of_a_pool = 1024;
  size_t holders = 100'000;
  size_t deliveries = 500'000;
};

class Holders {
 public:
  // `lease`: how long a holder lasts without a renewal.
  Holders(const runtime::Clock& clock, milliseconds lease, HolderLimits limits = {})
      : clock_(clock), lease_(lease), limits_(limits) {}

  // --- what becomes of a pop ---

  HolderPtr Lend(const Client& client, const std::string& broker);
  // The pop has found nothing.
  void TakeBack(const HolderPtr& holder);
  // The messages of `handles` are written to `client`.
  void Answered(const Client& client, const HolderPtr& holder, PollFacts poll,
                std::span<const wire::ReceiptHandle> handles);
  // It has leases of messages that no client has got. It is never renewed again.
  void Abandon(const HolderPtr& holder);

  // --- what shows whether an answer has arrived ---

  void Polled(const Client& client, const std::string& broker, const PollFacts& poll);
  // The broker has taken this message from its holder, for an ack or a change.
  void Settled(const Client& client, const wire::ReceiptHandle& handle);
  void CallBegan(uint64_t session);
  void AnswerDropped(uint64_t session, int32_t stream);
  void SessionEnded(uint64_t session, bool cleanly);

  // Those that may have leases.
  [[nodiscard]] std::vector<HolderPtr> Of(const Client& client) const;
  void Forget(const Client& client);
  // Forgets the holders whose leases are over.
  void RemoveLapsed();

 private:
  // The holders of one client at one broker.
  struct Pool {
    std::map<uint64_t, HolderPtr> by_place;  // the oldest first
    std::map<Holder::Delivery, HolderPtr> by_delivery;
    std::map<PollFacts::Queue, HolderPtr> last_answers;  // until the queue's next poll
    std::vector<uint64_t> spare_numbers;  // Brokers keep each name for the time of a lease.
  };
  // A connection with unconfirmed answers.
  struct Connection {
    std::map<int32_t, HolderPtr> by_stream;
    Tick last_call;
  };

  void Place(Pool& pool, const HolderPtr& holder);
  void Remove(Pool& pool, const HolderPtr& holder);
  void ForgetAnswer(Pool& pool, const HolderPtr& holder);
  void LeaveConnection(const HolderPtr& holder);
  void Doubt(Holder& holder) const;

  const runtime::Clock& clock_;
  const milliseconds lease_;
  const HolderLimits limits_;
  std::map<Holder::PoolKey, Pool> pools_;
  std::map<uint64_t, Connection> connections_;  // by the session's id
  uint64_t last_number_ = 0;                    // of holders and of places
  size_t holder_count_ = 0;                     // in all pools
  size_t delivery_count_ = 0;
};

}  // namespace rmq::proxy
