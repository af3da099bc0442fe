#include "broker/consume/pull_backlog.h"

namespace rmq::broker {
namespace {

constexpr milliseconds kBacklogInterval{10};
// Apache's pull consumer waits 10 s for an answer.
constexpr seconds kLongestWaitInBacklog{8};
// In a backlog of this size, a connection with so many pulls is not read any more.
constexpr size_t kLargeBacklog = 4096;
constexpr size_t kPullsOfOneConnection = 8;

}  // namespace

// Connections outlive a role session, and must not stay throttled.
PullBacklog::~PullBacklog() {
  while (!waiting_.empty()) TakeFirst(waiting_.begin());
}

void PullBacklog::Add(PullRequest pull) {
  remoting::Connection& connection = *pull.request.connection();
  std::list<Waiting>& own = waiting_[connection.id()];
  own.push_back({.pull = std::move(pull), .deadline = executor_.Now() + kLongestWaitInBacklog});
  if (++count_ >= kLargeBacklog && own.size() >= kPullsOfOneConnection)
    connection.SetThrottled(true);
  if (!next_round_.armed())
    next_round_.Arm(executor_.Now() + kBacklogInterval, [this] { ServeInTurns(); });
}

void PullBacklog::Wake() {
  if (!waiting_.empty()) next_round_.Arm(executor_.Now(), [this] { ServeInTurns(); });
}

void PullBacklog::GiveUpAll() {
  while (!waiting_.empty()) owner_.give_up(TakeFirst(waiting_.begin()));
}

// Ends when each connection has been passed over in a row.
void PullBacklog::ServeInTurns() {
  uint64_t id = last_served_;
  for (size_t passed = 0; passed < waiting_.size();) {
    auto next = waiting_.upper_bound(id);
    if (next == waiting_.end()) next = waiting_.begin();
    id = next->first;
    const Waiting& first = next->second.front();
    if (first.pull.request.connection()->closed() || executor_.Now() >= first.deadline) {
      owner_.give_up(TakeFirst(next));
    } else if (owner_.can_serve(first.pull)) {
      last_served_ = id;
      owner_.serve(TakeFirst(next));
    } else {
      ++passed;
      continue;
    }
    passed = 0;
  }
  if (!waiting_.empty())
    next_round_.Arm(executor_.Now() + kBacklogInterval, [this] { ServeInTurns(); });
}

PullRequest PullBacklog::TakeFirst(ByConnection::iterator connection) {
  std::list<Waiting>& own = connection->second;
  PullRequest pull = std::move(own.front().pull);
  own.pop_front();
  --count_;
  if (own.size() < kPullsOfOneConnection) pull.request.connection()->SetThrottled(false);
  if (own.empty()) waiting_.erase(connection);
  return pull;
}

}  // namespace rmq::broker
