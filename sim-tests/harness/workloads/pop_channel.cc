#include "harness/workloads/pop_channel.h"

#include <algorithm>
#include <map>

#include "client/answer_error.h"
#include "client/consumer/simple_consumer.h"
#include "harness/checkers/same_message.h"
#include "harness/cluster/broker_view.h"
#include "runtime/gate.h"
#include "wire/base64.h"
#include "wire/header_codec.h"
#include "wire/lite_headers.h"

namespace rmq::simtest {
namespace {

constexpr seconds kTimeBeyondPoll{3};
constexpr seconds kHeartbeatPause{5};

class RemotingChannel final : public PopChannel {
 public:
  RemotingChannel(Member& member, std::string id)
      : member_(member), group_(member.group), id_(std::move(id)) {}

  Result<std::vector<Popped>> Pop(Context& ctx, int broker,
                                  wire::PopMessageRequestHeader pop) override {
    if (group_.has_releases() && member_.self.machine != nullptr) SendHeartbeat(ctx, broker);
    pop.consumer_group = group_.name;
    pop.init_mode = wire::kInitAtFirst;
    if (member_.Draw("pop: leaves the order open", 2) == 0) pop.order = group_.is_ordered;
    pop.exp = member_.filter();
    if (group_.uses_sql) pop.exp_type = "SQL92";
    RMQ_TRY(LookFirst(ctx, broker, pop));
    wire::RemotingCommand request =
        !is_lite() ? wire::MakeRequest(wire::RequestCode::kPopMessage, pop)
                   : wire::MakeRequest(wire::RequestCode::kPopLiteMessage,
                                       wire::PopLiteMessageRequestHeader{
                                           id_, group_.name, pop.topic, pop.max_msg_nums,
                                           pop.invisible_time, pop.poll_time, pop.born_time,
                                           pop.attempt_id, pop.holder, pop.max_bytes});
    RMQ_TRY(const auto response, Send(ctx, broker, std::move(request), pop.poll_time));
    RMQ_TRY(auto batch, client::ReadPopAnswer(pop, Cluster::BrokerName(broker), response));
    for (auto& [message, handle] : batch) {
      if (!is_lite()) break;
      handle.lite_topic = message->properties.Find(wire::kPropertyLiteTopic).value_or("");
    }
    return batch;
  }

  // Several single acks reach the broker together (POP-27).
  Result<void> Ack(Context& ctx, std::span<const Popped> batch) override {
    if (member_.Draw("pop: single acks", 2) == 0 && batch.size() > 1 && !is_lite()) {
      return AckInOneRequest(ctx, batch);
    }
    Result<void> outcome;
    runtime::TaskGroup acks(ctx);
    for (const Popped& popped : batch) {
      acks.Spawn("ack", [&](Context& own) {
        const auto acked = Settle(
            own, popped.handle, client::MakeAck(group_.name, popped.message->topic, popped.handle));
        if (!acked.has_value()) outcome = acked;
      });
    }
    acks.Wait();
    return outcome;
  }

  Result<void> Change(Context& ctx, const Popped& popped, milliseconds to, bool suspend) override {
    return Settle(ctx, popped.handle,
                  client::MakeChangeInvisibleTime(group_.name, popped.message->topic, popped.handle,
                                                  to, suspend));
  }

  // Only a Super user may, such as that of a proxy.
  void Renew(Context& ctx, int broker, const std::string& holder, milliseconds period) override {
    if (admin_ == nullptr) {
      admin_ = MakeAdminClient(member_.scene.cluster, member_.client.runtime(), "renewer");
    }
    (void)admin_->Call(ctx, AnyNodeOf(broker),
                       wire::MakeRequest(wire::RequestCode::kChangeMessageInvisibleTime,
                                         wire::RenewLeasesRequestHeader{holder, period.count()}));
  }

  Result<void> Subscribe(Context& ctx, int broker, const std::set<std::string>& names) override {
    const wire::LiteSubscriptionRequest change{.action = wire::LiteAction::kCompleteAdd,
                                               .client_id = id_,
                                               .group = group_.name,
                                               .lite_topic_set = names,
                                               .topic = group_.topics.front()};
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kLiteSubscriptionCtl);
    request.body = Bytes::Copy(wire::ToJson(wire::LiteSubscriptionCtlRequestBody{{change}}));
    return Tell(ctx, member_.client, {.address = AnyNodeOf(broker)}, std::move(request));
  }

