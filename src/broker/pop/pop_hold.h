// PopHold lines up the pops and notifications of each group and topic, and keeps those that find
// nothing (long polling, POP-5). One fiber serves a line while there is work; a request that waits
// has a timer and no fiber.
//
// Waiting requests that ask for the same queues with the same filter form a lane. A wake-up tries
// the first of each lane, and the next one only if that has found something. One executor.
#pragma once

#include <cstdint>
#include <functional>
#include <list>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

#include "broker/common/answers.h"
#include "filter/message_selector.h"
#include "remoting/memory_share.h"
#include "runtime/executor.h"
#include "runtime/gate.h"
#include "wire/pop_headers.h"

namespace rmq::broker {

// One pop or notification, from its arrival until it has found something.
struct PopRequest {
  Request request;
  wire::PopMessageRequestHeader header;
  filter::MessageSelector selector;
  std::optional<std::string> lite_client;  // Set: it is for the lite topics of this client.
  std::string line;                        // It waits under this name; empty: under its topic.
  std::optional<remoting::MemoryShare::Charge> charge;  // Empty: there is no memory for a wait.
};

class PopHold {
 public:
  // Answers the request, moves it away, or leaves it as it is. Returns when the line is to be tried
  // again without a wake-up.
  using Attempt = std::function<Tick(Context&, PopRequest&)>;
  // Answers a request that has found nothing.
  using AnswerEmpty = std::function<void(PopRequest&)>;

  // `gate` is closed before the hold dies.
  PopHold(runtime::Executor& executor, runtime::Gate& gate, Attempt attempt, AnswerEmpty empty)
      : executor_(executor), gate_(gate), attempt_(std::move(attempt)), empty_(std::move(empty)) {}

  // Tries it soon, and again until `deadline`. REQUIRES: the gate is open.
  void Add(PopRequest pop, Tick deadline);
  void WakeTopic(std::string_view topic);
  void Wake(std::string_view topic, std::string_view group);
  void WakeGroup(std::string_view group);
  void WakeAll();
  // Answers all requests that are not being tried.
  void ReleaseAll();

  [[nodiscard]] size_t count() const { return count_; }
  [[nodiscard]] size_t CountOf(std::string_view topic, std::string_view group,
                               int32_t queue_id) const;

 private:
  struct Held {
    Held(PopRequest request, Tick until, runtime::Executor& executor)
        : pop(std::move(request)), deadline(until), timer(executor) {}
    PopRequest pop;
    Tick deadline;
    runtime::Timer timer;
  };
  using Lane = std::list<Held>;
  // Is a notification, queue id, order, hash of the filter.
  using LaneKey = std::tuple<bool, int32_t, bool, uint64_t>;
  struct Line {
    Line(std::string_view of_topic, std::string_view of_group, runtime::Executor& executor)
        : topic(of_topic), group(of_group), retry(executor) {}
    const std::string topic;
    const std::string group;
    Lane untried;
    std::map<LaneKey, Lane> lanes;  // Only the line's fiber removes one.
    size_t count = 0;
    bool is_woken = false;
    bool has_fiber = false;
    Tick retry_at = kNever;
    runtime::Timer retry;
  };
  using Lines = std::map<std::string, Line, std::less<>>;  // by group

  void Wake(Line& line);
  void StartFiber(Line& line);
  void Serve(Context& ctx, Line& line);
  bool TryFirst(Context& ctx, Line& line, Lane& from);
  void ExpireAt(Tick when, Line& line, Lane& lane, Lane::iterator held);
  void Remove(Line& line, Lane& lane, Lane::iterator held);
  void RemoveIfIdle(Line& line);

  runtime::Executor& executor_;
  runtime::Gate& gate_;
  Attempt attempt_;
  AnswerEmpty empty_;
  std::map<std::string, Lines, std::less<>> topics_;
  size_t count_ = 0;
};

}  // namespace rmq::broker
