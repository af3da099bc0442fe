#include <algorithm>

#include "apps/mqadmin/line_sender.h"
#include "apps/mqadmin/messages.h"
#include "apps/mqadmin/times.h"
#include "wire/name_rules.h"

namespace rmq::mqadmin {
namespace {

constexpr int32_t kProbeBytes = 128;

// A message of -s bytes.
Result<client::Message> ProbeFor(const Session& s, const std::string& topic) {
  const auto size = static_cast<size_t>(s.args.Count("s", kProbeBytes));
  const size_t most = client::ProducerOptions().max_message_size;
  if (size == 0 || size > most) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("-s takes 1 to {} bytes, not {}", most, size));
  }
  return client::Message{.topic = topic, .body = Bytes::Copy(std::string(size, 'a'))};
}

double MsSince(Context& ctx, Tick began) {
  return std::chrono::duration<double, std::milli>(ctx.Now() - began).count();
}

Result<client::SendOptions> TargetOf(const Session& s) {
  client::SendOptions options;
  const std::string broker = s.args.Text("b");
  if (!broker.empty() && s.args.Has("messageGroup")) {
    return Fail(ErrorCode::kInvalidArgument,
                "--messageGroup chooses the queue, so it does not go with -b (--broker)");
  }
  if (s.args.Has("i")) {
    if (broker.empty()) return Fail(ErrorCode::kInvalidArgument, "-i needs -b (--broker)");
    options.queue = {s.args.Text("t"), broker, s.args.Count("i")};
  } else if (!broker.empty()) {
    options.selector = [broker](const std::vector<MessageQueue>& queues,
                                const client::Message& message) -> Result<size_t> {
      const auto queue = std::ranges::find(queues, broker, &MessageQueue::broker_name);
      if (queue != queues.end()) return static_cast<size_t>(queue - queues.begin());
      return Fail(ErrorCode::kNotFound, fmt::format("topic {} has no queue to write on a broker {}",
                                                    message.topic, broker));
    };
  }
  return options;
}

Result<wire::Properties> PropertiesOf(const Arguments& arguments) {
  wire::Properties properties;
  for (const std::string& pair : arguments.Texts("property")) {
    const size_t equals = pair.find('=');
    if (equals == std::string::npos) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("--property takes NAME=VALUE, not '{}'", pair));
    }
    const std::string_view name = Trimmed(std::string_view(pair).substr(0, equals));
    const std::string_view value = std::string_view(pair).substr(equals + 1);
    if (auto checked = wire::CheckUserProperty(name, value); !checked.has_value()) {
      return Fail(WithContext(std::move(checked).error(), "--property " + pair));
    }
    properties.Set(name, value);
  }
  return properties;
}

// The message that the flags describe. With --lines its body is empty.
Result<client::Message> MessageOf(const Arguments& arguments) {
  if (arguments.Has("p") && arguments.Has("lines")) {
    return Fail(ErrorCode::kInvalidArgument, "give -p (--body) or --lines, not both");
  }
  const std::optional<milliseconds> delay = ParsePeriod(arguments.Text("delay", "0"));
  if (!delay.has_value()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("--delay takes a number with the unit s, m, h or d, not '{}'",
                            arguments.Text("delay")));
  }
  RMQ_TRY(wire::Properties properties, PropertiesOf(arguments));
  return client::Message{.topic = arguments.Text("t"),
                         .body = Bytes::Copy(arguments.Text("p")),
                         .tags = std::string(Trimmed(arguments.Text("c"))),
                         .keys = SplitList(arguments.Text("k"), ' '),
                         .sharding_key = arguments.Text("messageGroup"),
                         .delay = *delay,
                         .properties = std::move(properties)};
}