  void Close(Context& ctx) override {
    if (admin_ != nullptr) admin_->Close(ctx);
  }

 private:
  [[nodiscard]] bool is_lite() const { return group_.kind == GroupKind::kLite; }

  // Like Apache's clients, it names its subscriptions after each change and now and then.
  void SendHeartbeat(Context& ctx, int broker) {
    auto& [due, release] = heartbeats_[broker];
    if (ctx.Now() < due && release == member_.release()) return;
    due = ctx.Now() + kHeartbeatPause;
    release = member_.release();
    wire::ConsumerData consumer{.consume_type = wire::ConsumeType::kPop, .group_name = group_.name};
    const WallTime now = member_.client.runtime().clock().WallNow();
    const auto subscribe =
        group_.uses_sql ? client::Subscription::Where : client::Subscription::ToTags;
    for (const TopicPlan& topic : member_.scene.plan.topics) {
      if (!std::ranges::contains(group_.topics, topic.name) || !member_.Subscribes(topic.name)) {
        continue;
      }
      for (const std::string& name : NamesToRead(group_, topic)) {
        consumer.subscription_data_set.push_back(
            subscribe(name, member_.filter(), now).value().ToData());
      }
    }
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kHeartBeat);
    request.body = Bytes::Copy(wire::ToJson(
        wire::HeartbeatData{.client_id = id_ + "-remoting", .consumer_data_set = {consumer}}));
    (void)Send(ctx, broker, std::move(request));
  }

  // Mostly the master. A replica forwards.
  std::string AnyNodeOf(int broker) {
    const Cluster& cluster = member_.scene.cluster;
    const std::vector<int> nodes = cluster.NodesOf(broker);
    const uint64_t drawn = member_.Draw("pop: node", 24);
    const int master = cluster.MasterOf(broker);
    if (drawn >= 18) return cluster.broker_address(nodes[drawn % nodes.size()]);
    const auto serving =
        std::ranges::find_if(nodes, [&](int node) { return cluster.BrokerServes(node); });
    return cluster.broker_address(
        cluster.BrokerServes(master) || serving == nodes.end() ? master : *serving);
  }

  Result<wire::RemotingCommand> Send(Context& ctx, int broker, wire::RemotingCommand request,
                                     int64_t poll_ms = 0) {
    return member_.client.Call(ctx, AnyNodeOf(broker), std::move(request),
                               milliseconds(poll_ms) + kTimeBeyondPoll);
  }

  Result<void> Settle(Context& ctx, const wire::ReceiptHandle& handle,
                      wire::RemotingCommand request) {
    RMQ_TRY(const auto response,
            Send(ctx, Cluster::BrokerNamed(handle.broker_name), std::move(request)));
    if (client::Succeeded(response)) return {};
    const bool is_stale = response.response_code() == wire::ResponseCode::kNoMessage;
    return Fail(is_stale ? ErrorCode::kNotFound : ErrorCode::kRejected, response.remark);
  }

