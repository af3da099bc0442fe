// PullHold keeps pulls that found nothing (long polling) until a message arrives that may interest
// them or their time is up; then each goes back to the pull processor once.
//
// A reader that messages went past which are not for it is woken 5 s after the first: it goes on
// behind them, and its group does not seem to lag.
//
// A wake-up may be false (hash collision): the processor looks again. It must never be missing:
// whoever looked at a queue's end and holds a pull does so without suspending in between.
// One executor.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/intrusive_list.h"
#include "filter/message_selector.h"
#include "remoting/memory_share.h"
#include "remoting/request.h"
#include "runtime/executor.h"
#include "store/message_store.h"
#include "wire/pull_headers.h"

namespace rmq::broker {

// One pull, from its arrival to its answer.
struct PullRequest {
  remoting::Request request;
  wire::PullMessageRequestHeader header;
  filter::MessageSelector selector;
  bool may_suspend = false;  // false once it has been held: it is answered now, found or not
  bool needs_disk = false;
  bool is_mixed = false;                                // MixedPulls reads for it.
  bool lacks_own_filter = false;                        // MEMBERS-4: its member is not known.
  std::optional<int64_t> set;                           // of its member, if it is mixed
  std::optional<remoting::MemoryShare::Charge> charge;  // once it has been held
};

class PullHold {
 public:
  using Resume = UniqueFunction<void(PullRequest)>;
  // Whether a message that has come is for a pull; must not suspend.
  using Wants = UniqueFunction<bool(const PullRequest&, const store::MessageArrival&)>;

  // `resume` answers a pull whose wait is over; called through the run queue.
  PullHold(runtime::Executor& executor, Wants wants, Resume resume);
  ~PullHold();

  // Holds `pull` for messages at or after header.queue_offset, at most until `deadline`. False, and
  // `pull` unchanged, when `max_held` are held already.
  bool Hold(PullRequest& pull, Tick deadline, size_t max_held);
  // From MessageStore::OnArrival.
  void Arrived(const store::MessageArrival& arrival);
  // Gives the pulls of a queue back now.
  void ReleaseQueue(std::string_view topic, int32_t queue_id);
  // Forgets the pulls of a closed connection.
  void ConnectionClosed(const remoting::Connection& connection);
  // Gives all pulls back now: for a graceful stop.
  void ReleaseAll();

  size_t held_count() const { return held_.size(); }
  // Released, and on their way through the run queue.
  size_t released_count() const { return released_; }
  size_t queue_count() const { return by_queue_.size(); }

 private:
  struct Held;
  using Queue = std::pair<std::string, int32_t>;
  using Id = std::pair<uint64_t, uint64_t>;  // the connection's id, and the order of arrival
  // Java looks at all held pulls that often.
  static constexpr seconds kPassedIsTold{5};
  void Release(Held& held);
  void WakeAt(Held& held, Tick when);

  runtime::Executor& executor_;
  Wants wants_;
  Resume resume_;
  // held_ owns them, by_queue_ links them. Ordered maps: the order of wake-ups must not depend on
  // hashes.
  std::map<Queue, IntrusiveList<Held>, std::less<>> by_queue_;
  std::map<Id, std::unique_ptr<Held>> held_;
  uint64_t next_id_ = 0;
  size_t released_ = 0;
  std::shared_ptr<bool> alive_ = std::make_shared<bool>(true);
};

}  // namespace rmq::broker
