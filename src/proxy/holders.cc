#include "proxy/holders.h"

#include <algorithm>
#include <numeric>

#include "base/assert.h"
#include "base/sim_assert.h"

namespace rmq::proxy {
namespace {

constexpr hours kLongestHeldLease{3};  // POP-12
// For a poll with a later deadline, or without one.
constexpr seconds kLongestTimeInTransit{30};

std::pair<int64_t, int64_t> DeliveryOf(const wire::ReceiptHandle& handle) {
  return {handle.commit_log_offset.value_or(-1), handle.pop_time};
}

}  // namespace

// --- what becomes of a pop ---

HolderPtr Holders::Lend(const Client& client, const std::string& broker) {
  const auto with_number = [&](uint64_t number) {
    return std::make_shared<Holder>(number, client.number, broker);
  };
  const auto found = pools_.find({client.number, broker});
  if (found == pools_.end()) return with_number(++last_number_);
  Pool& pool = found->second;
  if (!pool.spare_numbers.empty()) {
    const uint64_t number = pool.spare_numbers.back();
    pool.spare_numbers.pop_back();
    return with_number(number);
  }
  const bool has_room =
      pool.by_place.size() < limits_.holders_of_a_pool && holder_count_ < limits_.holders;
  if (has_room || pool.by_place.empty()) return with_number(++last_number_);
  // The client's acks may go to another proxy, so the oldest holder most likely has no leases.
  HolderPtr oldest = pool.by_place.begin()->second;
  Remove(pool, oldest);
  if (!oldest->is_renewed()) return with_number(++last_number_);
  oldest->has_unlisted_leases_ = true;
  Place(pool, oldest);
  return oldest;
}

void Holders::TakeBack(const HolderPtr& holder) {
  if (!holder->is_renewed() || !holder->is_reusable_ || holder->has_unlisted_leases_) return;
  RMQ_ASSERT(holder->place_ == 0);
  RMQ_ASSERT(holder->unsettled_.empty());
  const auto pool = pools_.find(holder->pool_);
  if (pool != pools_.end() && pool->second.spare_numbers.size() < limits_.holders_of_a_pool) {
    RMQ_SIM_ASSERT(std::ranges::count(pool->second.spare_numbers, holder->number_) == 0);
    pool->second.spare_numbers.push_back(holder->number_);
  }
}

void Holders::Answered(const Client& client, const HolderPtr& holder, PollFacts poll,
                       std::span<const wire::ReceiptHandle> handles) {
  if (client.gone || !holder->is_renewed()) return Abandon(holder);
  RMQ_SIM_ASSERT(holder->pool_.first == client.number);
  Pool& pool = pools_[holder->pool_];
  Remove(pool, holder);
  Place(pool, holder);
  holder->since_ = clock_.Now();
  poll.deadline = std::min<Tick>(poll.deadline, holder->since_ + kLongestTimeInTransit);
  pool.last_answers[poll.queue] = holder;
  connections_[poll.session].by_stream[poll.stream] = holder;
  holder->poll_ = std::move(poll);
  for (const wire::ReceiptHandle& handle : handles) {
    if (delivery_count_ < limits_.deliveries &&
        pool.by_delivery.emplace(DeliveryOf(handle), holder).second) {
      holder->unsettled_.push_back(DeliveryOf(handle));
      ++delivery_count_;
    } else {
      holder->has_unlisted_leases_ = true;
    }
  }
}

void Holders::Abandon(const HolderPtr& holder) {
  holder->state_ = Holder::State::kAbandoned;
  if (holder->place_ != 0) Remove(pools_.at(holder->pool_), holder);
}

// --- what shows whether an answer has arrived ---

void Holders::Polled(const Client& client, const std::string& broker, const PollFacts& poll) {
  const auto pool = pools_.find({client.number, broker});
  if (pool == pools_.end()) return;
  const auto last = pool->second.last_answers.extract(poll.queue);
  if (last.empty()) return;
  const HolderPtr& holder = last.mapped();
  RMQ_ASSERT(holder->place_ != 0);
  if (!poll.attempt_id.empty() && poll.attempt_id == holder->poll_.attempt_id) {
    Doubt(*holder);
  } else if (poll.session == holder->poll_.session) {
    // A consumer has one poll for a queue. Had it given the last one up, its reset would be here.
    LeaveConnection(holder);
  }
}

void Holders::Settled(const Client& client, const wire::ReceiptHandle& handle) {
  const auto found = pools_.find({client.number, handle.broker_name});
  if (found == pools_.end()) return;
  Pool& pool = found->second;
  const auto settled = pool.by_delivery.extract(DeliveryOf(handle));
  if (settled.empty()) return;
  const HolderPtr& holder = settled.mapped();
  RMQ_ASSERT(holder->place_ != 0);
  RMQ_ASSERT(holder->state_ != Holder::State::kAbandoned);
  RMQ_ASSERT(delivery_count_ > 0);
  --delivery_count_;
  std::erase(holder->unsettled_, settled.key());
  holder->state_ = Holder::State::kRenewed;
  ForgetAnswer(pool, holder);
  if (!holder->unsettled_.empty() || holder->has_unlisted_leases_) return;
  Remove(pool, holder);
  TakeBack(holder);
}

void Holders::CallBegan(uint64_t session) {
  const auto connection = connections_.find(session);
  if (connection != connections_.end()) connection->second.last_call = clock_.Now();
}

void Holders::AnswerDropped(uint64_t session, int32_t stream) {
  const auto connection = connections_.find(session);
  if (connection == connections_.end()) return;
  const auto answer = connection->second.by_stream.find(stream);
  if (answer != connection->second.by_stream.end()) Doubt(*answer->second);
}

void Holders::SessionEnded(uint64_t session, bool cleanly) {
  const auto ended = connections_.extract(session);
  if (ended.empty() || cleanly) return;
  for (const auto& [stream, holder] : ended.mapped().by_stream) {
    // A client without an answer resets its poll at the deadline, in front of later calls.
    if (ended.mapped().last_call <= holder->poll_.deadline) Doubt(*holder);
  }
}

void Holders::Doubt(Holder& holder) const {
  if (!holder.is_renewed()) return;
  holder.state_ = Holder::State::kInDoubt;
  holder.since_ = clock_.Now();
}

// --- the tables ---

std::vector<HolderPtr> Holders::Of(const Client& client) const {
  std::vector<HolderPtr> holders;
  for (auto pool = pools_.lower_bound({client.number, {}});
       pool != pools_.end() && pool->first.first == client.number; ++pool) {
    for (const auto& [place, holder] : pool->second.by_place) holders.push_back(holder);
  }
  return holders;
}

void Holders::Forget(const Client& client) {
  for (const HolderPtr& holder : Of(client)) Abandon(holder);
  pools_.erase(pools_.lower_bound({client.number, {}}),
               pools_.lower_bound({client.number + 1, {}}));
}

void Holders::RemoveLapsed() {
  std::vector<HolderPtr> lapsed;
  RMQ_SIM_ASSERT(std::transform_reduce(pools_.begin(), pools_.end(), size_t{0}, std::plus(),
                                       [](const auto& pool) {
                                         return pool.second.by_place.size();
                                       }) == holder_count_);
  RMQ_SIM_ASSERT(std::transform_reduce(pools_.begin(), pools_.end(), size_t{0}, std::plus(),
                                       [](const auto& pool) {
                                         return pool.second.by_delivery.size();
                                       }) == delivery_count_);
  for (const auto& [key, pool] : pools_) {
    for (const auto& [place, holder] : pool.by_place) {
      RMQ_ASSERT(holder->place_ == place);
      RMQ_SIM_ASSERT(holder->state_ != Holder::State::kAbandoned);
      RMQ_SIM_ASSERT(std::ranges::all_of(holder->unsettled_, [&](const Holder::Delivery& delivery) {
        return pool.by_delivery.contains(delivery) && pool.by_delivery.at(delivery) == holder;
      }));
      RMQ_SIM_ASSERT(!std::ranges::contains(pool.spare_numbers, holder->number_));
      const milliseconds lasts = holder->is_renewed() ? milliseconds(kLongestHeldLease) : lease_;
      if (clock_.Now() - holder->since_ > lasts) lapsed.push_back(holder);
    }
  }
  for (const HolderPtr& holder : lapsed) Remove(pools_.at(holder->pool_), holder);
}

void Holders::Place(Pool& pool, const HolderPtr& holder) {
  RMQ_ASSERT(holder->place_ == 0);
  RMQ_ASSERT(holder->is_renewed());
  holder->place_ = ++last_number_;
  pool.by_place.emplace(holder->place_, holder);
  ++holder_count_;
}

// REQUIRES: `holder` is no reference into the tables.
void Holders::Remove(Pool& pool, const HolderPtr& holder) {
  if (holder->place_ == 0) return;
  RMQ_ASSERT(holder_count_ > 0);
  RMQ_ASSERT(delivery_count_ >= holder->unsettled_.size());
  ForgetAnswer(pool, holder);
  for (const Holder::Delivery& delivery : std::exchange(holder->unsettled_, {})) {
    delivery_count_ -= pool.by_delivery.erase(delivery);
  }
  holder_count_ -= pool.by_place.erase(std::exchange(holder->place_, 0));
}

// Nothing puts its last answer in doubt any more.
void Holders::ForgetAnswer(Pool& pool, const HolderPtr& holder) {
  const auto last = pool.last_answers.find(holder->poll_.queue);
  if (last != pool.last_answers.end() && last->second == holder) pool.last_answers.erase(last);
  LeaveConnection(holder);
}

void Holders::LeaveConnection(const HolderPtr& holder) {
  const auto connection = connections_.find(holder->poll_.session);
  if (connection == connections_.end()) return;
  connection->second.by_stream.erase(holder->poll_.stream);
  if (connection->second.by_stream.empty()) connections_.erase(connection);
}

}  // namespace rmq::proxy
