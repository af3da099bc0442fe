// The subcommands that list and resend the dead letters of a consumer group. Rule MQADMIN-34.
#include <algorithm>
#include <map>
#include <set>

#include "apps/mqadmin/lookups.h"
#include "apps/mqadmin/messages.h"
#include "apps/mqadmin/queue_ranges.h"
#include "client/admin/message_origin.h"
#include "client/admin/resend.h"
#include "client/admin/survey_pages.h"
#include "wire/name_rules.h"

namespace rmq::mqadmin {
namespace {

// The dead letters that the consumer group has now, between the times of -b and -e.
Result<std::vector<QueueRange>> ChooseDeadLetters(Context& ctx, Session& s) {
  const std::string group = s.args.Text("g");
  RMQ_TRY(wire::ValidateGroup(group));
  auto ranges = ChooseRanges(ctx, s, wire::DlqTopic(group), {.since = "b"});
  if (ranges.has_value() || ranges.error().code() != ErrorCode::kNotFound) return ranges;
  // Brokers create the topic with the first dead letter.
  RMQ_TRY(const Brokers brokers, s.OfCluster(ctx, "", Roles::kOneOfEachName));
  RMQ_TRY(FindGroup(ctx, s, brokers, group, IfDenied::kSkipBroker));
  return {};
}

Result<void> ListDeadLetters(Context& ctx, Session& s) {
  RMQ_TRY(const std::vector<QueueRange> ranges, ChooseDeadLetters(ctx, s));
  const auto line = [&](const auto&... cells) {
    s.out.Print("{:<34}  {:<19}  {:<24}  {:<16}  {}\n", cells...);
  };
  line("#Message ID", "#Dead Since", "#Topic", "#Keys", "#Body");
  for (const QueueRange& range : ranges) {
    ReadRange(ctx, s, range, "*", [&](const client::QueueSlice& slice) {
      for (const client::MessagePtr& message : slice.messages) {
        constexpr size_t kShownBytes = 60;
        const std::string_view body = message->body.text();
        const std::string origin = client::OriginOf(*message);
        line(message->msg_id, SecondText(s.clock(), message->store_time.ms), origin,
             message->keys().empty() ? "-" : message->keys(),
             fmt::format("{}{}", body.substr(0, kShownBytes),
                         body.size() > kShownBytes ? "..." : ""));
        if (!s.out.json()) continue;
        s.out.Row(MessageJson(*message, body, JsonObject({{"originTopic", origin}})));
      }
    });
  }
  return {};
}

// Apache's broker has no status snapshot. For it, the result has no version and only this consumer
// group, with the way in which its members consume.
Result<wire::BrokerSurvey> SurveyOf(Context& ctx, Session& s, const BrokerNode& broker,
                                    const std::string& group) {
  if (broker.id != wire::kMasterId) return Fail(ErrorCode::kUnavailable, "it has no master");
  RMQ_TRY(const auto response, client::AskForSurvey(ctx, s.client(), broker.address, ""));
  if (response.ext_fields.Find(wire::kSurveyField).has_value()) {
    return client::ReadSurvey(ctx, s.client(), broker.address, response);
  }
  RMQ_TRY(const auto members,
          OrEmpty(client::FetchConsumerConnections(ctx, s.client(), broker.address, group)));
  return wire::BrokerSurvey{
      .groups = {{.name = group, .consume_type = static_cast<int32_t>(members.consume_type)}}};
}

// Resends dead letters at the masters that have told how their consumer group consumes.
class Resender {
 public:
  explicit Resender(Session& session) : session_(session), group_(session.args.Text("g")) {}

  // A master that fails is reported. kRejected: the members would never get a copy.
  Result<void> AskMasters(Context& ctx, const std::vector<QueueRange>& ranges) {
    std::set<BrokerNode> masters;
    for (const QueueRange& range : ranges) masters.insert(range.broker);
    surveys_.insert_range(session_.Each(ctx, {masters.begin(), masters.end()},
                                        [&](Context& own, const BrokerNode& asked) {
                                          return SurveyOf(own, session_, asked, group_);
                                        }));
    std::vector<client::GroupAtBroker> parts;
    for (const auto& [master, survey] : surveys_) {
      for (const wire::SurveyedTopic& topic : survey.topics) topics_.insert(topic.name);
      const auto row = std::ranges::find(survey.groups, group_, &wire::SurveyedGroup::name);
      if (row == survey.groups.end()) continue;
      parts.push_back({master.address, &*row});
      pops_ = pops_ || row->consume_type == static_cast<int32_t>(wire::ConsumeType::kPop);
    }
    return pops_ ? client::CheckPopsWithoutOrder(ctx, session_.client(), parts) : Result<void>();
  }

  bool CanResendAt(const BrokerNode& master) const {
    return surveys_.contains(master) && !session_.IsSilent(master);
  }

