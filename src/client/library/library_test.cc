// The public API over real sockets, from many threads.
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <atomic>
#include <chrono>
#include <csignal>
#include <filesystem>
#include <fstream>
#include <future>
#include <mutex>
#include <stdexcept>
#include <thread>

#include "client/fake_cluster_for_test.h"
#include "client/library/convert.h"
#include "client/library/namespace.h"
#include "real/real_runtime.h"
#include "rocketmq/lite_pull_consumer.h"
#include "rocketmq/producer.h"
#include "rocketmq/pull_consumer.h"
#include "rocketmq/push_consumer.h"
#include "rocketmq/transaction_producer.h"
#include "tls/tls_network.h"
#include "wire/message_properties.h"

namespace rocketmq {
namespace {

using std::chrono::milliseconds;
using std::chrono::seconds;
using testing::AllOf;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::SizeIs;
using testing::UnorderedElementsAre;

// A NameServer and a broker on loopback, in a thread of their own. Their state may be looked at
// before and after.
class Servers {
 public:
  Servers() {
    const rmq::Endpoint loopback{.ip = rmq::IpAddress::Loopback(), .port = 0};
    brokers_.push_back(std::make_unique<rmq::client::FakeBroker>("broker-a", 0, loopback, nullptr));
    name_server_ = std::make_unique<rmq::client::FakeNameServer>(brokers_, loopback);
  }
  ~Servers() { Stop(); }

  rmq::client::FakeBroker& broker() { return *brokers_.front(); }
  std::string address() const { return name_server_->address(); }

  void Start() {
    std::promise<void> serving;
    thread_ = std::thread([this, &serving] { Serve(serving); });
    serving.get_future().wait();
  }
  // Runs `function` on their thread.
  void Post(std::function<void()> function) {
    std::promise<void> ended;
    executor_->Post([&] {
      function();
      ended.set_value();
    });
    ended.get_future().wait();
  }
  void Stop() {
    if (!thread_.joinable()) return;
    executor_->Post([this] { runtime_->stop().Cancel(); });
    thread_.join();
  }

  std::optional<rmq::tls::Settings> tls;  // for Start

 private:
  void Serve(std::promise<void>& serving) {
    auto runtime = rmq::real::RealRuntime::Create(
        {.log_sink = [](std::string_view) {}, .handle_signals = false});
    runtime_ = runtime->get();
    executor_ = &runtime_->executor();
    const auto serve = [&](rmq::Context& ctx, rmq::runtime::Runtime& world) {
      rmq::runtime::TaskGroup group(ctx);
      group.Spawn("broker", [&](rmq::Context& own) { broker().Run(own, world); });
      group.Spawn("namesrv", [&](rmq::Context& own) { name_server_->Run(own, world); });
      while (broker().port() == 0 || name_server_->port() == 0) {
        ASSERT_TRUE(ctx.SleepFor(milliseconds(1)).has_value());
      }
      serving.set_value();
      group.Wait();
    };
    runtime_->Run([&](rmq::Context& ctx, rmq::runtime::Runtime& world) {
      if (!tls.has_value()) return serve(ctx, world);
      rmq::tls::RunWithTls(ctx, world, rmq::tls::Role::kServer, *tls, [&](auto& secured) {
        serve(ctx, secured);
        return rmq::Result<void>();
      }).value();
    });
  }

  std::vector<std::unique_ptr<rmq::client::FakeBroker>> brokers_;
  std::unique_ptr<rmq::client::FakeNameServer> name_server_;
  rmq::real::RealRuntime* runtime_ = nullptr;
  rmq::runtime::Executor* executor_ = nullptr;
  std::thread thread_;
};

Client ClientOf(const Servers& servers) {
  auto client = Client::Create({.name_servers = servers.address()});
  EXPECT_TRUE(client.has_value());
  return *client;
}

// Bodies, collected by callbacks of any thread.
class Collected {
 public:
  void Add(const std::string& body) {
    const std::lock_guard lock(mutex_);
    bodies_.push_back(body);
    if (bodies_.size() == wanted_) complete_.set_value();
  }
  std::vector<std::string> bodies() const {
    const std::lock_guard lock(mutex_);
    return bodies_;
  }
  // REQUIRES: called before the last of them comes; once.
  bool WaitFor(size_t count) {
    std::future<void> complete = complete_.get_future();
    {
      const std::lock_guard lock(mutex_);
      wanted_ = count;
      if (bodies_.size() >= count) return true;
    }
    return complete.wait_for(seconds(20)) == std::future_status::ready;
  }

 private:
  mutable std::mutex mutex_;
  std::vector<std::string> bodies_;
  size_t wanted_ = 0;
  std::promise<void> complete_;
};

// TLS-6.
TEST(Library, SendsWithTlsToServersThatItTrusts) {
  const std::string file = fmt::format("{}rmq-library-{}.pem", testing::TempDir(), ::getpid());
  const auto now = std::chrono::system_clock::from_time_t(std::time(nullptr)).time_since_epoch();
  const auto identity = rmq::tls::MakeIdentity("127.0.0.1", {now / milliseconds(1)}).value();
  std::ofstream(file) << identity.certificates << identity.key;
  Servers servers;
  servers.tls = {.remoting_mode = rmq::tls::Mode::kEnforcing};
  servers.tls->server.certificate.path = servers.tls->server.key.path = file;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  const auto send = [&](const TlsOptions& tls) -> std::string {
    auto client = Client::Create({.name_servers = servers.address(), .tls = tls});
    if (!client) return client.error().message();
    Producer producer = *Producer::Create(*client, {.group = "senders"});
    const auto sent = producer.Send({.topic = "orders", .body = "one"});
    return sent ? "sent" : sent.error().message();
  };

  EXPECT_EQ(send({.enabled = true, .authorities_file = file}), "sent");
  EXPECT_EQ(send({.enabled = true, .verify_certificate = false}), "sent");
  EXPECT_THAT(send({.enabled = true}), HasSubstr("certificate is not accepted"));
  EXPECT_NE(send({}), "sent");
  std::filesystem::remove(file);
  EXPECT_THAT(send({.enabled = true, .authorities_file = file}), HasSubstr("tls.authorities_file"));
}

TEST(Library, SendsAndConsumes) {
  Servers servers;
  servers.broker().AddTopic("orders", 2);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client, {.group = "senders"});
  Collected collected;
  PushConsumer consumer = *PushConsumer::Start(
      client,
      {.group = "billing", .subscriptions = {{"orders", "*"}}, .from = ConsumeFrom::kFirstOffset},
      [&](const std::vector<MessageExt>& messages) {
        for (const MessageExt& message : messages) collected.Add(message.body);
        return ConsumeResult::kSuccess;
      });