  Result<void> AckInOneRequest(Context& ctx, std::span<const Popped> batch) {
    constexpr int64_t kSpan = 64;  // of the offsets of one entry
    std::map<std::tuple<int32_t, int64_t, int64_t>, wire::BatchAck> entries;
    for (const auto& [message, handle] : batch) {
      const int64_t bit = handle.offset % kSpan;
      const wire::BatchAck empty{.bits = std::string(kSpan / 8, '\0'),
                                 .consumer_group = group_.name,
                                 .pop_time = handle.pop_time,
                                 .queue_id = handle.queue_id,
                                 .revive_qid = handle.revive_qid,
                                 .start_offset = handle.offset - bit,
                                 .topic = message->topic};
      char& byte =
          entries.try_emplace({handle.queue_id, handle.pop_time, empty.start_offset}, empty)
              .first->second.bits[bit / 8];
      byte = static_cast<char>(byte | 1 << bit % 8);
    }
    wire::BatchAckMessageRequestBody body{.broker_name = batch.front().handle.broker_name};
    for (auto& [key, entry] : entries) {
      entry.bits = wire::ToBase64(entry.bits);
      body.acks.push_back(entry);
    }
    wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kBatchAckMessage);
    request.body = Bytes::Copy(wire::ToJson(body));
    return Settle(ctx, batch.front().handle, std::move(request));
  }

  // POP-13. After a notification the pop does not wait.
  Result<void> LookFirst(Context& ctx, int broker, wire::PopMessageRequestHeader& pop) {
    using enum wire::RequestCode;
    const uint64_t variant = member_.Draw("pop: looks first", 16);
    if (variant >= 14) {
      const wire::NotificationRequestHeader header{.consumer_group = group_.name,
                                                   .topic = pop.topic,
                                                   .queue_id = pop.queue_id,
                                                   .poll_time = std::exchange(pop.poll_time, 0),
                                                   .order = pop.order,
                                                   .attempt_id = pop.attempt_id,
                                                   .is_lite_consumer = is_lite(),
                                                   .client_id = id_};
      RMQ_TRY(Send(ctx, broker, wire::MakeRequest(kNotification, header), header.poll_time));
    } else if (variant == 13) {
      const wire::PollingInfoRequestHeader header{group_.name, pop.topic, pop.queue_id};
      RMQ_TRY(Send(ctx, broker, wire::MakeRequest(kPollingInfo, header)));
    } else if (variant == 12) {
      const wire::PeekMessageRequestHeader header{group_.name, pop.topic, pop.queue_id,
                                                  pop.max_msg_nums};
      RMQ_TRY(const auto response, Send(ctx, broker, wire::MakeRequest(kPeekMessage, header)));
      RMQ_TRY(const auto peeked, client::ReadPopAnswer(pop, Cluster::BrokerName(broker), response));
      for (const Popped& one : peeked) {
        CheckSameMessage(*one.message, "peeked", member_.scene.oracle);
      }
    }
    return {};
  }

  Member& member_;
  const GroupPlan& group_;
  const std::string id_;
  std::unique_ptr<client::ClientInstance> admin_;
  // By broker: when the next one is due, and the release that the last one has named.
  std::map<int, std::pair<Tick, size_t>> heartbeats_;
};

class SimpleChannel final : public PopChannel {
 public:
  SimpleChannel(Context& ctx, Member& member)
      : member_(member),
        consumer_(client::SimpleConsumer::Create(member.client, {.group = member.group.name,
                                                                 .orderly = member.group.is_ordered,
                                                                 .from_first = true,
                                                                 .ack_timeout = kTimeBeyondPoll})
                      .value()) {
    member.Subscribe(*consumer_);
    Context running = member.UntilStop(ctx);
    (void)consumer_->Start(running);
  }

  Result<std::vector<Popped>> Pop(Context& ctx, int, wire::PopMessageRequestHeader pop) override {
    if (member_.Draw("pop: subscribes anew", 64) == 63) {
      consumer_->Unsubscribe(member_.group.topics.front());
      release_.reset();
    }
    if (std::exchange(release_, member_.release()) != member_.release()) {
      member_.Subscribe(*consumer_);
    }
    RMQ_TRY(auto received,
            consumer_->Receive(ctx, {.max_count = static_cast<size_t>(pop.max_msg_nums),
                                     .invisible_time = milliseconds(pop.invisible_time),
                                     .wait = milliseconds(pop.poll_time)}));
    std::vector<Popped> batch;
    for (auto& [message, receipt] : received) batch.push_back({std::move(message), receipt.handle});
    return batch;
  }

  Result<void> Ack(Context& ctx, std::span<const Popped> batch) override {
    std::vector<client::SimpleConsumer::Receipt> receipts;
    for (const Popped& popped : batch) receipts.push_back(ReceiptOf(popped));
    return consumer_->AckAll(ctx, receipts);
  }

  Result<void> Change(Context& ctx, const Popped& popped, milliseconds to, bool) override {
    client::SimpleConsumer::Receipt receipt = ReceiptOf(popped);
    return consumer_->ChangeInvisibleTime(ctx, receipt, to);
  }

  void Close(Context& ctx) override { consumer_->Close(ctx); }

 private:
  [[nodiscard]] client::SimpleConsumer::Receipt ReceiptOf(const Popped& popped) const {
    return {.group = member_.group.name, .topic = popped.message->topic, .handle = popped.handle};
  }

  Member& member_;
  const std::unique_ptr<client::SimpleConsumer> consumer_;
  std::optional<size_t> release_;  // with which it has subscribed
};

}  // namespace

std::unique_ptr<PopChannel> MakeRemotingChannel(Member& member, std::string id) {
  return std::make_unique<RemotingChannel>(member, std::move(id));
}

std::unique_ptr<PopChannel> MakeSimpleChannel(Context& ctx, Member& member) {
  return std::make_unique<SimpleChannel>(ctx, member);
}

}  // namespace rmq::simtest
