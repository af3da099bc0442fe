#include "proxy/consumer_status.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "filter/tag_expression.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/json_bean.h"

namespace rmq::proxy {
namespace {

constexpr size_t kMostAwaitedStacks = 1000;
constexpr seconds kStacksTimeout{2};

wire::SubscriptionData SubscriptionOf(const std::string& topic, const v2::FilterExpression& filter,
                                      int64_t version) {
  wire::SubscriptionData data{
      .sub_string = ValidUtf8(filter.expression()), .sub_version = version, .topic = topic};
  if (filter.type() == v2::SQL) {
    data.expression_type = "SQL92";
  } else if (const auto tags = filter::TagExpression::Parse(data.sub_string); tags.has_value()) {
    data.tags_set.insert(tags->tags().begin(), tags->tags().end());
    for (const int64_t code : tags->codes()) data.code_set.insert(static_cast<int32_t>(code));
  }
  return data;
}

void ReplyWithStatus(remoting::Connection& connection, const wire::RemotingCommand& request,
                     const Client& client, std::optional<std::string> stacks) {
  wire::ConsumerRunningInfo info;
  info.jstack = std::move(stacks);
  // Apache's mqadmin fails without these two.
  info.properties["PROP_CONSUME_TYPE"] = "CONSUME_POP";
  info.properties["PROP_CONSUMER_START_TIMESTAMP"] = fmt::to_string(client.entered_at.ms);
  info.subscription_set = SubscriptionsOf(client);
  wire::RemotingCommand response = wire::MakeResponse(request, wire::ResponseCode::kSuccess);
  response.body = Bytes::Copy(wire::ToJson(info));
  connection.Reply(request, std::move(response));
}

}  // namespace

std::vector<wire::SubscriptionData> SubscriptionsOf(const Client& client) {
  std::vector<wire::SubscriptionData> all;
  all.reserve(client.subscriptions.size());
  for (const auto& [topic, subscription] : client.subscriptions) {
    all.push_back(SubscriptionOf(topic, subscription.filter, client.subscriptions_version));
  }
  return all;
}

void ConsumerStatus::Ask(const std::shared_ptr<remoting::Connection>& connection,
                         wire::RemotingCommand request) {
  const auto refuse = [&](const std::string& why) {
    connection->Reply(request, wire::MakeResponse(request, wire::ResponseCode::kSystemError, why));
  };
  const auto header = wire::DecodeHeader<wire::GetConsumerRunningInfoRequestHeader>(request);
  if (!header.has_value()) return refuse(header.error().ToString());
  const ClientPtr client = clients_.FindMember(header->consumer_group, header->client_id);
  if (client == nullptr) return refuse("the consumer has left its proxy");
  if (!header->jstack_enable) return ReplyWithStatus(*connection, request, *client, std::nullopt);
  if (!client->has_telemetry() || !client->telemetry->has_room()) {
    return ReplyWithStatus(*connection, request, *client,
                           "The client has no Telemetry stream at this proxy that takes commands.");
  }
  if (waiting_.size() >= kMostAwaitedStacks) return refuse("too many requests wait for stacks");

  const auto question = waiting_.try_emplace(fmt::to_string(++last_nonce_), executor_).first;
  question->second.connection = connection;
  question->second.request = std::move(request);
  question->second.client = client;
  question->second.timeout.Arm(executor_.Now() + kStacksTimeout, [this, question] {
    Answer(question, "The client has sent no stack trace in time.");
  });
  v2::TelemetryCommand command;
  SetStatus(*command.mutable_status(), {});
  command.mutable_print_thread_stack_trace_command()->set_nonce(question->first);
  client->telemetry->Write(Framed(command));
}

void ConsumerStatus::TakeStacks(const Client& client, const v2::ThreadStackTrace& trace) {
  const auto question = waiting_.find(trace.nonce());
  if (question == waiting_.end() || question->second.client.get() != &client) return;
  Answer(question, ValidUtf8(trace.thread_stack_trace()));
}

void ConsumerStatus::Answer(Questions::iterator question, std::string stacks) {
  const auto answered = waiting_.extract(question);
  const Question& own = answered.mapped();
  ReplyWithStatus(*own.connection, own.request, *own.client, std::move(stacks));
}

}  // namespace rmq::proxy
