// One client calls a proxy under names of its own, and checks each response in full. TOUR-4.
#include "client/admin/admin.h"
#include "harness/cluster/broker_view.h"
#include "harness/workloads/grpc_calls.h"
#include "harness/workloads/workload.h"
#include "http/gzip.h"
#include "tls/digest.h"
#include "wire/compression.h"
#include "wire/name_rules.h"
#include "wire/offset_headers.h"

namespace rmq::simtest {
namespace {

using Protobuf = google::protobuf::MessageLite;

constexpr milliseconds kLeaseOfTour{30'250};

template <typename T, typename U>
Result<void> Same(std::string_view what, const T& got, const U& wanted) {
  if constexpr (std::is_base_of_v<Protobuf, T>) {
    return Same(what, std::vector{got.SerializeAsString()},
                std::vector{wanted.SerializeAsString()});
  } else {
    if (got == wanted) return {};
    return Fail(ErrorCode::kCorruption, fmt::format("{} is {}, and not {}", what, got, wanted));
  }
}

// Each step builds on the topics and consumer groups of the earlier ones.
class ProxyTour {
 public:
  ProxyTour(Context& ctx, Scene& scene, runtime::Runtime& runtime, const proxy::ProxyConfig& config,
            uint64_t choices)
      : ctx_(ctx),
        scene_(scene),
        runtime_(runtime),
        config_(config),
        choices_(choices),
        proxy_(Choose(2)),
        master_(scene.cluster.broker_at(Choose(2))),
        relay_{master_.name, HasTls(runtime) ? master_.address : scene.proxies->address(proxy_)},
        language_(std::array{"JAVA", "GO", "PYTHON", "RUST", "NODE_JS", "HTTP"}[Choose(6)]),
        version_(Choose(2) == 0 ? "1.0.8" : "1.0.9"),
        admin_(MakeAdminClient(scene.cluster, runtime, name_)),
        client_(runtime, Options(name_)) {}

  Result<void> Run() {
    Result<void> done = UpdateBrokerConfig(ctx_, *admin_, master_, "enableMixedMessageType=true");
    if (done.has_value()) done = CreateTopic(master_, name_, "MIXED", 5, 5);
    for (const auto step : {&ProxyTour::AskForRoutes, &ProxyTour::SendAndReceive}) {
      if (done.has_value()) done = (this->*step)();
    }
    admin_->Close(ctx_);
    return done;
  }

 private:
  int Choose(uint64_t count) {
    return static_cast<int>(std::exchange(choices_, choices_ / count) % count);
  }

  [[nodiscard]] proxy::TestClientOptions Options(std::string id) const {
    const std::string address = scene_.proxies->address(proxy_);
    return {address,  std::move(id), HasTls(runtime_), scene_.cluster.credentials(), language_,
            version_, "gzip"};
  }

  template <typename Request>
  [[nodiscard]] Request Named(const std::string& name) const {
    Request request;
    request.mutable_topic()->set_name(name);
    if constexpr (requires { request.group(); }) request.mutable_group()->set_name(name);
    return request;
  }

  // `wanted` is the name of a status, or the number of a grpc-status. Each response begins with its
  // status.
  Result<void> Expect(std::string_view wanted, std::string_view method, std::string_view request) {
    const auto responses = client_.CallRaw(ctx_, method, request);
    v2::StatusResponse response;
    if (responses.has_value() && !responses->empty()) response.ParseFromString(responses->front());
    const std::string text = responses.has_value() ? "" : responses.error().message();
    return Same(fmt::format("the status of {} {:?}", method, request.substr(0, 200)),
                responses.has_value() ? v2::Code_Name(response.status().code())
                                      : text.substr(0, text.find(':')),
                wanted);
  }

  Result<void> Expect(v2::Code wanted, std::string_view method, const Protobuf& request) {
    return Expect(v2::Code_Name(wanted), method, request.SerializeAsString());
  }

  Result<void> CreateTopic(const BrokerAt& broker, const std::string& name, const char* type,
                           int32_t reads, int32_t writes, int32_t perm = 6) {
    return client::CreateTopic(ctx_, *admin_, broker.address,
                               {.attributes = {{"+message.type", type}},
                                .perm = perm,
                                .read_queue_nums = reads,
                                .topic_name = name,
                                .write_queue_nums = writes});
  }

  // Creates a consumer group that begins at the first message (POP-4).
  Result<void> Begin(const std::string& group, const std::string& topic) {
    RMQ_TRY(client::CreateGroup(ctx_, *admin_, master_.address, {.group_name = group}));
    const wire::UpdateConsumerOffsetRequestHeader header{.consumer_group = group, .topic = topic};
    return Tell(ctx_, *admin_, master_,
                wire::MakeRequest(wire::RequestCode::kUpdateConsumerOffset, header));
  }

  // Fails unless exactly `count` messages come.
  Result<std::vector<v2::Message>> Receive(const std::string& group, const std::string& topic,
                                           size_t count, bool is_pushed = false) {
    const auto invisible = is_pushed ? std::nullopt : std::optional<milliseconds>(kLeaseOfTour);
    std::vector<v2::Message> all;
    for (bool is_over = false; !is_over;) {
      const milliseconds poll(all.size() < count ? 2000 : 0);
      RMQ_TRY(const auto received, client_.Receive(ctx_, {.group = group,
                                                          .topic = topic,
                                                          .invisible = invisible,
                                                          .poll = poll,
                                                          .filter = "Aa || c"}));
      is_over = received.messages.empty();
      RMQ_TRY(Same("a poll's status", v2::Code_Name(received.status.code()),
                   is_over ? "MESSAGE_NOT_FOUND" : "OK"));
      all.insert(all.end(), received.messages.begin(), received.messages.end());
      is_over |= all.size() > count;
    }
    RMQ_TRY(Same("the number of messages from " + topic, all.size(), count));
    return all;
  }

  [[nodiscard]] v2::Message MakeMessage(const std::string& topic, size_t number) const {
    const std::string id = fmt::format("{}-{}", topic, number);
    v2::Message message = ToGrpc(
        {.topic = topic, .body = Bytes::Copy(id + " body"), .tags = "Aa", .keys = {id, "key"}});
    v2::UserProperty& property = *message.add_user_properties();
    property.set_key("number");
    property.set_value(fmt::format("\xc3\xa9{}", number));
    proxy::SetTime(*message.mutable_system_properties()->mutable_born_timestamp(),
                   {1'700'000'000'123});
    return message;
  }

  // PROXY-4.
  Result<void> AskForRoutes() {
    auto request = Named<v2::QueryAssignmentRequest>(name_ + "-routed");
    const std::string& name = request.topic().name();
    const bool is_orderly = Choose(2) == 1;
    const auto type = static_cast<v2::MessageType>(v2::NORMAL + Choose(4));
    v2::Endpoints& endpoints = *request.mutable_endpoints();
    endpoints.set_scheme(Choose(2) == 0 ? v2::IPv4 : v2::DOMAIN_NAME);
    endpoints.add_addresses()->set_port(1);
    v2::MessageQueue queue;
    *queue.mutable_topic() = request.topic();
    *queue.mutable_broker()->mutable_endpoints() = endpoints;
    endpoints.add_addresses()->set_port(2);
    if (endpoints.scheme() == v2::IPv4) *queue.mutable_broker()->mutable_endpoints() = endpoints;
    queue.add_accept_message_types(type);
    v2::QueryRouteResponse route;
    v2::QueryAssignmentResponse assigned;
    const bool is_by_queue = is_orderly || type == v2::FIFO;  // PROXY-91
    for (int broker = 0; broker < 2; ++broker) {
      const BrokerAt master = scene_.cluster.broker_at(broker);
      const int32_t perm = broker == 0 ? 6 : 2 * Choose(4);
      const int32_t reads = 1 + Choose(3);
      const int32_t writes = 1 + Choose(3);
      RMQ_TRY(CreateTopic(master, name, v2::MessageType_Name(type).c_str(), reads, writes, perm));
      RMQ_TRY(client::CreateGroup(ctx_, *admin_, master.address,
                                  {.consume_message_orderly = is_orderly, .group_name = name}));
      queue.mutable_broker()->set_name(master.name);
      for (int32_t id = 0; id < 3; ++id) {
        const int32_t rights = (id < reads ? perm & 4 : 0) | (id < writes ? perm & 2 : 0);
        queue.set_permission(std::array{v2::NONE, v2::WRITE, v2::READ, v2::READ_WRITE}[rights / 2]);
        queue.set_id(id);
        if (rights > 0 || id == 0) *route.add_message_queues() = queue;
        if (!is_by_queue) queue.set_id(-1);
        if (rights >= 4 && (is_by_queue || id == 0))
          *assigned.add_assignments()->mutable_message_queue() = queue;
      }
    }
    for (v2::MessageQueue& one : *route.mutable_message_queues()) {
      for (int other = v2::NORMAL; other <= v2::LITE && language_ == "PYTHON"; ++other) {
        if (other != type) one.add_accept_message_types(static_cast<v2::MessageType>(other));
      }
    }
    *route.mutable_status() = *assigned.mutable_status() = Accepted().status();
    auto query = Named<v2::QueryRouteRequest>(name);
    RMQ_TRY(Expect(v2::ILLEGAL_ACCESS_POINT, "QueryRoute", query));
    *query.mutable_endpoints() = endpoints;
    RMQ_TRY(const auto got, client_.Call<v2::QueryRouteResponse>(ctx_, "QueryRoute", query));
    RMQ_TRY(Same("the route", got, route));
    RMQ_TRY(const auto own,
            client_.Call<v2::QueryAssignmentResponse>(ctx_, "QueryAssignment", request));
    return Same("the assignment", own, assigned);
  }

  static v2::TelemetryCommand Accepted() {
    v2::TelemetryCommand command;
    command.mutable_status()->set_code(v2::OK);
    command.mutable_status()->set_message("OK");
    return command;
  }

  // PROXY-8, PROXY-9, PROXY-13. `wanted` becomes what consumers must get of each message.
  v2::SendMessageRequest MessagesOfAllKinds(std::vector<v2::Message>& wanted) {
    v2::SendMessageRequest request;
    for (size_t i = 0; i < 9; ++i) {
      v2::Message& message = *request.add_messages() = MakeMessage(name_, i);
      v2::SystemProperties& sent = *message.mutable_system_properties();
      if (i != 1) sent.set_born_host(fmt::format("host-{}", i));
      if (i % 2 == 0) sent.set_trace_context(fmt::format("trace-{}", i));
      if (i == 4 || i == 5) sent.set_message_group(i == 4 ? "order-1" : "order-7");
      if (i == 6) proxy::SetTime(*sent.mutable_delivery_timestamp(), {1'000'123});
      if (i == 7) sent.set_priority(2);
      if (i == 8) sent.set_tag("BB");  // It has the hash code of "Aa".
      v2::SystemProperties& got = *wanted.emplace_back(message).mutable_system_properties();
      got.set_message_type(i < 4    ? v2::NORMAL
                           : i < 6  ? v2::FIFO
                           : i == 6 ? v2::DELAY
                                    : v2::PRIORITY);
      if (i == 1) got.set_born_host(runtime_.network().LocalAddress().ToString());
      if (i == 4 || i == 5) got.set_queue_id(static_cast<int32_t>(i) - 1);
      got.set_body_encoding(v2::IDENTITY);
      got.mutable_body_digest()->set_type(v2::MD5);
      got.mutable_body_digest()->set_checksum(tls::Md5Hex(AsBytes(message.body())));
      got.set_delivery_attempt(1);
      proxy::SetDuration(*got.mutable_invisible_duration(), kLeaseOfTour);
      if (i == 2 || i == 3) sent.set_body_encoding(v2::GZIP);
      if (i == 2) message.set_body(http::Gzip(message.body(), http::GzipFor::kSpeed).value());
      if (i == 3)
        message.set_body(
            wire::Compress(wire::CompressionType::kZlib, AsBytes(message.body()), 1).value());
    }
    return request;
  }

  Result<void> SendAndReceive() {
    RMQ_TRY(Begin(name_, name_));
    std::vector<v2::Message> wanted;
    const v2::SendMessageRequest request = MessagesOfAllKinds(wanted);
    RMQ_TRY(const auto sent, client_.Call<v2::SendMessageResponse>(ctx_, "SendMessage", request));
    RMQ_TRY(Same("the status of a send", sent.status(), Accepted().status()));
    RMQ_TRY(Same("the number of results", sent.entries_size(), request.messages_size()));
    RMQ_TRY(auto messages, Receive(name_, name_, wanted.size() - 1));
    std::ranges::sort(messages, {}, &v2::Message::body);
    for (size_t i = 0; i < messages.size(); ++i) {
      const v2::SystemProperties& got = messages[i].system_properties();
      v2::SystemProperties& system = *wanted[i].mutable_system_properties();
      if (!system.has_queue_id()) system.set_queue_id(got.queue_id());
      system.set_queue_offset(sent.entries(static_cast<int>(i)).offset());
      RMQ_TRY(const auto slice, client::ReadQueueSlice(ctx_, *admin_, relay_.address,
                                                       {name_, master_.name, system.queue_id()},
                                                       QueueOffset{system.queue_offset()}, 1));
      RMQ_TRY(Same("the number of pulled messages", slice.messages.size(), 1U));
      RMQ_TRY(Same("the pulled body", slice.messages[0]->body.text(), wanted[i].body()));
      proxy::SetTime(*system.mutable_store_timestamp(), slice.messages[0]->store_time);
      system.set_store_host(slice.messages[0]->store_host.ToString());
      system.set_receipt_handle(got.receipt_handle());
      wanted[i].mutable_topic()->set_resource_namespace("");
      RMQ_TRY(Same("a message", messages[i], wanted[i]));
    }
    return Settle(messages);
  }

  // PROXY-16, PROXY-17: the first message comes again, and then becomes a dead letter.
  Result<void> Settle(const std::vector<v2::Message>& messages) {
    auto change = Named<v2::ChangeInvisibleDurationRequest>(name_);
    change.mutable_invisible_duration()->set_seconds(config_.max_invisible_ms / 1000 + 1);
    RMQ_TRY(Expect(v2::ILLEGAL_INVISIBLE_TIME, "ChangeInvisibleDuration", change));
    RMQ_TRY(IsOk(client_.ChangeInvisible(ctx_, name_, messages[0], milliseconds(1))));
    const bool is_pushed = Choose(2) == 1;
    RMQ_TRY(const auto again, Receive(name_, name_, 1, is_pushed));
    const v2::SystemProperties& failed = again[0].system_properties();
    RMQ_TRY(Same("the attempt", failed.delivery_attempt(), 2));
    auto forward = Named<v2::ForwardMessageToDeadLetterQueueRequest>(name_);
    forward.set_message_id(failed.message_id());
    forward.set_receipt_handle(failed.receipt_handle());
    for (int i = 0; i < 2; ++i) RMQ_TRY(Expect(v2::OK, "ForwardMessageToDeadLetterQueue", forward));
    // POP-24.
    const bool needs_ok =
        is_pushed && (language_ == "GO" || language_ == "RUST" || language_ == "PYTHON");
    RMQ_TRY(const v2::Code late, client_.ChangeInvisible(ctx_, name_, again[0], seconds(1)));
    RMQ_TRY(Same("the status of a late change", v2::Code_Name(late),
                 needs_ok ? "OK" : "INVALID_RECEIPT_HANDLE"));
    auto ack = Named<v2::AckMessageRequest>(name_);
    RMQ_TRY(Expect(v2::BAD_REQUEST, "AckMessage", ack));
    ack.add_entries()->set_receipt_handle("none");
    for (const v2::Message& one : std::span(messages).subspan(1)) {
      ack.add_entries()->set_receipt_handle(one.system_properties().receipt_handle());
    }
    RMQ_TRY(Expect(needs_ok ? v2::OK : v2::MULTIPLE_RESULTS, "AckMessage", ack));
    RMQ_TRY(Begin(name_ + "-dead", wire::DlqTopic(name_)));
    RMQ_TRY(ctx_.SleepFor(seconds(1)));  // The broker registers the new topic.
    RMQ_TRY(const auto dead, Receive(name_ + "-dead", wire::DlqTopic(name_), 1));
    const v2::DeadLetterQueue& origin = dead[0].system_properties().dead_letter_queue();
    RMQ_TRY(Same("the dead letter", std::tie(dead[0].body(), origin.topic(), origin.message_id()),
                 std::tie(messages[0].body(), name_, failed.message_id())));
    return IsOk(client_.Ack(ctx_, name_ + "-dead", dead[0]));
  }

  Context& ctx_;
  Scene& scene_;
  runtime::Runtime& runtime_;
  const proxy::ProxyConfig& config_;
  uint64_t choices_;
  const std::string name_ =
      "tour";  // of its client, its first consumer group and that group's topic
  const size_t proxy_;
  const BrokerAt master_;  // It has that topic.
  const BrokerAt relay_;   // that broker through the proxy, unless its certificate is self-made
  const std::string language_;
  const std::string version_;
  const std::unique_ptr<client::ClientInstance> admin_;
  proxy::TestClient client_;
};

}  // namespace

void Workload::CheckProxy(Context& ctx) {
  const uint64_t choices = sim_.draws().Draw("tour: choices", sim::kNoObject, UINT64_MAX);
  const auto main = [&](Context& own, runtime::Runtime& runtime) {
    Context limited = own.WithTimeout(seconds(25));
    const Result<void> done = ProxyTour(limited, scene_, runtime, proxy_config_, choices).Run();
    if (!done.has_value())
      scene_.oracle.Report("I20", "a proxy's client fails: " + done.error().ToString());
  };
  const sim::Process& process = sim_.Start(sim_.AddMachine("tourist"), "tour", main);
  while (process.alive() && ctx.SleepFor(milliseconds(500)).has_value()) {
  }
}

}  // namespace rmq::simtest