  // Prints the outcome. REQUIRES: CanResendAt(master).
  void Resend(Context& ctx, const BrokerNode& master, const client::MessageExt& dead_letter) {
    if (const Result<void> sent = Send(ctx, master, dead_letter); !sent.has_value()) {
      return session_.Failed(master, WithContext(sent.error(), "message " + dead_letter.msg_id));
    }
    session_.out.Print("resent {}\n", dead_letter.msg_id);
    session_.out.Row({{"msgId", dead_letter.msg_id},
                      {"originTopic", client::OriginOf(dead_letter)},
                      {"brokerName", master.name},
                      {"queueOffset", dead_letter.queue_offset.value}});
  }

 private:
  Result<void> Send(Context& ctx, const BrokerNode& master, const client::MessageExt& dead_letter) {
    const client::ResendTarget target{
        .group = group_,
        .pops = pops_,
        .address = master.address,
        .is_ours = !surveys_.at(master).version.empty(),
        .other_owner = [this](std::string_view topic) { return OtherOwnerOf(topic); }};
    RMQ_TRY(const client::PreparedResend resend,
            client::PrepareResend(ctx, session_.client(), {.group = "MQADMIN_PRODUCER"}, target,
                                  dead_letter));
    RMQ_TRY(
        const client::StoredCopy copy,
        client::SendToBroker(ctx, session_.client(), master.address, resend.request, resend.queue));
    if (copy.code == wire::ResponseCode::kSuccess) return {};
    return Fail(ErrorCode::kRejected, fmt::format("its copy is stored but may be lost ({})",
                                                  wire::ResponseCodeName(copy.code)));
  }

  std::optional<std::string_view> OtherOwnerOf(std::string_view retry_topic) const {
    const auto exists = [this](std::string_view topic) { return topics_.contains(topic); };
    for (const auto& [master, survey] : surveys_) {
      for (const wire::SurveyedGroup& other : survey.groups) {
        if (other.name == group_) continue;
        if (client::MayOwnRetryTopic(other.name, retry_topic, exists)) return other.name;
      }
    }
    return std::nullopt;
  }

  Session& session_;
  const std::string group_;
  std::map<BrokerNode, wire::BrokerSurvey> surveys_;
  std::set<std::string_view> topics_;  // These are views of the names in `surveys_`.
  bool pops_ = false;
};

Result<void> ResendDeadLetters(Context& ctx, Session& s) {
  const bool all = s.args.Has("all");
  const std::vector<std::string> ids = SplitList(s.args.Text("i"), ',');
  if (all == !ids.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "give either ids in -i (--msgId), or --all");
  }
  // The ranges end here, so a copy that is dead-lettered again is not resent again.
  RMQ_TRY(const std::vector<QueueRange> ranges, ChooseDeadLetters(ctx, s));
  Resender resender(s);
  RMQ_TRY(resender.AskMasters(ctx, ranges));
  std::set<std::string> wanted(ids.begin(), ids.end());
  bool has_found = false;
  for (const QueueRange& range : ranges) {
    if (!resender.CanResendAt(range.broker) || (!all && wanted.empty())) continue;
    ReadRange(ctx, s, range, "*", [&](const client::QueueSlice& slice) {
      for (const client::MessagePtr& message : slice.messages) {
        if (!resender.CanResendAt(range.broker)) return;
        if (!all && wanted.erase(message->msg_id) == 0) continue;
        has_found = true;
        resender.Resend(ctx, range.broker, *message);
      }
    });
  }
  if (all && !has_found && !s.out.failed()) s.out.Note("there is no dead letter to resend");
  for (const std::string& id : wanted) {
    s.out.Report(Error(ErrorCode::kNotFound,
                       fmt::format("message {} was not found among the dead letters of {}", id,
                                   s.args.Text("g"))));
  }
  return {};
}

}  // namespace

Subject DeadLetterSubject() {
  constexpr Option kGroup = {"g", "group", kName, "the consumer group", kRequired};
  constexpr Option kBegin = {"b", "beginTimestamp", kTime,
                             "only messages dead-lettered at or after this time"};
  constexpr Option kEnd = {"e", "endTimestamp", kTime,
                           "only messages dead-lettered before this time"};
  return {"Dead letters",
          {{"listDeadLetters",
            "List the messages that a consumer group has dead-lettered",
            ListDeadLetters,
            {kGroup, kBegin, kEnd}},
           {"resendDeadLetters",
            "Deliver dead letters again, to their consumer group alone",
            ResendDeadLetters,
            {kGroup,
             {"i", "msgId", kName, "the ids of the messages, separated by commas", kEither},
             {"", "all", kNothing, "resend all, including those that were resent before", kEither},
             kBegin,
             kEnd}}}};
}

}  // namespace rmq::mqadmin
