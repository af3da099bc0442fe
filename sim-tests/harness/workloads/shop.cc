#include "harness/workloads/shop.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "harness/checkers/queue_reader.h"
#include "harness/cluster/loot.h"
#include "harness/cluster/proxies.h"
#include "harness/occasions.h"
#include "harness/retry.h"
#include "sim/machine.h"
#include "wire/message_id.h"
#include "wire/name_rules.h"

namespace rmq::simtest {
namespace {

using client::TransactionState;
using Fate = OrderBook::Fate;

constexpr milliseconds kMeanTimeToSale{150};
constexpr seconds kMeanShopLife{12};
constexpr int kSlowWork = 5;
constexpr seconds kLongestAbsence{20};
constexpr seconds kDeathIsNoticed{2};
constexpr seconds kTimeBetweenLooks{10};
constexpr seconds kCalmSales{2};
constexpr seconds kImmunity{12};             // longer than a broker mostly stays away
constexpr milliseconds kSaleIsPrompt{1500};  // Timers have a precision of 1 s.
// A clock that was set back may hold a timer for longer than a run lasts.
constexpr hours kClockStep{1};
// Within the default roll window, beyond it, beyond the wheel, and beyond 31 and 32 bits.
constexpr auto kFarWaits =
    std::to_array<milliseconds>({hours(5), hours(3 * 24), hours(15 * 24),
                                 milliseconds(int64_t{1} << 31), milliseconds(int64_t{1} << 32)});
constexpr int64_t kSalesPerFarTimer = 16;
// Each of these times from now lies between two of those waits, or behind the last.
constexpr auto kFarStops = std::to_array<hours>({hours(60), hours(20 * 24), kBeyondFarTimers});
constexpr seconds kDueTimersCome{3};

MessageQueue FirstQueue(std::string_view topic, int broker) {
  return {.topic = std::string(topic), .broker_name = Cluster::BrokerName(broker), .queue_id = 0};
}

}  // namespace

// Over remoting a message is bound to its queue, and sent again only if it surely was not stored.
struct Shop::Sale {
  int broker = 0;
  bool through_proxy = false;
  bool timed = false;
  bool undone = false;   // recalled, or rolled back
  bool variant = false;  // a moment instead of a delay; an outcome that is unknown at first
  bool is_far = false;
  milliseconds wait{0};  // of the timer, or until the outcome is known
  milliseconds work{0};  // until the recall, or of the local transaction
  MessageId id;
  client::Message message;

