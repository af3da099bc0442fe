// ApacheSurveyor makes surveys (wire/survey.h) of a broker that has none, from the answers that
// Apache's tools get. Those come for one topic or group at a time, so each survey asks for a few
// dozen: the most overdue first, and the busy ones more often. Rule CONSOLE-5.
//
// One for each such broker, used by one fiber at a time.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "client/admin/admin.h"
#include "wire/survey.h"

namespace rmq::console {

class ApacheSurveyor {
 public:
  ApacheSurveyor(client::ClientInstance& client, std::string address)
      : client_(client), address_(std::move(address)) {}

  // The rows that it has asked for since the last survey that succeeded. Identity and all of the
  // status but fileReservedTime are left to the caller. `hurry`: settings or tables were changed.
  // Fails if the broker does not answer.
  Result<wire::BrokerSurvey> Survey(Context& ctx, bool with_tables, bool hurry);

 private:
  template <typename Row>
  struct Entry {
    Row row;
    Tick due;
    bool fresh = true;
  };
  struct Group : Entry<wire::SurveyedGroup> {
    std::map<std::string, wire::ConsumerRunningInfo> told;  // by its members
    Tick members_due;
  };

  Result<void> AskForTables(Context& ctx);
  Result<void> AskForOverdue(Context& ctx);
  Result<void> AskForTopic(Context& ctx, Entry<wire::SurveyedTopic>& topic);
  Result<void> AskForGroup(Context& ctx, Group& group);
  Result<void> AskForProgress(Context& ctx, wire::SurveyedGroup& row);
  void AskMembers(Context& ctx, Group& group);

  client::ClientInstance& client_;
  const std::string address_;
  client::TextMap config_;
  Tick config_due_;
  Tick tables_due_;
  int asked_ = 0;  // in this survey
  bool whole_ = true;
  std::map<std::string, Entry<wire::SurveyedTopic>> topics_;
  std::map<std::string, Group> groups_;
  std::vector<std::string> gone_topics_;
  std::vector<std::string> gone_groups_;
};

}  // namespace rmq::console