  const auto one = producer.Send({.topic = "orders", .body = "one"});
  std::promise<Result<SendResult>> two;
  ASSERT_TRUE(producer.SendAsync({.topic = "orders", .body = "two"},
                                 [&](Result<SendResult> r) { two.set_value(std::move(r)); }));
  ASSERT_TRUE(producer.SendOneway({.topic = "orders", .body = "three"}));
  ASSERT_TRUE(producer.SendBatch(
      {{.topic = "orders", .body = "four"}, {.topic = "orders", .body = "five"}}));

  ASSERT_TRUE(one.has_value()) << one.error().ToString();
  EXPECT_EQ(one->queue.broker_name, "broker-a");
  EXPECT_TRUE(two.get_future().get().has_value());
  EXPECT_TRUE(collected.WaitFor(5));
  EXPECT_THAT(collected.bodies(), UnorderedElementsAre("one", "two", "three", "four", "five"));
  EXPECT_TRUE(consumer.Close());
  EXPECT_TRUE(client.Close());
  servers.Stop();
  EXPECT_EQ(*servers.broker().Committed("billing", "orders", 0) +
                *servers.broker().Committed("billing", "orders", 1),
            5);
}

// CLIENT-9, CLIENT-82. Close comes while sends of several threads are on their way.
// CLIENT-100, CLIENT-41.
TEST(Library, AConsumerInANamespaceTakesTheQueuesOfItsAllocation) {
  Servers servers;
  servers.broker().AddTopic("shop%orders", 2);
  servers.Start();
  const Client client = *Client::Create({.name_servers = servers.address(), .name_space = "shop"});
  Producer producer = *Producer::Create(client, {.group = "senders"});
  const std::vector<MessageQueue> queues = *producer.FetchQueues("orders");
  for (const MessageQueue& queue : queues) {
    const auto sent = producer.Send({.topic = "orders", .body = "m"}, {.queue = queue});
    EXPECT_EQ(sent->queue.topic, "orders");
  }
  LitePullConsumer consumer = *LitePullConsumer::Start(
      client, {.group = "billing",
               .subscriptions = {{"orders", "*"}},
               .from = ConsumeFrom::kFirstOffset,
               .allocation = AllocateByConfig({{"shop%orders", "broker-a", 1}})});
  const std::vector<MessageExt> polled = *consumer.Poll(seconds(60));
  ASSERT_THAT(polled, SizeIs(1));
  EXPECT_EQ(polled[0].topic, "orders");
  EXPECT_EQ(polled[0].queue, queues.at(1));
  EXPECT_THAT(AllocateByCircle()("b", {queues[0], queues[1], queues[0]}, {"a", "b"}),
              ElementsAre(queues[1]));
}

// CLIENT-100.
TEST(Namespace, StandsBehindThePrefixOfRetriesAndDeadLetters) {
  const internal::Namespace shop("shop");
  EXPECT_EQ(shop.Add("%DLQ%billing"), "%DLQ%shop%billing");
  EXPECT_EQ(shop.Remove("%RETRY%shop%billing"), "%RETRY%billing");
  EXPECT_EQ(shop.Add("shop%orders"), "shop%orders");
  EXPECT_EQ(shop.Add("TBW102"), "TBW102");
  EXPECT_EQ(shop.Remove("shopping%orders"), "shopping%orders");
}

TEST(Library, JoinsAsyncSendsAndCallsEachCallback) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(
      client,
      {.auto_batch = true, .batch_max_bytes = 2000, .batch_max_delay = milliseconds(60'000)});
  std::atomic<size_t> accepted = 0;
  std::atomic<size_t> ended = 0;
  Collected offsets;
  const auto done = [&](const Result<SendResult>& sent) {
    ++ended;
    if (sent.has_value()) offsets.Add(std::to_string(sent->queue_offset));
    if (sent.has_value() && sent->queue_offset == 3) throw std::runtime_error("stops no other");
  };
  const auto send_until_closed = [&] {
    for (;;) {
      const Result<void> begun = producer.SendAsync({.topic = "orders", .body = "x"}, done);
      if (begun.has_value()) ++accepted;
      if (!begun.has_value() && begun.error().code() == ErrorCode::kClosed) return;
    }
  };
  std::thread one(send_until_closed);
  std::thread two(send_until_closed);
  EXPECT_TRUE(offsets.WaitFor(500));
  EXPECT_TRUE(producer.Close());
  const size_t ended_at_close = ended;
  one.join();
  two.join();
  EXPECT_TRUE(client.Close());
  servers.Stop();

  EXPECT_EQ(ended_at_close, accepted);
  const std::vector<std::string> told = offsets.bodies();
  const size_t stored = servers.broker().Bodies("orders", 0).size();
  EXPECT_EQ(std::set(told.begin(), told.end()).size(), stored);
  EXPECT_LT(servers.broker().sends().size(), stored / 10);
}

// CLIENT-36, among others.
TEST(Library, Pulls) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "a", "tag");
  servers.broker().Append("orders", 0, "b");
  servers.Start();
  Client client = ClientOf(servers);
  PullConsumer consumer = *PullConsumer::Create(client, {.group = "billing"});
  const auto queues = consumer.FetchQueues("orders");
  ASSERT_TRUE(queues.has_value()) << queues.error().ToString();
  ASSERT_THAT(*queues, SizeIs(1));
  const MessageQueue queue = queues->front();

  EXPECT_EQ(*consumer.MaxOffset(queue), 2);
  EXPECT_EQ(*consumer.CommittedOffset(queue), std::nullopt);
  const auto pulled = consumer.Pull(queue, *consumer.MinOffset(queue), {.tags = "tag"});
  ASSERT_TRUE(pulled.has_value()) << pulled.error().ToString();
  ASSERT_THAT(pulled->messages, SizeIs(1));
  EXPECT_EQ(pulled->messages[0].body, "a");
  EXPECT_EQ(pulled->messages[0].tags(), "tag");
  EXPECT_EQ(pulled->messages[0].Property("MIN_OFFSET"), "0");
  EXPECT_EQ(pulled->messages[0].Property("MAX_OFFSET"), "2");
  EXPECT_EQ(pulled->next_offset, 2);
  EXPECT_TRUE(consumer.Commit(queue, 2));
  EXPECT_EQ(*consumer.CommittedOffset(queue), 2);
}

TEST(Library, PollsAnAssignedQueueFromWhereItSeeks) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  for (const char* body : {"a", "b", "c"}) servers.broker().Append("orders", 0, body);
  servers.Start();
  Client client = ClientOf(servers);
  LitePullConsumer consumer =
      *LitePullConsumer::Start(client, {.group = "billing", .auto_commit = false});
  const MessageQueue queue = consumer.FetchQueues("orders")->at(0);
  ASSERT_TRUE(consumer.Assign({queue}));
  ASSERT_TRUE(consumer.Seek(queue, 1));
  EXPECT_EQ(consumer.Poll(seconds(30), 1)->at(0).body, "b");
  ASSERT_TRUE(consumer.Seek(queue, 0));
  EXPECT_EQ(consumer.Poll(seconds(30), 1)->at(0).body, "a");
  EXPECT_TRUE(consumer.Commit());
  EXPECT_EQ(consumer.Poll(seconds(30), 1)->at(0).body, "b");
  EXPECT_TRUE(consumer.Close());
  EXPECT_EQ(*PullConsumer::Create(client, {.group = "billing"})->CommittedOffset(queue), 1);
}

