// Messages as the API names, shows and filters them.
#pragma once

#include <optional>
#include <string>

#include "client/admin/admin.h"
#include "client/admin/message_origin.h"
#include "console/call.h"
#include "console/masks.h"
#include "filter/sql_expression.h"
#include "filter/tag_expression.h"

namespace rmq::console {

using client::DestinationOf;
using client::OriginOf;

inline constexpr size_t kBodyInLists = 1 << 10;
inline constexpr size_t kBodyAlone = 1 << 20;

// "broker-a/Orders/0/17", each part percent-encoded.
std::string PlaceOf(const MessageQueue& queue, QueueOffset offset);
inline std::string PlaceOf(const client::MessageExt& message) {
  return PlaceOf(message.queue, message.queue_offset);
}
Json MessageJson(const client::MessageExt& message, size_t most_body_bytes);
// The properties that the sender has set, apart from tag, keys, message group and delay.
wire::Properties OwnPropertiesOf(const client::MessageExt& message);
// Whether it is a half message, or the copy of one that was given up.
bool IsUncommitted(const client::MessageExt& copy);
// A recall is a message in the timer topic with the id of the one that it takes back.
bool IsRecallMark(const client::MessageExt& copy);
// The topics in which brokers hold messages back: of delays, timers and transactions.
std::vector<const TopicState*> WaitingTopics(const State& state);

// The message at a place, given as its four decoded parts, masked. Problems: 400, that is no place;
// 404, no such broker, topic or message; 502, the broker refuses; 504, it does not answer.
Checked<client::MessagePtr> FetchMessage(Call& call, const std::vector<std::string>& place);
// The same for a message that is passed on and never shown.
Checked<client::MessagePtr> FetchUnmasked(Call& call, const std::vector<std::string>& place);

inline constexpr int32_t kMostFoundAtBroker = 64;

// The messages with a key in each of `topics`, masked and oldest first: of each topic and broker
// the newest kMostFoundAtBroker. Never fails: a broker that refuses or does not answer is added to
// `missing`.
std::vector<client::MessagePtr> FindByKey(Call& call, const std::vector<const TopicState*>& topics,
                                          const std::string& key, bool uniq_key, Missing& missing);

// By tags or by a condition. The Console applies it, so brokers need no enablePropertyFilter.
class Filter {
 public:
  // Takes everything.
  Filter() = default;
  // kInvalidArgument names the place in the expression.
  static Result<Filter> Parse(std::string_view type, std::string_view expression);
  // Of the parameters `tag` and `sql`. Fails as Parse does, and if both are given.
  static Result<Filter> From(Input& input);
  // From, and the parameter `body`: a text that the body has, with ASCII letters in any case.
  static Result<Filter> WithBodyFrom(Input& input);

  bool Matches(const client::MessageExt& message) const;
  const std::string& expression() const { return expression_; }
  const filter::TagExpression& tags() const { return tags_; }
  const std::optional<filter::SqlExpression>& condition() const { return condition_; }

 private:
  std::string expression_ = "*";
  filter::TagExpression tags_;
  std::optional<filter::SqlExpression> condition_;
  std::string body_part_;  // in lower case
};

}  // namespace rmq::console
