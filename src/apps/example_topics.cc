#include "apps/example_topics.h"

#include <string_view>
#include <utility>

#include "client/admin/admin_topics.h"
#include "client/client_instance.h"

namespace rmq::apps {
namespace {

constexpr std::pair<std::string_view, std::string_view> kExampleTopics[] = {
    {"TestTopic", "NORMAL"},       {"yourTopic", "NORMAL"},
    {"yourNormalTopic", "NORMAL"}, {"yourFifoTopic", "FIFO"},
    {"yourDelayTopic", "DELAY"},   {"yourTransactionTopic", "TRANSACTION"}};
constexpr int32_t kExampleQueues = 4;

Result<void> MakeMissingTopics(Context& ctx, client::ClientInstance& client,
                               const std::string& broker) {
  RMQ_TRY(const auto existing, client::FetchAllTopicConfigs(ctx, client, broker));
  for (const auto& [name, type] : kExampleTopics) {
    if (existing.topic_config_table.contains(std::string(name))) continue;
    RMQ_TRY(client::CreateTopic(ctx, client, broker,
                                {.attributes = {{"+message.type", std::string(type)}},
                                 .read_queue_nums = kExampleQueues,
                                 .topic_name = std::string(name),
                                 .write_queue_nums = kExampleQueues}));
  }
  return {};
}

}  // namespace

Result<void> MakeExampleTopics(Context& ctx, runtime::Runtime& runtime,
                               const std::string& name_server, const std::string& broker,
                               const access::Credentials& credentials) {
  RMQ_TRY(const auto client, client::ClientInstance::Create(runtime, {.name_servers = name_server,
                                                                      .credentials = credentials}));
  Result<void> made = MakeMissingTopics(ctx, *client, broker);
  client->Close(ctx);
  return made;
}

}  // namespace rmq::apps