TEST(Library, NamesWhatIsWrongWithACondition) {
  Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
  LitePullConsumerOptions options{.group = "billing", .conditions = {{"orders", "price >"}}};
  EXPECT_THAT(LitePullConsumer::Start(client, options).error().ToString(),
              HasSubstr("the SQL filter for orders: at character 8"));
  options.subscriptions = {{"orders", "*"}};
  EXPECT_THAT(LitePullConsumer::Start(client, options).error().ToString(),
              HasSubstr("both tags and an SQL filter"));
}

// "No limit", as many programs write it.
TEST(Library, ATimeoutMayBeAsLongAsItCan) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(
      client, {.send_timeout = milliseconds::max(), .close_grace = milliseconds::max()});
  EXPECT_TRUE(producer.Send({.topic = "orders", .body = "x"}).has_value());
  EXPECT_TRUE(producer.Send({.topic = "orders", .body = "x"}, {.timeout = milliseconds::max()})
                  .has_value());
}

// The last handles go within a callback: nobody waits for himself.
TEST(Library, HandlesMayEndInACallback) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  auto client = std::make_unique<Client>(ClientOf(servers));
  auto producer = std::make_unique<Producer>(*Producer::Create(*client, {.group = "senders"}));
  std::promise<void> done;
  const auto end_all = [&](const auto&) {
    producer.reset();
    client.reset();
    done.set_value();
  };
  Producer* sender = producer.get();
  ASSERT_TRUE(sender->SendAsync({.topic = "orders", .body = "x"}, end_all));
  done.get_future().wait();
}

// As Java's clients.
TEST(Library, TheEnvironmentMayNameTheNameServers) {
  ASSERT_EQ(unsetenv("NAMESRV_ADDR"), 0);
  EXPECT_EQ(Client::Create({}).error().code(), ErrorCode::kInvalidArgument);
  ASSERT_EQ(setenv("NAMESRV_ADDR", "127.0.0.1:1", /*overwrite=*/1), 0);
  EXPECT_TRUE(Client::Create({}).has_value());
  EXPECT_EQ(Client::Create({.name_servers = "nonsense"}).error().code(),
            ErrorCode::kInvalidArgument);
  ASSERT_EQ(unsetenv("NAMESRV_ADDR"), 0);
}

TEST(Library, ReportsMistakes) {
  EXPECT_EQ(Client::Create({.name_servers = "nonsense"}).error().code(),
            ErrorCode::kInvalidArgument);
  Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
  EXPECT_EQ(Producer::Create(client, {.group = "a b"}).error().code(), ErrorCode::kInvalidArgument);
  EXPECT_EQ(PushConsumer::Start(client, {.group = "g", .subscriptions = {{"t", "||"}}},
                                [](const auto&) { return ConsumeResult::kSuccess; })
                .error()
                .code(),
            ErrorCode::kInvalidArgument);
  EXPECT_EQ(PushConsumer::Start(client, {.group = "g"}, nullptr).error().code(),
            ErrorCode::kInvalidArgument);
  Producer producer = *Producer::Create(client);
  EXPECT_EQ(producer.SendAsync({.topic = "orders", .body = "x"}, nullptr).error().code(),
            ErrorCode::kInvalidArgument);
  const auto sent = producer.Send({.topic = "orders", .body = "x"}, {.timeout = milliseconds(200)});
  ASSERT_FALSE(sent.has_value());
  EXPECT_THAT(sent.error().ToString(), HasSubstr("127.0.0.1:1"));
}