  MessageQueue queue() const { return FirstQueue(kShopTopic, broker); }
};

Shop::Shop(Cluster& cluster, Oracle& oracle)
    : cluster_(cluster),
      sim_(cluster.sim()),
      oracle_(oracle),
      book_(oracle),
      program_(sim_, "shop") {}

void Shop::Run(Context& ctx, milliseconds longest_wait) {
  longest_wait_ = longest_wait;
  sim::Draws& draws = sim_.draws();
  for (Restart();
       ctx.SleepFor(DrawPause(draws, "shop: life", sim::kNoObject, kMeanShopLife)).has_value();
       Restart()) {
    if (!draws.Chance("shop: stays away", sim::kNoObject, 1, 4)) continue;
    program_.Kill();
    const Tick left = sim_.Now();
    (void)ctx.SleepFor(kLongestAbsence);
    // A proxy that is cut off can't tell the broker that its producer has left.
    if (proxies_ == nullptr) absences_.push_back({left, sim_.Now()});
  }
}

void Shop::Restart() {
  if (longest_wait_ == milliseconds(0)) return;
  program_.Kill();
  program_.Start([this](Context& own, runtime::Runtime& runtime) { Work(own, runtime); });
}

void Shop::UseProxies(const Fleet& proxies, int broker) {
  proxies_ = &proxies;
  only_broker_ = broker;
}

void Shop::LeaveProxies() {
  if (std::exchange(proxies_, nullptr) != nullptr) Restart();
}

void Shop::SellInCalm(Context& ctx) {
  longest_wait_ = std::min<milliseconds>(longest_wait_, kCalmSales);
  calm_ = sells_ = true;
  Restart();
  (void)ctx.SleepFor(kCalmSales);
  StopSelling();
  (void)ctx.SleepFor(kCalmSales + kSaleIsPrompt);
}

WallTime Shop::TimeAt(int broker, milliseconds from_now) {
  return {cluster_.broker_machine(cluster_.MasterOf(broker)).clock().Read(sim_.Now()).ms +
          from_now.count()};
}

std::unique_ptr<SaleChannel> Shop::MakeChannel(runtime::Runtime& runtime,
                                               client::ClientInstance& seller) {
  const auto check_by = [this](ClientProtocol protocol) {
    return [this, protocol](Context&, const client::MessageExt& half) {
      const MessageId id = CheckSameMessage(half, "in a transaction check", oracle_, protocol);
      OrderBook::Order& order = book_.at(id);
      order.first_check = std::min(order.first_check, sim_.Now());
      return StateOf(id);
    };
  };
  if constexpr (kBuildHasProxies) {
    if (proxies_ != nullptr && sim_.draws().Draw("shop: uses gRPC", sim::kNoObject, 4) > 0) {
      return MakeGrpcSaleChannel(runtime, *proxies_, cluster_.CredentialsOf(kShopGroup),
                                 check_by(ClientProtocol::kGrpc));
    }
  }
  return MakeRemotingSaleChannel(seller, check_by(ClientProtocol::kRemoting));
}

void Shop::Work(Context& ctx, runtime::Runtime& runtime) {
  const auto client = MakeAdminClient(cluster_, runtime);
  const GroupClient seller(cluster_, runtime, *client, kShopGroup);
  const std::unique_ptr<SaleChannel> channel = MakeChannel(runtime, *seller);
  const auto draw = [this](runtime::Site site, int64_t below) {
    return static_cast<int>(sim_.draws().Draw(site, sim::kNoObject, below));
  };
  runtime::TaskGroup sales(ctx);
  while (ctx.SleepFor(DrawPause(sim_.draws(), "sale: pause", sim::kNoObject, kMeanTimeToSale))
             .has_value() &&
         sells_) {
    Sale sale{.broker = only_broker_.value_or(draw("sale: where", cluster_.broker_count())),
              .through_proxy = channel->is_grpc(),
              .timed = draw("sale: timed", 2) == 1,
              .undone = draw("sale: undone", 3) == 1,
              .variant = draw("sale: variant", 3) == 1,
              .wait = milliseconds(1 + draw("sale: wait", longest_wait_.count())),
              .work = milliseconds(draw("sale: work", 2000))};
    // Its broker may give the transaction up before the outcome comes.
    if (draw("sale: slow", 8) == 1 && !sale.timed && !calm_) sale.work *= kSlowWork;
    // 0 makes no far timer (REPLAY-2).
    const int far = draw("sale: far", kSalesPerFarTimer * std::ssize(kFarWaits)) - 1;
    sale.is_far =
        has_far_timers_ && sale.timed && !calm_ && far >= 0 && far < std::ssize(kFarWaits);
    if (sale.is_far) sale.wait += kFarWaits[static_cast<size_t>(far)];
    if (!DrawHappens(sim_.draws(), "sale: happens")) continue;
    if (!brokers_with_topic_.contains(sale.broker)) {
      if (!SetTopicVersion(ctx, *client, cluster_.broker_at(sale.broker), kShopTopic, 1)
               .has_value())
        continue;
      brokers_with_topic_.insert(sale.broker);
    }
    sale.id = fmt::format("{}#{}", sale.timed ? "timer" : "order", sales_++);
    sale.message = oracle_.messages().Make(
        sale.id, kShopTopic,
        {.may_be_large = !sale.is_far,  // A far timer is copied each time that it rolls.
         .sent_by = sale.through_proxy ? ClientProtocol::kGrpc : ClientProtocol::kRemoting});
    sales.Spawn("sale", [&, sale](Context& own) mutable {
      RMQ_LOG(runtime.log(), kInfo, "swarm", "sends {} to {}{}{}", sale.id,
              Cluster::BrokerName(sale.broker), sale.through_proxy ? " by gRPC" : "",
              sale.undone ? ", and takes it back" : "");
      sale.timed ? SendTimed(own, *channel, sale) : SendInTransaction(own, *channel, sale);
    });
  }
  sales.Wait();
  (void)ctx.SleepUntil(kNever);
  channel->Close(ctx);
  seller.Close(ctx);
  client->Close(ctx);
}

OrderBook::Order& Shop::AddOrder(const Sale& sale, OrderBook::Order order) {
  order.broker = Cluster::BrokerName(sale.broker);
  order.topic = kShopTopic;
  order.through_proxy = sale.through_proxy;
  order.sent = sim_.Now();
  order.sent_by_clock = TimeAt(sale.broker, {});
  return book_.Add(sale.id, std::move(order));
}

void Shop::Acknowledged(const Sale& sale, Tick began, const client::SendResult& sent) {
  const int64_t offset =
      wire::OffsetMessageId::Parse(sent.offset_msg_id).value().physical_offset.value;
  cluster_.witness().Acknowledged({.broker = sale.broker, .offset = offset, .id = sale.id}, began);
}

void Shop::SendTimed(Context& ctx, SaleChannel& channel, Sale& sale) {
  if (sale.is_far) brokers_with_far_timer_.insert(sale.broker);
  OrderBook::Order& order = AddOrder(sale, {.timed = true,
                                            .is_far = sale.is_far,
                                            .not_before = TimeAt(sale.broker, sale.wait),
                                            .hidden_until = sim_.Now() + sale.wait});
  if (calm_) order.not_after = TimeAt(sale.broker, sale.wait + kSaleIsPrompt);
  if (sale.variant || sale.through_proxy) {
    sale.message.deliver_time = order.not_before;
  } else {
    sale.message.delay = sale.wait;
  }
  const auto sent = channel.SendTimed(ctx, sale.message, sale.queue());
  if (!sent.has_value() || sent->status != client::SendStatus::kSendOk) return;
  order.acked = sim_.Now();
  if (!sale.through_proxy) Acknowledged(sale, order.sent, *sent);
  order.fate = Fate::kOwed;
  // A timer that is due when it arrives has no handle.
  const auto handle = wire::RecallHandle::Parse(sent->recall_handle);
  Loot* loot = cluster_.LootAt(sale.broker);
  if (loot != nullptr && handle.has_value() && !sale.undone) loot->timer = *handle;
  if (!sale.undone || !ctx.SleepFor(sale.work).has_value()) return;
  order.fate = Fate::kOpen;
  order.recall_name = RecallName(sent->msg_id);
  order.cuts_before_recall = oracle_.cuts();
  if (!channel.Recall(ctx, sent->recall_handle).has_value()) return;
  order.fate = Fate::kRecalled;
  const nanoseconds doubt = cluster_.ClockDoubt(sale.broker, order.sent);
  order.may_be_due_at_recall = doubt > nanoseconds(0) && sim_.Now() + doubt >= order.hidden_until;
}

// The outcome is unknown while the half message is sent: a question may overtake its answer.
void Shop::SendInTransaction(Context& ctx, SaleChannel& channel, const Sale& sale) {
  OrderBook::Order& order =
      AddOrder(sale, {.fate = Fate::kRolledBack,
                      .hidden_until = sim_.Now() + 2 * client::ProducerOptions().send_timeout});
  if (calm_ && !sale.variant) order.not_after = TimeAt(sale.broker, sale.work + kSaleIsPrompt);
  const auto work = [&](Context& own, const client::Message&, std::string_view) {
    order.acked = sim_.Now();
    // Unlike our library, a gRPC client passes a check on while the local transaction runs.
    if (sale.through_proxy) order.hidden_until = order.hidden_until + sale.work / 2;
    (void)own.SleepFor(sale.work / 2);
    if (!sale.undone) order.fate = Fate::kOwed;
    order.hidden_until = sim_.Now() + (sale.variant ? sale.wait : milliseconds(0));
    (void)own.SleepFor(sale.work / 2);
    return StateOf(sale.id);
  };
  client::Message message = sale.message;
  if (sale.variant && sale.work.count() % 2 == 1) {
    order.immune_until = sim_.Now() + (kImmunity - milliseconds(2));  // Store times are cut.
    message.properties.Set(wire::kPropertyCheckImmunityTimeInSeconds,
                           fmt::to_string(kImmunity.count()));
  }
  const auto half = channel.SendInTransaction(ctx, message, sale.queue(), work);
  Loot* loot = cluster_.LootAt(sale.broker);
  if (loot != nullptr && half.has_value()) loot->half = *half;
}

TransactionState Shop::StateOf(const MessageId& id) {
  const OrderBook::Order& order = book_.at(id);
  if (sim_.Now() < order.hidden_until) return TransactionState::kUnknown;
  return order.fate == Fate::kOwed ? TransactionState::kCommit : TransactionState::kRollback;
}

// ORACLE-60.
void Shop::CheckRightToGiveUp(int broker, const client::MessageExt& given_up) {
  const MessageId id = CheckSameMessage(given_up, "given up", oracle_);
  if (oracle_.IsDamaged(id)) return;
  const OrderBook::Order& order = book_.at(id);
  const milliseconds interval(cluster_.NumberOfKey("transactionCheckInterval", 30'000));
  const Tick last_question_from =
      order.sent + (cluster_.NumberOfKey("transactionCheckMax", 15) - 1) * interval;
  const Tick given_up_until = order.sent +
                              milliseconds(given_up.store_time.ms - order.sent_by_clock.ms + 1) +
                              cluster_.ClockDoubt(broker, order.sent);
  // A broker that has not noticed the program's death yet may count one more question.
  const bool was_away = std::ranges::any_of(absences_, [&](const Interval& away) {
    return away.from + kDeathIsNoticed + interval < last_question_from &&
           given_up_until < away.until;
  });
  if (given_up_until >= last_question_from && !was_away) return;
  oracle_.Report(
      "I10", fmt::format("'{}' of {} was given up before its producers were asked often enough", id,
                         order.broker));
}

Result<void> Shop::ResumeGivenUp(Context& ctx, client::ClientInstance& client,
                                 client::PullConsumer& reader, int broker) {
  RMQ_TRY(const auto given_up,
          ReadMessages(ctx, reader, FirstQueue(wire::kTransCheckMaxTimeTopic, broker)));
  for (const client::MessagePtr& message : given_up) {
    if (resumed_.contains(message->offset_msg_id)) continue;
    CheckRightToGiveUp(broker, *message);
    RMQ_TRY(ResumeTransaction(ctx, client, cluster_.broker_at(broker), message->offset_msg_id));
    resumed_.insert(message->offset_msg_id);
  }
  return {};
}

Result<OrderBook::Shown> Shop::Look(Context& ctx, client::ClientInstance& client,
                                    client::PullConsumer& reader) {
  OrderBook::Shown shown;
  for (const int broker : brokers_with_topic_) {
    if (oracle_.MayBeUndone(Cluster::BrokerName(broker), {Tick{}, sim_.Now()})) {
      RMQ_TRY(SetTopicVersion(ctx, client, cluster_.broker_at(broker), kShopTopic, 1));
    }
    RMQ_TRY(ResumeGivenUp(ctx, client, reader, broker));
    RMQ_TRY(const auto messages, ReadMessages(ctx, reader, FirstQueue(kShopTopic, broker)));
    for (const client::MessagePtr& message : messages) {
      const MessageId id = CheckSameMessage(*message, "due or committed", oracle_);
      shown[id].push_back(message->store_time);
      book_.at(id).born_hosts.insert(message->born_host.ToString());
      // A timer that is due when it arrives is stored in its queue at once.
      const bool has_waited = message->prepared_transaction_offset != CommitLogOffset{};
      book_.at(id).origins.insert(has_waited ? message->prepared_transaction_offset
                                             : message->commit_log_offset);
    }
  }
  return shown;
}

void Shop::SetClocksAhead(nanoseconds step) {
  for (const int broker : brokers_with_topic_) {
    for (const int node : cluster_.NodesOf(broker)) {
      sim_.StepWallClock(cluster_.broker_machine(node), step);
    }
  }
}

void Shop::CheckAll(Context& ctx, nanoseconds at_most) {
  if (book_.empty()) return;
  book_.SetDoubts([this](const OrderBook::Order& order) {
    return cluster_.ClockDoubt(Cluster::BrokerNamed(order.broker), order.sent);
  });
  const auto client = MakeAdminClient(cluster_, sim_.runtime(), "shop");
  const auto reader = client::PullConsumer::Create(*client, {.group = "shop"}).value();
  const auto look = [&] { return WithRetries(ctx, [&] { return Look(ctx, *client, *reader); }); };
  const Tick deadline = ctx.Now() + at_most;
  Result<OrderBook::Shown> shown = look();
  while (shown.has_value() && !book_.Missing(*shown).empty() && ctx.Now() < deadline) {
    if (!sim_.clocks_are_good()) {
      SetClocksAhead(kClockStep);
      book_.PostponeDeadlines(*shown, kClockStep);
    }
    (void)ctx.SleepFor(kTimeBetweenLooks);
    shown = look();
  }
  if (shown.has_value()) {
    book_.Check(*shown);
  } else {
    oracle_.Report("I15",
                   fmt::format("the shop's queues can't be read: {}", shown.error().ToString()));
  }
  reader->Close(ctx);
  client->Close(ctx);
}

void Shop::CheckFarTimers(Context& ctx, nanoseconds at_most) {
  if (brokers_with_far_timer_.empty()) return;
  hours ahead{0};
  for (const hours stop : kFarStops) {
    SetClocksAhead(stop - std::exchange(ahead, stop));
    (void)ctx.SleepFor(kDueTimersCome);
  }
  book_.FarTimersAreDue();
  CheckAll(ctx, at_most);
}

}  // namespace rmq::simtest
