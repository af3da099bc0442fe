// QueueCopies keeps the newest messages of the queues that consumers read here. Each queue is read
// from the broker once, and only while a pull waits at its end. One executor. FILTERSRV-5,
// FILTERSRV-6.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "filtersrv/broker_link.h"
#include "filtersrv/queue_window.h"
#include "runtime/gate.h"

namespace rmq::filtersrv {

inline constexpr milliseconds kAdmissionTime{5000};

using QueueName = std::pair<std::string, int32_t>;  // topic and queue id

struct QueueCopy {
  QueueName name;
  QueueWindow window;
  wire::PullMessageResponseHeader last_answer;  // of the broker: where its queue begins and ends
  Tick used;
  bool fetching = false;
  std::optional<Error> dropped;  // why it is of no use any more
  runtime::Condition changed;
  // MEMBERS-13: when the broker has last said of a consumer group that its members differ.
  std::map<std::string, Tick, std::less<>> differed_at;

  // Whether a reader at `offset` is in the window, or so near that the window catches up with it.
  bool Serves(QueueOffset offset) const;
  [[nodiscard]] bool HasDifferedSince(std::string_view group, Tick since) const;
};
using QueueCopyPtr = std::shared_ptr<QueueCopy>;

class QueueCopies {
 public:
  // `gate` is closed before this dies. The windows hold `max_bytes` together.
  QueueCopies(BrokerLink& broker, runtime::Gate& gate, size_t max_bytes)
      : broker_(broker), gate_(gate), max_bytes_(max_bytes) {}

  QueueCopyPtr Find(const QueueName& name) const;  // null: there is none
  // The copy of a queue in which the broker has just sent a reader on with `answer`. Its window
  // begins anew there if that is far ahead of it.
  QueueCopyPtr Follow(const QueueName& name, const wire::PullMessageResponseHeader& answer,
                      Tick now);
  // Asks the broker for what follows the window, and waits for a change of `copy`. Fails with the
  // Context alone.
  Result<void> WaitForMore(Context& ctx, const QueueCopyPtr& copy);
  // Drops the copies that have not been used for half a minute.
  void DropUnused(Tick now);

 private:
  Result<void> Fetch(Context& ctx, QueueCopy& copy);
  void Empty(QueueCopy& copy, QueueOffset at);
  void Drop(QueueCopyPtr copy, Error why);
  void MakeRoom();

  BrokerLink& broker_;
  runtime::Gate& gate_;
  const size_t max_bytes_;
  size_t bytes_ = 0;
  std::map<QueueName, QueueCopyPtr> copies_;
};

}  // namespace rmq::filtersrv