// As std::expected's value(), which throws, and unlike its operator*.
TEST(Library, AnErrorThatIsTakenForAValueIsNamed) {
  EXPECT_DEATH(static_cast<void>(Client::Create({.name_servers = "nonsense"})->client_id()),
               "InvalidArgument.*nonsense");
}

TEST(Library, AnExceptionOfTheListenerCountsAsRetry) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "x");
  servers.Start();
  Client client = ClientOf(servers);
  Collected collected;
  PushConsumer consumer = *PushConsumer::Start(
      client,
      {.group = "billing", .subscriptions = {{"orders", "*"}}, .from = ConsumeFrom::kFirstOffset},
      [&](const std::vector<MessageExt>& messages) {
        collected.Add(messages.front().body);
        if (messages.front().reconsume_times == 0) throw std::runtime_error("no");
        return ConsumeResult::kSuccess;
      });
  EXPECT_TRUE(collected.WaitFor(2));
  EXPECT_TRUE(consumer.Close());
  servers.Stop();
  EXPECT_THAT(servers.broker().Bodies("%RETRY%billing", 0), ElementsAre("x"));
}

TEST(Library, ExceptionsOfTheProgramAreReported) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "x");
  servers.Start();
  Collected log;
  Client client = *Client::Create({.name_servers = servers.address(),
                                   .log = [&](std::string_view l) { log.Add(std::string(l)); }});
  Producer producer = *Producer::Create(client);
  const auto sent = producer.Send(
      {.topic = "orders", .body = "x"},
      {.selector = [](const auto&) -> size_t { throw std::runtime_error("no queue"); }});
  ASSERT_FALSE(sent.has_value());
  EXPECT_EQ(sent.error().code(), ErrorCode::kInvalidArgument);
  EXPECT_THAT(sent.error().message(), HasSubstr("no queue"));

  ASSERT_TRUE(producer.SendAsync({.topic = "orders", .body = "x"},
                                 [](const auto&) { throw std::runtime_error("not done"); }));
  PushConsumer consumer = *PushConsumer::Start(
      client,
      {.group = "billing", .subscriptions = {{"orders", "*"}}, .from = ConsumeFrom::kFirstOffset},
      [&](const std::vector<MessageExt>& messages) {
        if (messages.front().queue_offset == 0 && messages.front().reconsume_times == 0) throw 42;
        return ConsumeResult::kSuccess;
      });
  EXPECT_TRUE(log.WaitFor(2));
  EXPECT_TRUE(client.Close());
  EXPECT_THAT(log.bodies(), UnorderedElementsAre(HasSubstr("not done"), HasSubstr("exception")));
}

// Nobody is told in another way: Start succeeds, and goes on trying.
TEST(Library, SaysWhyAConsumerGetsNothing) {
  Collected log;
  Client client = *Client::Create(
      {.name_servers = "127.0.0.1:1", .log = [&](std::string_view l) { log.Add(std::string(l)); }});
  PushConsumer consumer =
      *PushConsumer::Start(client, {.group = "billing", .subscriptions = {{"orders", "*"}}},
                           [](const auto&) { return ConsumeResult::kSuccess; });
  EXPECT_TRUE(log.WaitFor(2));
  EXPECT_THAT(log.bodies(), Contains(AllOf(HasSubstr("orders"), HasSubstr("127.0.0.1:1"))));
  EXPECT_TRUE(client.Close());
}

TEST(Library, AfterCloseNoCallbackRunsAndCallsFail) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client, {.group = "senders"});
  std::atomic<int> accepted = 0;
  std::atomic<int> called_back = 0;
  std::atomic<bool> closed = false;
  std::vector<std::thread> threads;
  for (int i = 0; i < 4; ++i) {
    threads.emplace_back([&] {
      for (;;) {
        const auto sent = producer.SendAsync({.topic = "orders", .body = "x"}, [&](const auto&) {
          EXPECT_FALSE(closed);
          ++called_back;
        });
        if (sent) {
          ++accepted;
        } else if (sent.error().code() == ErrorCode::kClosed) {
          return;
        }
        static_cast<void>(producer.Send({.topic = "orders", .body = "y"}));
      }
    });
  }
  while (accepted < 100) std::this_thread::yield();
  std::thread other([&] { EXPECT_TRUE(client.Close()); });
  EXPECT_TRUE(producer.Close());
  closed = true;
  other.join();
  for (std::thread& thread : threads) thread.join();

  EXPECT_EQ(called_back, accepted);
  EXPECT_TRUE(producer.Close());
  EXPECT_TRUE(client.Close());
  EXPECT_EQ(producer.Send({.topic = "orders", .body = "x"}).error().code(), ErrorCode::kClosed);
  EXPECT_EQ(Producer::Create(client).error().code(), ErrorCode::kClosed);
}

