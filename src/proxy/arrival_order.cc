#include "proxy/arrival_order.h"

#include "base/sim_assert.h"

namespace rmq::proxy {

bool ArrivalOrder::HasWaiting(const Key& key) const {
  const auto first = waiting_.lower_bound({key, 0});
  return first != waiting_.end() && first->first.first == key;
}

ArrivalOrder::Place ArrivalOrder::Join(Key key) {
  return waiting_.try_emplace({std::move(key), ++last_number_}).first->first;
}

void ArrivalOrder::Proceed(const Place& place, UniqueFunction<void()> step) {
  RMQ_SIM_ASSERT(!waiting_.at(place));
  waiting_.at(place) = std::move(step);
  for (;;) {
    const auto first = waiting_.lower_bound({place.first, 0});
    if (first == waiting_.end() || first->first.first != place.first || !first->second) return;
    waiting_.extract(first).mapped()();
  }
}

}  // namespace rmq::proxy
