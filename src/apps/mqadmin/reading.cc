#include <fmt/ranges.h>

#include <algorithm>

#include "apps/mqadmin/follow.h"
#include "apps/mqadmin/messages.h"
#include "apps/mqadmin/queue_ranges.h"
#include "filter/tag_expression.h"
#include "wire/message.h"
#include "wire/message_sys_flag.h"

namespace rmq::mqadmin {
namespace {

using client::MessageExt;

constexpr int64_t kConsumedByDefault = 128;
constexpr int32_t kBodiesAtATime = 1024;

wire::StoredMessage RecordOf(const client::QueueSlice& slice, const MessageExt& message) {
  for (Slice rest = slice.records.view(); !rest.empty();) {
    const auto stored = wire::DecodeStoredMessage(rest);
    if (!stored.has_value()) break;
    if (stored->physical_offset == message.commit_log_offset) return *stored;
    rest = rest.subspan(stored->total_size);
  }
  return {};
}

std::string JavaMessage(const MessageExt& message, const wire::StoredMessage& record) {
  std::string bytes;
  for (const char c : message.body.text()) {
    fmt::format_to(std::back_inserter(bytes), "{}{}", bytes.empty() ? "" : ", ",
                   int{static_cast<int8_t>(c)});
  }
  const bool in_transaction = message.properties.Find(wire::kPropertyTransactionPrepared) == "true";
  return fmt::format(
      "MessageExt [brokerName={}, queueId={}, storeSize={}, queueOffset={}, sysFlag={}, "
      "bornTimestamp={}, bornHost=/{}, storeTimestamp={}, storeHost=/{}, msgId={}, "
      "commitLogOffset={}, bodyCRC={}, reconsumeTimes={}, preparedTransactionOffset={}, "
      "toString()=Message{{topic='{}', flag={}, properties={}, body=[{}], transactionId='{}'}}]",
      message.queue.broker_name, message.queue.queue_id, message.store_size,
      message.queue_offset.value, message.sys_flag, message.born_time.ms,
      message.born_host.ToString(), message.store_time.ms, message.store_host.ToString(),
      message.offset_msg_id, message.commit_log_offset.value, record.body_crc,
      message.reconsume_times, record.prepared_transaction_offset.value, message.topic,
      message.flag, JavaProperties(message), bytes, in_transaction ? message.msg_id : "null");
}

// REQUIRES: FromCharset knows `charset`.
void PrintSlice(Session& s, const client::QueueSlice& slice, const std::string& charset,
                bool with_body) {
  for (const client::MessagePtr& message : slice.messages) {
    const std::string body =
        with_body ? FromCharset(message->body.text(), charset).value_or("") : "";
    if (s.out.json()) {
      s.out.Row(MessageJson(*message, body));
    } else {
      s.out.Print("MSGID: {} {} BODY: {}\n", message->msg_id,
                  JavaMessage(*message, RecordOf(slice, *message)),
                  with_body ? body : "NOT PRINT BODY");
    }
  }
}

Result<void> CheckCharsetAndTags(const Session& s) {
  RMQ_TRY(FromCharset("", s.args.Text("c", "UTF-8")));
  RMQ_TRY(filter::TagExpression::Parse(s.args.Text("s", "*")));
  return {};
}

Result<void> PrintMessages(Context& ctx, Session& s) {
  RMQ_TRY(CheckCharsetAndTags(s));
  RMQ_TRY(const auto ranges, ChooseRanges(ctx, s, s.args.Text("t"), {.since = "b"}));
  for (const QueueRange& range : ranges) {
    s.out.Print("minOffset={}, maxOffset={}, {}\n", range.begin.value, range.end.value,
                JavaQueue(range.queue));
    ReadRange(ctx, s, range, s.args.Text("s", "*"), [&](const client::QueueSlice& slice) {
      PrintSlice(s, slice, s.args.Text("c", "UTF-8"), s.args.Bool("d", true));
    });
    s.out.Print("{:-<56}\n", "");
  }
  return {};
}

Result<void> PrintQueue(Context& ctx, Session& s) {
  RMQ_TRY(CheckCharsetAndTags(s));
  RMQ_TRY(const auto ranges, ChooseRanges(ctx, s, s.args.Text("t"), {"a", "i", "b"}));
  const bool counts = s.args.Bool("f");
  const bool prints = s.args.Bool("p");
  if (!counts && !prints) s.out.Note("nothing is shown without -p true or -f true");
  std::map<std::string, int64_t> by_tag;
  for (const QueueRange& range : ranges) {
    ReadRange(ctx, s, range, s.args.Text("s", "*"), [&](const client::QueueSlice& slice) {
      if (prints) PrintSlice(s, slice, s.args.Text("c", "UTF-8"), s.args.Bool("d"));
      for (const client::MessagePtr& message : slice.messages) {
        if (counts && !message->tags().empty()) ++by_tag[std::string(message->tags())];
      }
    });
  }
  std::vector<std::pair<std::string, int64_t>> most_first(by_tag.begin(), by_tag.end());
  std::ranges::stable_sort(most_first, std::greater(), [](const auto& tag) { return tag.second; });
  for (const auto& [tag, count] : most_first) {
    s.out.Print("Tag: {:<30} Count: {}\n", tag, count);
    s.out.Row({{"tag", tag}, {"count", count}});
  }
  return {};
}

void PrintBodyOf(Session& s, const MessageExt& message) {
  if ((message.sys_flag & wire::kCompressedFlag) == 0) return s.out.PrintBody(message.body.text());
  s.out.Report(Error(ErrorCode::kCorruption,
                     fmt::format("the body of message {} can't be decompressed", message.msg_id)));
}

// MQADMIN-33: each message takes one line.
void PrintFollowed(Session& s, const MessageExt& message) {
  if (s.args.Has("bodyOnly")) return PrintBodyOf(s, message);
  if (s.out.json()) return s.out.Whole(MessageJson(message, message.body.text()));
  s.out.Print("MSGID: {} QUEUE: {}/{} OFFSET: {} PROPERTIES: {} BODY: {}\n", message.msg_id,
              message.queue.broker_name, message.queue.queue_id, message.queue_offset.value,
              JavaProperties(message), message.body.text());
}

Result<void> FollowMessages(Context& ctx, Session& s) {
  FollowOptions options{.topic = s.args.Text("t"),
                        .broker_name = s.args.Text("b"),
                        .first_offset = {s.args.Number("o")},
                        .count = s.args.Number("c", INT64_MAX)};
  if (s.args.Has("i")) options.queue_id = s.args.Count("i");
  if (s.args.Number("s", -1) >= 0) options.since = WallTime{s.args.Number("s")};
  return FollowTopic(ctx, s, options,
                     [&](const MessageExt& message) { PrintFollowed(s, message); });
}

void PrintBodies(Context& ctx, Session& s, const QueueRange& range) {
  const auto print = [&](const client::QueueSlice& slice) {
    for (const client::MessagePtr& message : slice.messages) PrintBodyOf(s, *message);
  };
  ReadRange(ctx, s, range, "*", print, kBodiesAtATime);
}

// Apache's lines. `is_cut` says that the queue has more messages than -c allows.
void PrintConsumed(Context& ctx, Session& s, const QueueRange& range, bool is_cut) {
  if (is_cut) {
    s.out.Print("The older {} message of the {} queue will be provided\n", range.end - range.begin,
                range.queue.queue_id);
  }
  ReadRange(ctx, s, range, "*", [&](const client::QueueSlice& slice) {
    s.out.Print("Consume ok\n");
    PrintSlice(s, slice, "UTF-8", /*with_body=*/true);
  });
  if (is_cut || s.IsSilent(range.broker)) return;
  s.out.Print("{} print msg finished. status=NO_NEW_MSG, offset={}\n", JavaQueue(range.queue),
              range.end.value);
}

Result<void> CheckConsumeFlags(const Arguments& arguments) {
  const auto refuse = [](const char* why) { return Fail(ErrorCode::kInvalidArgument, why); };
  if (arguments.Has("i") && !arguments.Has("b")) return refuse("-i needs -b (--brokerName)");
  if (arguments.Has("o") && !arguments.Has("i")) return refuse("-o needs -i (--queueId)");
  if (arguments.Has("bodyOnly") && arguments.Has("json"))
    return refuse("give --bodyOnly or --json, not both");
  if (arguments.Has("follow") && arguments.Has("e"))
    return refuse("give --follow or -e (--endTimestamp), not both");
  return {};
}

Result<void> ConsumeMessages(Context& ctx, Session& s) {
  RMQ_TRY(CheckConsumeFlags(s.args));
  if (s.args.Has("follow")) return FollowMessages(ctx, s);
  const bool body_only = s.args.Has("bodyOnly");
  int64_t left = s.args.Number("c", body_only ? INT64_MAX : kConsumedByDefault);
  RMQ_TRY(auto ranges, ChooseRanges(ctx, s, s.args.Text("t"), {"b", "i", "s"}));
  for (QueueRange& range : ranges) {
    if (left == 0) break;
    range.begin = std::max(range.begin, QueueOffset{s.args.Number("o")});
    const bool is_cut = range.end - range.begin > left;
    if (is_cut) range.end = range.begin + left;
    left -= std::max<int64_t>(range.end - range.begin, 0);
    if (body_only) {
      PrintBodies(ctx, s, range);
    } else {
      PrintConsumed(ctx, s, range, is_cut);
    }
  }
  return {};
}

}  // namespace

Subject ReadingSubject() {
  constexpr Option kCharset = {"c", "charsetName", kName,
                               "the charset of the bodies (default: UTF-8)"};
  constexpr Option kTags = {"s", "subExpression", kName,
                            "only messages with these tags, such as TagA || TagB"};
  constexpr Option kBegin = {"b", "beginTimestamp", kTime,
                             "only messages stored at or after this time"};
  constexpr Option kEnd = {"e", "endTimestamp", kTime, "only messages stored before this time"};
  return {"Reading messages, without changing any consumer group's offsets",
          {{"printMsg",
            "Print the messages of a topic",
            PrintMessages,
            {kTopicFlag,
             kBegin,
             kEnd,
             kTags,
             kCharset,
             {"d", "printBody", kBool, "print the bodies (default: true)"},
             {"l", "lmqParentTopic", kName, "the parent topic, if -t is a light queue"}}},
           {"printMsgByQueue",
            "Print the messages of a queue, or count their tags",
            PrintQueue,
            {kTopicFlag,
             {"a", "brokerName", kName, "the name of the broker", kRequired},
             {"i", "queueId", kCount, "the queue", kRequired},
             kBegin,
             kEnd,
             kTags,
             kCharset,
             {"p", "printMsg", kBool, "print the messages (default: false)"},
             {"d", "printBody", kBool, "print the bodies (default: false)"},
             {"f", "calculate", kBool, "count the messages by tag (default: false)"}}},
           {"consumeMessage",
            "Print the messages of a topic or a queue, or follow it",
            ConsumeMessages,
            {kTopicFlag,
             {"c", "MessageNumber", kNumber,
              "the number of messages (default: 128, or all with --bodyOnly or --follow)"},
             {"", "follow", kNothing, "wait for new messages; with -s now, print only those"},
             {"", "bodyOnly", kNothing, "print only the bodies, each followed by a line break"},
             {"b", "brokerName", kName, "read only from the broker with this name"},
             {"i", "queueId", kCount, "read only this queue; needs -b"},
             {"o", "offset", kNumber, "start at this offset; needs -i"},
             {"s", "beginTimestamp", kTime, "only messages stored at or after this time"},
             kEnd,
             {"g", "consumerGroup", kName, "accepted for compatibility, without effect"}}}}};
}

}  // namespace rmq::mqadmin