// CLIENT-9: the second consumer would go on calling a listener whose sends all fail.
TEST(Library, AClosingClientStopsAConsumerWhileItWaitsForAnother) {
  Collected left;
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "x");
  servers.broker().SetJudge([&](const rmq::wire::RemotingCommand& request) {
    if (request.request_code() == rmq::wire::RequestCode::kUnregisterClient) {
      left.Add(std::string(request.ext_fields.Find("consumerGroup").value_or("")));
    }
    return rmq::client::Verdict{};
  });
  servers.Start();
  Client client = ClientOf(servers);
  Collected begun;
  const PushConsumer first = *PushConsumer::Start(
      client,
      {.group = "first", .subscriptions = {{"orders", "*"}}, .from = ConsumeFrom::kFirstOffset},
      [&](const std::vector<MessageExt>& messages) {
        begun.Add(messages.front().body);
        EXPECT_TRUE(left.WaitFor(1));
        return ConsumeResult::kSuccess;
      });
  const PushConsumer second = *PushConsumer::Start(
      client, {.group = "second"}, [](const auto&) { return ConsumeResult::kSuccess; });
  ASSERT_TRUE(begun.WaitFor(1));
  EXPECT_TRUE(client.Close());
  EXPECT_THAT(left.bodies(), ElementsAre("second", "first"));
}

TEST(Library, ACallbackCanSendButNotClose) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client, {.group = "senders"});
  std::promise<void> done;
  ASSERT_TRUE(producer.SendAsync({.topic = "orders", .body = "x"}, [&](const auto&) {
    EXPECT_TRUE(producer.Send({.topic = "orders", .body = "y"}).has_value());
    EXPECT_EQ(producer.Close().error().code(), ErrorCode::kInvalidArgument);
    EXPECT_EQ(client.Close().error().code(), ErrorCode::kInvalidArgument);
    done.set_value();
  }));
  done.get_future().wait();
}

// Large bodies are compressed on another thread, and all threads may be in callbacks that send.
TEST(Library, ACallbackCanSendALargeBody) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = *Client::Create({.name_servers = servers.address(), .callback_threads = 1});
  Producer producer = *Producer::Create(client);
  std::promise<bool> sent;
  ASSERT_TRUE(producer.SendAsync({.topic = "orders", .body = "x"}, [&](const auto&) {
    const Message large{.topic = "orders", .body = std::string(100'000, 'x')};
    sent.set_value(producer.Send(large).has_value());
  }));
  EXPECT_TRUE(sent.get_future().get());
}

TEST(Library, AClientMayCloseWhileProducersAreMade) {
  for (int i = 0; i < 100; ++i) {
    Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
    std::thread maker([&] {
      while (Producer::Create(client)) {
      }
    });
    EXPECT_TRUE(client.Close());
    maker.join();
  }
}

// The system gives the ids of threads that have ended to new ones.
TEST(Library, AClosedClientMistakesNoThreadForItsOwn) {
  Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
  Producer producer = *Producer::Create(client);
  EXPECT_TRUE(client.Close());
  std::thread later([&] {
    EXPECT_EQ(producer.Send({.topic = "orders", .body = "x"}).error().code(), ErrorCode::kClosed);
    EXPECT_TRUE(producer.Close());
    EXPECT_TRUE(client.Close());
  });
  later.join();
}

// "Wait, then try again" would never end.
TEST(Library, OneSendMayExceedTheBytesInFlight) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client, {.max_async_bytes = 10});
  std::promise<bool> stored;
  ASSERT_TRUE(producer.SendAsync({.topic = "orders", .body = "eleven byte"},
                                 [&](const auto& sent) { stored.set_value(sent.has_value()); }));
  EXPECT_TRUE(stored.get_future().get());
}

TEST(Library, ASendThatHasEndedMakesRoomForTheNext) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().SetJudge([](const rmq::wire::RemotingCommand& request) {
    return rmq::client::Verdict{.ignore = request.body.text() == "held"};
  });
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer =
      *Producer::Create(client, {.max_async_bytes = 20, .close_grace = milliseconds(0)});
  ASSERT_TRUE(producer.SendAsync({.topic = "orders", .body = "held"}, [](const auto&) {},
                                 {.timeout = seconds(60)}));
  for (int i = 0; i < 3; ++i) {
    std::promise<bool> stored;
    const auto send = [&] {
      return producer
          .SendAsync({.topic = "orders", .body = "8 bytes."},
                     [&](const auto& sent) { stored.set_value(sent.has_value()); })
          .has_value();
    };
    // It has ended when its callback has returned, on another thread.
    bool accepted = send();
    for (int tries = 0; !accepted && tries < 1'000'000; ++tries) {
      std::this_thread::yield();
      accepted = send();
    }
    ASSERT_TRUE(accepted);
    EXPECT_TRUE(stored.get_future().get());
  }
}

// Who is told that a message surely was not stored sends it again.
TEST(Library, TellsABrokenConnectionFromARefusedOne) {
  EXPECT_EQ(internal::ToPublic(rmq::Error(rmq::ErrorCode::kConnectionReset, "")).code(),
            ErrorCode::kConnectionReset);
  EXPECT_EQ(internal::ToPublic(rmq::Error(rmq::ErrorCode::kConnectionRefused, "")).code(),
            ErrorCode::kConnectionRefused);
}

TEST(Library, AClosedConsumerSaysSo) {
  Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
  PushConsumer consumer = *PushConsumer::Start(client, {.group = "g"},
                                               [](const auto&) { return ConsumeResult::kSuccess; });
  ASSERT_TRUE(consumer.Close());
  EXPECT_EQ(consumer.Subscribe("orders", "*").error().code(), ErrorCode::kClosed);
  EXPECT_EQ(consumer.Owned().error().code(), ErrorCode::kClosed);
  EXPECT_TRUE(consumer.Close());
}