Result<void> SendMessages(Context& ctx, Session& s) {
  RMQ_TRY(const client::Message message, MessageOf(s.args));
  RMQ_TRY(const client::SendOptions target, TargetOf(s));
  if (s.args.Bool("m")) s.options().trace_topic = wire::kTraceTopic;
  return WithProducer(ctx, s, {}, [&](client::Producer& producer) -> Result<void> {
    if (s.args.Has("lines")) return SendLines(ctx, s, producer, message, target);
    const Tick began = ctx.Now();
    RMQ_TRY(const client::SendResult sent, producer.Send(ctx, message, target));
    s.out.Print("{:<32}  {:<4}  {:<20}    {}\n", "#Broker Name", "#QID", "#Send Result", "#MsgId");
    s.out.Print("{:<32}  {:<4}  {:<20}    {}\n", sent.queue.broker_name, sent.queue.queue_id,
                SendStatusName(sent.status), sent.msg_id);
    NoteSent(s, sent, static_cast<int64_t>(MsSince(ctx, began)));
    return {};
  });
}

// Each broker has a topic of its own name.
Result<void> SendStatusOfBroker(Context& ctx, Session& s) {
  RMQ_TRY(const client::Message probe, ProbeFor(s, s.args.Text("b")));
  RMQ_TRY(s.OfTopic(ctx, probe.topic));
  return WithProducer(ctx, s, {.retries = 0}, [&](client::Producer& producer) -> Result<void> {
    for (int32_t left = s.args.Count("c", 50); left > 0; --left) {
      const Tick began = ctx.Now();
      RMQ_TRY(const client::SendResult sent, producer.Send(ctx, probe));
      const auto took = static_cast<int64_t>(MsSince(ctx, began));
      s.out.Print("rt={}ms, SendResult={}\n", took, JavaSendResult(sent));
      NoteSent(s, sent, took);
    }
    return {};
  });
}

// The first send also connects, and counts only if it is the only one.
class MeanTime {
 public:
  void Add(double ms) { sum_ = ++count_ == 2 ? ms : sum_ + ms; }
  double ms() const { return sum_ / static_cast<double>(std::max<int64_t>(count_ - 1, 1)); }
  int64_t count() const { return count_; }

 private:
  double sum_ = 0;
  int64_t count_ = 0;
};

Result<void> CheckSendTime(Context& ctx, Session& s) {
  RMQ_TRY(const client::Message probe, ProbeFor(s, s.args.Text("t")));
  return WithProducer(ctx, s, {.retries = 0}, [&](client::Producer& producer) -> Result<void> {
    RMQ_TRY(const auto queues, producer.FetchQueues(ctx, probe.topic));
    const auto line = [&](const auto&... cells) {
      s.out.Print("{:<32}  {:<4}  {:<20}    {}\n", cells...);
    };
    line("#Broker Name", "#QID", "#Send Result", "#RT");
    MeanTime mean;
    std::set<std::string> failed;
    for (int32_t i = 0; i < s.args.Count("a", 100) && !queues.empty(); ++i) {
      const MessageQueue& queue = queues[static_cast<size_t>(i) % queues.size()];
      if (failed.contains(queue.broker_name)) continue;
      const Tick began = ctx.Now();
      const auto sent = producer.Send(ctx, probe, {.queue = queue});
      const double took = MsSince(ctx, began);
      line(queue.broker_name, queue.queue_id, sent.has_value(), static_cast<int64_t>(took));
      if (sent.has_value()) {
        mean.Add(took);
        NoteSent(s, *sent, static_cast<int64_t>(took));
      } else {
        failed.insert(queue.broker_name);
        s.out.Report(WithContext(sent.error(), queue.broker_name));
      }
    }
    s.out.Print("Avg RT: {:.2f}\n", mean.ms());
    return {};
  });
}

