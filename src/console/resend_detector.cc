#include "console/resend_detector.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "client/admin/admin_cluster.h"
#include "client/admin/admin_messages.h"
#include "client/answer_error.h"
#include "console/state.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr size_t kMostReadsOfRetries = 32;  // for one survey
constexpr milliseconds kTimeToReadRetries{500};
// A broker logs each attempt of a user without the permission.
constexpr minutes kPauseAfterRefusedRetryRead{5};

// A dead letter is always resent to queue 0.
wire::SurveyedQueue QueueOfResends(const wire::SurveyedTopic& topic) {
  return QueueOf(topic, 0);
}

// A broker learns the time of the last write only after it has seen the queue grow.
int64_t RecencyOfRetries(const wire::SurveyedTopic* topic) {
  const int64_t last_write = QueueOfResends(*topic).last_write;
  return last_write > 0 ? last_write : INT64_MAX;
}

std::string RetryTopicBeside(std::string_view dead_letter_topic) {
  return wire::RetryTopic(dead_letter_topic.substr(wire::kDlqTopicPrefix.size()));
}

}  // namespace

std::vector<std::string> ResendDetector::Detect(Context& ctx, client::ClientInstance& client,
                                                const std::string& address,
                                                const wire::BrokerSurvey& survey) {
  NoteDeadLetterTopics(survey);
  std::vector<std::string> resent;
  std::vector<const wire::SurveyedTopic*> unread;
  for (const wire::SurveyedTopic& topic : survey.topics) {
    const auto known = newest_.find(topic.name);
    if (known == newest_.end()) continue;
    const wire::SurveyedQueue queue = QueueOfResends(topic);
    if (queue.max != known->second.end) known->second = {};
    if (known->second.is_resend) resent.push_back(topic.name);
    if (known->second.end == 0 && queue.max > queue.min && queue.max > 0) unread.push_back(&topic);
  }
  if (unread.empty() || ctx.Now() < refused_until_) return resent;

  std::ranges::stable_sort(unread, std::greater(), RecencyOfRetries);
  unread.resize(std::min(unread.size(), kMostReadsOfRetries));
  Context brief = ctx.WithTimeout(kTimeToReadRetries);
  const auto slices =
      client::AskEach(brief, unread, [&](Context& own, const wire::SurveyedTopic* topic) {
        return client::ReadQueueSlice(own, client, address, {topic->name, survey.name, 0},
                                      {QueueOfResends(*topic).max - 1}, 1);
      });
  for (size_t i = 0; i < unread.size(); ++i) {
    if (!slices[i].has_value()) {
      if (client::IsAnswer(slices[i].error(), wire::ResponseCode::kNoPermission)) {
        refused_until_ = ctx.Now() + kPauseAfterRefusedRetryRead;
      }
      continue;
    }
    if (slices[i]->messages.empty()) continue;
    const bool is_resend = slices[i]->messages.front()->reconsume_times == 0;
    newest_[unread[i]->name] = {.end = QueueOfResends(*unread[i]).max, .is_resend = is_resend};
    if (is_resend) resent.push_back(unread[i]->name);
  }
  return resent;
}

void ResendDetector::NoteDeadLetterTopics(const wire::BrokerSurvey& survey) {
  auto before = survey.whole ? std::exchange(newest_, {}) : decltype(newest_)();
  for (const std::string& name : survey.gone_topics) {
    if (wire::IsDlqTopic(name)) newest_.erase(RetryTopicBeside(name));
  }
  for (const wire::SurveyedTopic& topic : survey.topics) {
    if (!wire::IsDlqTopic(topic.name)) continue;
    const std::string retries = RetryTopicBeside(topic.name);
    newest_.try_emplace(retries, before[retries]);
  }
}

}  // namespace rmq::console