// The client's thread stays behind: nobody would ever answer.
TEST(Library, AForkedProcessHasNoClient) {
  Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
  auto producer = std::make_unique<Producer>(*Producer::Create(client, {.max_async_count = 1}));
  std::promise<void> forked;
  ASSERT_TRUE(
      producer->SendAsync({.topic = "orders", .body = "x"},
                          [done = forked.get_future().share()](const auto&) { done.wait(); }));
  const pid_t child = fork();
  if (child == 0) {
    alarm(20);
    const auto sent = producer->Send({.topic = "orders", .body = "x"});
    const auto accepted = producer->SendAsync({.topic = "orders", .body = "x"}, [](const auto&) {});
    producer.reset();
    const bool told = sent.error().code() == ErrorCode::kClosed &&
                      accepted.error().code() == ErrorCode::kClosed && client.Close();
    _exit(told ? 0 : 1);
  }
  forked.set_value();
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

// A user or a container may have no more threads.
TEST(Library, AClientThatGetsNoThreadSaysSo) {
  const pid_t child = fork();
  if (child == 0) {
    const rlimit none{};
    setrlimit(RLIMIT_NPROC, &none);
    if (getuid() == 0 && setuid(65'534) != 0) _exit(2);  // The limit isn't root's.
    const auto client = Client::Create({.name_servers = "127.0.0.1:1"});
    _exit(!client && client.error().code() == ErrorCode::kResourceExhausted ? 0 : 1);
  }
  int status = -1;
  ASSERT_EQ(waitpid(child, &status, 0), child);
  EXPECT_EQ(status, 0);
}

// Threads and processes that a callback starts inherit it.
TEST(Library, ACallbackBlocksTheSignalsThatItsProgramBlocks) {
  sigset_t before;
  sigset_t blocked;
  sigemptyset(&blocked);
  sigaddset(&blocked, SIGUSR1);
  ASSERT_EQ(pthread_sigmask(SIG_SETMASK, &blocked, &before), 0);
  Client client = *Client::Create({.name_servers = "127.0.0.1:1"});
  ASSERT_EQ(pthread_sigmask(SIG_SETMASK, &before, nullptr), 0);
  Producer producer = *Producer::Create(client);
  std::promise<sigset_t> seen;
  const auto look = [&](const auto&) {
    sigset_t now;
    pthread_sigmask(SIG_SETMASK, nullptr, &now);
    seen.set_value(now);
  };
  ASSERT_TRUE(
      producer.SendAsync({.topic = "orders", .body = "x"}, look, {.timeout = milliseconds(200)}));

  const sigset_t mask = seen.get_future().get();
  EXPECT_EQ(sigismember(&mask, SIGUSR1), 1);
  EXPECT_EQ(sigismember(&mask, SIGTERM), 0);
}

// More descriptors than 1,024 break programs that use select().
TEST(Library, LeavesTheProcessAsItIs) {
  rlimit before{};
  ASSERT_EQ(getrlimit(RLIMIT_NOFILE, &before), 0);
  rlimit low = before;
  low.rlim_cur = 512;
  ASSERT_EQ(setrlimit(RLIMIT_NOFILE, &low), 0);
  const auto ignored = std::signal(SIGPIPE, SIG_DFL);

  EXPECT_TRUE(Client::Create({.name_servers = "127.0.0.1:1"})->Close());

  rlimit after{};
  EXPECT_EQ(getrlimit(RLIMIT_NOFILE, &after), 0);
  EXPECT_EQ(after.rlim_cur, 512u);
  EXPECT_EQ(std::signal(SIGPIPE, ignored), SIG_DFL);
  EXPECT_EQ(setrlimit(RLIMIT_NOFILE, &before), 0);
}

TEST(Library, SendsAllThatAMessageSays) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client);
  ASSERT_TRUE(producer
                  .Send({.topic = "orders",
                         .body = "x",
                         .tags = "paid",
                         .keys = {"k1", "k2"},
                         .sharding_key = "customer",
                         .delay_level = 3,
                         .wait_store_ok = false,
                         .flag = 7,
                         .properties = {{"color", "red"}}})
                  .has_value());
  EXPECT_TRUE(client.Close());
  servers.Stop();
  const auto& header = servers.broker().sends().at(0);
  const rmq::wire::PropertiesView properties(header.properties);
  EXPECT_EQ(header.flag, 7);
  EXPECT_EQ(properties.Find(rmq::wire::kPropertyTags), "paid");
  EXPECT_EQ(properties.Find(rmq::wire::kPropertyKeys), "k1 k2");
  EXPECT_EQ(properties.Find(rmq::wire::kPropertyShardingKey), "customer");
  EXPECT_EQ(properties.Find(rmq::wire::kPropertyDelayTimeLevel), "3");
  EXPECT_EQ(properties.Find(rmq::wire::kPropertyWaitStoreMsgOk), "false");
  EXPECT_EQ(properties.Find("color"), "red");
}

TEST(Library, SendsTheTimeOfDelivery) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client);
  const Time time{seconds(4'000'000'000)};
  EXPECT_TRUE(producer.Send({.topic = "orders", .body = "x", .deliver_time = time}));
  EXPECT_TRUE(client.Close());
  servers.Stop();
  const rmq::wire::PropertiesView properties(servers.broker().sends().at(0).properties);
  EXPECT_EQ(properties.Find(rmq::wire::kPropertyTimerDeliverMs), "4000000000000");
}

TEST(Library, ASendHasNoMoreTimeThanItIsGiven) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client);
  EXPECT_FALSE(producer.Send({.topic = "orders", .body = "x"}, {.timeout = milliseconds(0)}));
}

TEST(Library, SendsToTheQueueThatItIsTold) {
  Servers servers;
  servers.broker().AddTopic("orders", 4);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client);
  const MessageQueue last{.topic = "orders", .broker_name = "broker-a", .queue_id = 3};
  const auto third = [](const std::vector<MessageQueue>&) -> size_t { return 2; };
  for (int i = 0; i < 2; ++i) {
    EXPECT_EQ(producer.Send({.topic = "orders", .body = "x"}, {.queue = last})->queue.queue_id, 3);
    EXPECT_EQ(producer.Send({.topic = "orders", .body = "x"}, {.selector = third})->queue.queue_id,
              2);
  }
}