// The sends to a broker end with its first failure; the rest count as failed.
Result<void> TimeBrokers(Context& ctx, Session& s, client::Producer& producer,
                         client::Message probe) {
  RMQ_TRY(const Brokers masters, s.OfCluster(ctx, s.args.Text("c"), Roles::kMasters));
  const int32_t amount = s.args.Count("a", 100);
  for (const BrokerNode& master : masters) {
    probe.topic = master.name;
    MeanTime mean;
    while (mean.count() < amount) {
      const Tick began = ctx.Now();
      if (const auto sent = producer.Send(ctx, probe); !sent.has_value()) {
        s.Failed(master, sent.error());
        break;
      }
      mean.Add(MsSince(ctx, began));
    }
    if (s.args.Bool("p")) {
      s.out.Print("{}|{}|{}|{}|{:.0f}\n", SecondText(s.clock(), s.clock().WallNow().ms),
                  s.args.Text("m", "noname"), master.cluster, master.name, mean.ms());
    } else {
      s.out.Print("{:<24}  {:<24}  {:<8.2f}  {:<16}  {:<16}\n", master.cluster, master.name,
                  mean.ms(), mean.count(), amount - mean.count());
    }
    s.out.Row({{"cluster", master.cluster},
               {"brokerName", master.name},
               {"rtMs", mean.ms()},
               {"successCount", mean.count()},
               {"failCount", amount - mean.count()}});
  }
  return {};
}

Result<void> ClusterSendTime(Context& ctx, Session& s) {
  RMQ_TRY(const client::Message probe, ProbeFor(s, ""));
  RMQ_TRY(s.OfCluster(ctx, s.args.Text("c"), Roles::kAll));
  if (!s.args.Bool("p")) {
    s.out.Print("{:<24}  {:<24}  {:<4}  {:<8}  {:<8}\n", "#Cluster Name", "#Broker Name", "#RT",
                "#successCount", "#failCount");
  }
  return WithProducer(ctx, s, {.retries = 0}, [&](client::Producer& producer) {
    return s.Repeat(ctx, seconds(s.args.Count("i", 10)),
                    [&] { return TimeBrokers(ctx, s, producer, probe); });
  });
}

}  // namespace

Subject SendingSubject() {
  constexpr Option kAmount = {"a", "amount", kCount, "the number of messages (default: 100)"};
  constexpr Option kSize = {"s", "size", kCount,
                            "the size of each message in bytes (default: 128)"};
  return {"Sending messages",
          {{"sendMessage",
            "Send a message, or one for each line of stdin",
            SendMessages,
            {kTopicFlag,
             {"p", "body", kAnyText, "the body of the message", kEither},
             {"", "lines", kNothing, "send each line of stdin that is not empty", kEither},
             {"k", "key", kAnyText, "the keys of the message, separated by spaces"},
             {"c", "tags", kAnyText, "the tag of the message"},
             {"", "property", kAnyText, "a property, as NAME=VALUE; may be repeated"},
             {"", "messageGroup", kName, "the message group, whose messages keep their order"},
             {"", "delay", kAnyText, "deliver after this time, such as 30s, 5m, 2h or 1d"},
             {"b", "broker", kName, "send to the broker with this name"},
             {"i", "qid", kCount, "send to this queue; needs -b"},
             {"m", "msgTraceEnable", kBool, "write a message trace (default: false)"}}},
           {"sendMsgStatus",
            "Measure the latency of sends to a broker",
            SendStatusOfBroker,
            {{"b", "brokerName", kName, "the name of the broker", kRequired},
             {"c", "count", kCount, "the number of messages (default: 50)"},
             {"s", "messageSize", kCount, "the size of each message in bytes (default: 128)"}}},
           {"checkMsgSendRT",
            "Measure the latency of sends to each queue of a topic",
            CheckSendTime,
            {kTopicFlag, kAmount, kSize}},
           {"clusterRT",
            "Measure the latency of sends to each broker, repeatedly",
            ClusterSendTime,
            {kOnlyClusterFlag,
             kAmount,
             kSize,
             {"i", "interval", kCount, "repeat every N seconds (default: 10)"},
             kRoundsFlag,
             {"p", "printLog", kBool, "print log lines instead of a table (default: false)"},
             {"m", "machineRoom", kName,
              "the data center name to put into the log lines (default: noname)"}}}}};
}

}  // namespace rmq::mqadmin
