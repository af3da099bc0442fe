// ResendDetector tells resent dead letters from retries at one broker, whichever tool has resent
// them. Both are messages of a retry topic, but only a resent one has no failed attempt. Reading
// all of them would cost too much, so the newest message stands for all that have come since the
// last survey. The Poller owns one for each broker. Rule CONSOLE-69.
#pragma once

#include <functional>
#include <map>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "wire/survey.h"

namespace rmq::console {

class ResendDetector {
 public:
  // Returns the retry topics of `survey` whose newest message is a resent dead letter. A message
  // that can't be read within half a second counts as a retry. Pass it each survey, because
  // a survey holds only what has changed.
  std::vector<std::string> Detect(Context& ctx, client::ClientInstance& client,
                                  const std::string& address, const wire::BrokerSurvey& survey);

 private:
  struct Newest {
    int64_t end = 0;  // of the queue, when the message was read
    bool is_resend = false;
  };

  void NoteDeadLetterTopics(const wire::BrokerSurvey& survey);

  // By retry topic. Only a consumer group that has a dead-letter topic has an entry.
  std::map<std::string, Newest, std::less<>> newest_;
  Tick refused_until_;
};

}  // namespace rmq::console