TEST(Library, TriesAsOftenAsItIsTold) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().SetJudge(rmq::client::Only({rmq::wire::RequestCode::kSendMessageV2},
                                              {.refuse = rmq::wire::ResponseCode::kSystemBusy}));
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client, {.retries = 0});
  EXPECT_FALSE(producer.Send({.topic = "orders", .body = "x"}).has_value());
  EXPECT_TRUE(client.Close());
  servers.Stop();
  EXPECT_EQ(servers.broker().received(rmq::wire::RequestCode::kSendMessageV2), 1);
}

TEST(Library, BroadcastsIfItIsTold) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "x");
  servers.Start();
  Client client = ClientOf(servers);
  Collected collected;
  const std::string directory = testing::TempDir() + "rmq-library-" + std::to_string(getpid());
  PushConsumer consumer = *PushConsumer::Start(client,
                                               {.group = "billing",
                                                .subscriptions = {{"orders", "*"}},
                                                .broadcasting = true,
                                                .offset_directory = directory,
                                                .from = ConsumeFrom::kFirstOffset},
                                               [&](const std::vector<MessageExt>& messages) {
                                                 collected.Add(messages.front().body);
                                                 return ConsumeResult::kSuccess;
                                               });
  EXPECT_TRUE(collected.WaitFor(1));
  EXPECT_TRUE(consumer.Close());
  servers.Stop();
  // The members of a group that shares its queues commit there.
  EXPECT_EQ(servers.broker().Committed("billing", "orders", 0), std::nullopt);
  std::filesystem::remove_all(directory);
}

TEST(Library, ConsumesInOrderAndGivesUpWhenItIsTold) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "bad");
  servers.broker().Append("orders", 0, "good");
  servers.Start();
  Client client = ClientOf(servers);
  Collected collected;
  const auto listener = [&](const std::vector<MessageExt>& messages) {
    collected.Add(messages.front().body);
    return messages.front().body == "bad" ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
  };
  PushConsumer consumer = *PushConsumer::Start(client,
                                               {.group = "billing",
                                                .subscriptions = {{"orders", "*"}},
                                                .orderly = true,
                                                .from = ConsumeFrom::kFirstOffset,
                                                .max_reconsume = 0},
                                               listener);
  EXPECT_TRUE(collected.WaitFor(2));
  EXPECT_TRUE(consumer.Close());
  servers.Stop();
  EXPECT_THAT(collected.bodies(), ElementsAre("bad", "good"));
  EXPECT_GT(servers.broker().received(rmq::wire::RequestCode::kLockBatchMq), 0);
  EXPECT_THAT(servers.broker().Bodies("%DLQ%billing", 0), ElementsAre("bad"));
}

// CLIENT-72, CLIENT-73.
TEST(Library, SendsInTransactions) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  TransactionProducer producer = *TransactionProducer::Create(
      client, {.group = "shop"}, [](const MessageExt&) { return TransactionState::kCommit; });
  const std::thread::id self = std::this_thread::get_id();

  std::string stored_as;
  const auto sent = producer.Send({.topic = "orders", .body = "book"},
                                  [&](const Message& message, const std::string& msg_id) {
                                    EXPECT_EQ(message.body, "book");
                                    // As a database's connection may want it.
                                    EXPECT_EQ(std::this_thread::get_id(), self);
                                    stored_as = msg_id;
                                    return TransactionState::kCommit;
                                  });
  const auto undone =
      producer.Send({.topic = "orders", .body = "pen"},
                    [](const auto&, const auto&) { return TransactionState::kRollback; });
  const auto thrown = producer.Send(
      {.topic = "orders", .body = "ink"},
      [](const auto&, const auto&) -> TransactionState { throw std::runtime_error("no"); });

  ASSERT_TRUE(sent.has_value()) << sent.error().ToString();
  EXPECT_EQ(sent->state, TransactionState::kCommit);
  EXPECT_EQ(sent->sent.msg_id, stored_as);
  EXPECT_EQ(undone->state, TransactionState::kRollback);
  EXPECT_EQ(thrown->state, TransactionState::kUnknown);
  EXPECT_EQ(producer.Send({.topic = "orders", .body = "x"}, nullptr).error().code(),
            ErrorCode::kInvalidArgument);
  EXPECT_TRUE(client.Close());
  servers.Stop();
  EXPECT_THAT(servers.broker().Bodies("orders", 0), ElementsAre("book"));
}

// Nobody waits for himself.
TEST(Library, ATransactionCanSendButNotClose) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = *Client::Create({.name_servers = servers.address(), .callback_threads = 1});
  Producer outer = *Producer::Create(client);
  TransactionProducer producer = *TransactionProducer::Create(
      client, {.group = "shop"}, [](const MessageExt&) { return TransactionState::kCommit; });
  std::promise<void> done;
  // Within a callback, whose thread it borrows.
  ASSERT_TRUE(outer.SendAsync({.topic = "orders", .body = "x"}, [&](const auto&) {
    const auto sent =
        producer.Send({.topic = "orders", .body = "y"}, [&](const auto&, const auto&) {
          EXPECT_TRUE(outer.Send({.topic = "orders", .body = "z"}).has_value());
          EXPECT_EQ(producer.Close().error().code(), ErrorCode::kInvalidArgument);
          return TransactionState::kCommit;
        });
    EXPECT_TRUE(sent.has_value());
    EXPECT_EQ(producer.Close().error().code(), ErrorCode::kInvalidArgument);
    EXPECT_EQ(client.Close().error().code(), ErrorCode::kInvalidArgument);
    done.set_value();
  }));
  done.get_future().wait();
  EXPECT_TRUE(producer.Close());
  EXPECT_EQ(producer
                .Send({.topic = "orders", .body = "x"},
                      [](const auto&, const auto&) { return TransactionState::kCommit; })
                .error()
                .code(),
            ErrorCode::kClosed);
}

