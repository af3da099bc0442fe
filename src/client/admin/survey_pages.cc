#include "client/admin/survey_pages.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "client/admin/admin_call.h"

namespace rmq::client {
namespace {

constexpr int kMostSurveyPages = 1000;

// The last word on each row, from all pages. Empty: it has gone.
template <typename Row>
class JoinedRows {
 public:
  void Add(std::vector<Row> rows, const std::vector<std::string>& gone) {
    for (const std::string& name : gone) rows_[name].reset();
    for (Row& row : rows) {
      std::optional<Row>& place = rows_[row.name];
      place = std::move(row);
    }
  }
  void MoveTo(std::vector<Row>& rows, std::vector<std::string>& gone) {
    for (auto& [name, row] : rows_) {
      if (row.has_value()) {
        rows.push_back(*std::move(row));
      } else {
        gone.push_back(name);
      }
    }
  }

 private:
  std::map<std::string, std::optional<Row>> rows_;
};

Result<wire::BrokerSurvey> DecodePage(Context& ctx, const wire::RemotingCommand& response) {
  Result<wire::BrokerSurvey> page;
  ctx.executor().Offload(
      ctx, [&] { page = wire::FromJson<wire::BrokerSurvey>(response.body, kAdminJsonLimits); });
  return page;
}

}  // namespace

Result<wire::RemotingCommand> AskForSurvey(Context& ctx, ClientInstance& client,
                                           const std::string& address, const std::string& version) {
  wire::RemotingCommand request = wire::MakeRequest(wire::RequestCode::kGetBrokerRuntimeInfo);
  request.ext_fields.Set(wire::kSurveyField, version.empty() ? "none" : version);
  return AskServer(ctx, client, address, std::move(request), "status");
}

Result<wire::BrokerSurvey> ReadSurvey(Context& ctx, ClientInstance& client,
                                      const std::string& address,
                                      const wire::RemotingCommand& response) {
  JoinedRows<wire::SurveyedTopic> topics;
  JoinedRows<wire::SurveyedGroup> groups;
  bool is_whole = false;
  int64_t work = 0;
  RMQ_TRY(wire::BrokerSurvey page, DecodePage(ctx, response));
  for (int count = 1;; ++count) {
    if (page.whole) {  // The broker has begun anew, if this is not the first page.
      topics = {};
      groups = {};
      is_whole = true;
    }
    topics.Add(std::exchange(page.topics, {}), std::exchange(page.gone_topics, {}));
    groups.Add(std::exchange(page.groups, {}), std::exchange(page.gone_groups, {}));
    work += std::clamp<int64_t>(page.work, 0, INT32_MAX);
    if (!page.more) break;
    if (count == kMostSurveyPages) {
      return Fail(ErrorCode::kResourceExhausted,
                  fmt::format("its status has more than {} pages", kMostSurveyPages));
    }
    RMQ_TRY(const auto next, AskForSurvey(ctx, client, address, page.version));
    RMQ_TRY(page, DecodePage(ctx, next));
  }
  topics.MoveTo(page.topics, page.gone_topics);
  groups.MoveTo(page.groups, page.gone_groups);
  page.whole = is_whole;
  page.work = work;
  return page;
}

}  // namespace rmq::client
