#include "proxy/needs.h"

#include <set>
#include <string_view>

namespace rmq::proxy {
namespace {

void AddTopicNeed(const v2::Resource& topic, access::Actions actions, access::Question& question) {
  question.Add(access::ResourceType::kTopic, topic.name(), actions);
}

// Producers name none.
void AddGroupNeed(const v2::Resource& group, access::Question& question) {
  if (!group.name().empty()) question.Add(access::ResourceType::kGroup, group.name(), access::kSub);
}

}  // namespace

void AddNeeds(const v2::QueryRouteRequest& request, access::Question& question) {
  AddTopicNeed(request.topic(), access::kPub | access::kSub, question);
}

void AddNeeds(const v2::SendMessageRequest& request, access::Question& question) {
  std::set<std::string_view> topics;
  for (const v2::Message& message : request.messages()) {
    if (topics.insert(message.topic().name()).second)
      AddTopicNeed(message.topic(), access::kPub, question);
  }
}

void AddNeeds(const v2::RecallMessageRequest& request, access::Question& question) {
  AddTopicNeed(request.topic(), access::kPub, question);
}

void AddNeeds(const v2::EndTransactionRequest& request, access::Question& question) {
  AddTopicNeed(request.topic(), access::kPub, question);
}

void AddNeeds(const v2::ReceiveMessageRequest& request, access::Question& question) {
  AddGroupNeed(request.group(), question);
  AddTopicNeed(request.message_queue().topic(), access::kSub, question);
}

void AddNeeds(const v2::TelemetryCommand& command, access::Question& question) {
  const v2::Settings& settings = command.settings();
  for (const v2::Resource& topic : settings.publishing().topics())
    AddTopicNeed(topic, access::kPub, question);
  AddGroupNeed(settings.subscription().group(), question);
  for (const v2::SubscriptionEntry& entry : settings.subscription().subscriptions()) {
    AddTopicNeed(entry.topic(), access::kSub, question);
  }
}

void AddNeeds(const v2::HeartbeatRequest& request, access::Question& question) {
  AddGroupNeed(request.group(), question);
}

void AddNeeds(const v2::NotifyClientTerminationRequest& request, access::Question& question) {
  AddGroupNeed(request.group(), question);
}

}  // namespace rmq::proxy