TEST(Library, CloseWaitsForATransaction) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  TransactionProducer producer =
      *TransactionProducer::Create(client, {.group = "shop", .close_grace = milliseconds(1)},
                                   [](const MessageExt&) { return TransactionState::kUnknown; });
  std::promise<void> begun;
  std::promise<void> end;
  std::atomic<bool> ended = false;
  std::thread sender([&] {
    const auto sent =
        producer.Send({.topic = "orders", .body = "book"}, [&](const auto&, const auto&) {
          begun.set_value();
          end.get_future().wait();
          ended = true;
          return TransactionState::kCommit;
        });
    EXPECT_TRUE(sent.has_value());
  });
  begun.get_future().wait();
  std::thread closer([&] {
    EXPECT_TRUE(client.Close());
    EXPECT_TRUE(ended);
  });
  end.set_value();
  closer.join();
  sender.join();
  servers.Stop();
  EXPECT_THAT(servers.broker().Bodies("orders", 0), ElementsAre("book"));
}

// CLIENT-73.
TEST(Library, AnswersWhatBrokersAskAboutTransactions) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Collected checked;
  TransactionProducer producer = *TransactionProducer::Create(client, {.group = "shop"},
                                                              [&](const MessageExt& message) {
                                                                checked.Add(message.msg_id);
                                                                if (message.tags() == "bad")
                                                                  throw std::runtime_error("no");
                                                                return TransactionState::kCommit;
                                                              },
                                                              {.topics = {"orders"}});
  const auto unknown = [](const auto&, const auto&) { return TransactionState::kUnknown; };
  const auto good = producer.Send({.topic = "orders", .body = "good"}, unknown);
  const auto bad = producer.Send({.topic = "orders", .body = "bad", .tags = "bad"}, unknown);
  servers.Post([&] {
    servers.broker().CheckTransaction(client.client_id(), 0);
    servers.broker().CheckTransaction(client.client_id(), 1);
  });
  EXPECT_TRUE(checked.WaitFor(2));
  EXPECT_TRUE(client.Close());
  servers.Stop();
  EXPECT_THAT(checked.bodies(), ElementsAre(good->sent.msg_id, bad->sent.msg_id));
  EXPECT_THAT(servers.broker().Bodies("orders", 0), ElementsAre("good"));
}

// CLIENT-80, CLIENT-81.
TEST(Library, SendsLaterAndTakesBack) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.Start();
  Client client = ClientOf(servers);
  Producer producer = *Producer::Create(client);
  const auto kept =
      producer.Send({.topic = "orders", .body = "x", .delay = std::chrono::minutes(90)});
  const auto recalled = producer.Send(
      {.topic = "orders", .body = "y", .deliver_time = std::chrono::system_clock::from_time_t(1)});
  ASSERT_TRUE(kept.has_value() && recalled.has_value());
  EXPECT_EQ(*producer.Recall(recalled->recall_handle), recalled->msg_id);
  EXPECT_EQ(producer.Recall("nonsense").error().code(), ErrorCode::kInvalidArgument);
  EXPECT_TRUE(client.Close());
  servers.Stop();
  EXPECT_THAT(servers.broker().timed(), ElementsAre(kept->msg_id));
  EXPECT_THAT(servers.broker().sends().at(0).properties, HasSubstr("TIMER_DELAY_MS\x01"
                                                                   "5400000"));
  EXPECT_THAT(servers.broker().sends().at(1).properties, HasSubstr("TIMER_DELIVER_MS\x01"
                                                                   "1000"));
}

// CLIENT-47.
TEST(Library, AListenerMaySayWhenMessagesComeAgain) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "good");
  servers.broker().Append("orders", 0, "bad");
  servers.Start();
  Client client = ClientOf(servers);
  Collected collected;
  PushConsumer consumer = *PushConsumer::StartWithContext(
      client,
      {.group = "billing", .subscriptions = {{"orders", "*"}}, .from = ConsumeFrom::kFirstOffset},
      [&](const std::vector<MessageExt>& messages, ConsumeContext& context) {
        EXPECT_EQ(context.queue.topic, "orders");
        collected.Add(messages.front().body);
        if (messages.front().body == "good") return ConsumeResult::kSuccess;
        context.delay_level = -1;
        return ConsumeResult::kRetry;
      });
  EXPECT_TRUE(collected.WaitFor(2));
  EXPECT_TRUE(consumer.Close());
  servers.Stop();
  EXPECT_THAT(servers.broker().Bodies("%DLQ%billing", 0), ElementsAre("bad"));
}

// CLIENT-53.
TEST(Library, AListenerInOrderMaySayHowLongItsQueueStandsStill) {
  Servers servers;
  servers.broker().AddTopic("orders", 1);
  servers.broker().Append("orders", 0, "x");
  servers.Start();
  Client client = ClientOf(servers);
  Collected collected;
  PushConsumer consumer = *PushConsumer::StartWithContext(
      client,
      {.group = "billing",
       .subscriptions = {{"orders", "*"}},
       .orderly = true,
       .from = ConsumeFrom::kFirstOffset,
       .suspend = std::chrono::hours(1)},
      [&](const std::vector<MessageExt>& messages, ConsumeContext& context) {
        collected.Add(messages.front().body);
        context.suspend = milliseconds(0);
        return collected.bodies().size() < 5 ? ConsumeResult::kRetry : ConsumeResult::kSuccess;
      });
  EXPECT_TRUE(collected.WaitFor(5));
}

}  // namespace
}  // namespace rocketmq
