// PopProcessor answers the requests that look for messages to pop: POP_MESSAGE, POP_LITE_MESSAGE,
// NOTIFICATION, PEEK_MESSAGE and POLLING_INFO. Only a master uses it. One executor.
// Rules: spec/wire/pop.md, lite.md.
#pragma once

#include <optional>
#include <string_view>

#include "broker/consume/selectors.h"
#include "broker/pop/lease_answers.h"
#include "broker/pop/lease_holders.h"
#include "broker/pop/lite_readers.h"
#include "broker/pop/pop_attempts.h"
#include "broker/pop/pop_hold.h"
#include "broker/pop/pop_picker.h"
#include "broker/stats/stats.h"

namespace rmq::broker {

class PopProcessor {
 public:
  // All outlive it.
  PopProcessor(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
               RetryProcessor& retries, CursorStarts& starts, Stats& stats);
  ~PopProcessor();

  Answer Pop(Request& request);
  Answer PopLite(Request& request);
  Answer Notify(Request& request);
  Answer Peek(Context& ctx, Request& request);
  Answer CountPolls(Request& request);

  // From MessageStore::OnArrival.
  void Arrived(const store::MessageArrival& arrival);
  // Messages of "topic@group" may have become due, or free of their message group.
  void Wake(std::string_view key);
  // Answers the requests that wait.
  void ReleaseAll() { hold_.ReleaseAll(); }

  LeaseAnswers& answers() { return answers_; }
  [[nodiscard]] const PopPicker& picker() const { return picker_; }
  LeaseHolders& holders() { return holders_; }
  [[nodiscard]] const LeaseHolders& holders() const { return holders_; }
  LiteReaders& lite_readers() { return lite_; }
  [[nodiscard]] size_t held_count() const { return hold_.count(); }

 private:
  using Header = wire::PopMessageRequestHeader;

  std::optional<wire::RemotingCommand> RefusalOf(const Request& request, const Header& pop);
  std::optional<wire::RemotingCommand> RefusalOf(const PopRequest& pop);
  Answer HoldPop(Request& request, Header header, std::optional<std::string> lite_client);
  Answer Hold(PopRequest pop);
  void Forgotten(const CursorScope& which);
  void SettleOrder(Header& pop);
  bool AwaitGroup(Context& ctx, Header& pop);
  Tick Attempt(Context& ctx, PopRequest& pop);
  void Deliver(PopRequest& pop, PopBatch& batch, int64_t rest_count);
  void GiveBack(const std::string& topic, const std::string& group,
                const std::vector<PopBatch::Item>& items);

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  Cursors& cursors_;
  TrafficStats& traffic_;
  Selectors selectors_;
  LeaseAnswers answers_;
  LeaseHolders holders_;
  PopAttempts attempts_;
  PopPicker picker_;
  PopHold hold_;
  LiteReaders lite_;
};

}  // namespace rmq::broker
