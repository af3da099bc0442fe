#include "apps/mqadmin/cluster_file/apply.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <set>
#include <span>

#include "client/admin/admin_call.h"
#include "client/answer_error.h"
#include "config/yaml_file.h"

namespace rmq::mqadmin::cluster_file {
namespace {

constexpr size_t kMostChangesInRequest = 100;
// CLUSTER-FILE-11: for so long a broker may lag behind a change that has reached it from another.
constexpr int kMostRefusals = 8;
constexpr milliseconds kWaitAfterRefusal{500};

using Batch = std::span<const Change>;

bool IsRefusal(const Error& error) {
  return error.code() == ErrorCode::kRejected || error.code() == ErrorCode::kNotFound;
}

// The topics, or the groups, at the front of `changes`. Otherwise the first change alone.
Batch FirstBatch(Batch changes, size_t most) {
  const auto& first = changes.front().request;
  if (std::holds_alternative<wire::RemotingCommand>(first)) return changes.first(1);
  size_t count = 1;
  while (count < std::min(most, changes.size()) &&
         changes[count].request.index() == first.index()) {
    ++count;
  }
  return changes.first(count);
}

template <typename List, typename Config>
wire::RemotingCommand ListRequest(wire::RequestCode code, std::vector<Config> List::* member,
                                  Batch batch) {
  List list;
  for (const Change& change : batch) (list.*member).push_back(std::get<Config>(change.request));
  wire::RemotingCommand request = wire::MakeRequest(code);
  request.body = Bytes::Copy(wire::ToJson(list));
  return request;
}

Result<void> SendBatch(Context& ctx, client::ClientInstance& client, const std::string& address,
                       Batch batch) {
  const Change& first = batch.front();
  const auto tell = [&](wire::RemotingCommand request) {
    return client::TellServer(ctx, client, address, std::move(request),
                              fmt::format("{} {} {}", NameOf(first.verb), first.kind, first.name));
  };
  if (const auto* topic = std::get_if<wire::TopicConfig>(&first.request)) {
    if (batch.size() == 1) return client::CreateTopic(ctx, client, address, *topic);
    return tell(ListRequest(wire::RequestCode::kUpdateAndCreateTopicList,
                            &wire::CreateTopicListRequestBody::topic_config_list, batch));
  }
  if (const auto* group = std::get_if<wire::SubscriptionGroupConfig>(&first.request)) {
    if (batch.size() == 1) return client::CreateGroup(ctx, client, address, *group);
    return tell(ListRequest(wire::RequestCode::kUpdateAndCreateSubscriptionGroupList,
                            &wire::SubscriptionGroupList::group_config_list, batch));
  }
  return tell(std::get<wire::RemotingCommand>(first.request));
}

// Blames the attribute that the broker's refusal names, and else the topic.
Error RefusalInFile(const std::string& path, const std::string& broker, const Change& change,
                    const Error& refusal) {
  std::string key = "name";
  for (const auto& attribute : std::get<wire::TopicConfig>(change.request).attributes) {
    if (refusal.message().contains(attribute.first.substr(1))) key = attribute.first.substr(1);
  }
  return config::YamlRefusal(path, change.origin->LineOf(key), key,
                             fmt::format("{}: {}", broker, refusal.message()));
}

// After a failure `rest` begins with the change that has failed.
Result<void> CheckTopics(Context& ctx, Session& session, const std::string& address, Batch& rest) {
  for (size_t most = kMostChangesInRequest; !rest.empty();) {
    const Batch batch = FirstBatch(rest, most);
    const Result<void> checked =
        client::TellServer(ctx, session.client(), address,
                           ListRequest(wire::RequestCode::kCheckTopicList,
                                       &wire::CreateTopicListRequestBody::topic_config_list, batch),
                           "check topics");
    if (checked.has_value()) {
      rest = rest.subspan(batch.size());
    } else if (batch.size() > 1 &&
               client::IsAnswer(checked.error(), wire::ResponseCode::kInvalidParameter)) {
      most = 1;
    } else {
      return checked;
    }
  }
  return {};
}

class Applier {
 public:
  Applier(Session& session, const Tables& tables, const Planner& planner)
      : session_(session), tables_(tables), planner_(planner) {}

  [[nodiscard]] size_t made_count() const { return made_count_; }

  // `server` is a NameServer if it has no name.
  Result<void> Finish(Context& ctx, const BrokerNode& server, Step step) {
    std::map<std::string, int> refusals;  // by change
    while (true) {
      RMQ_TRY(const Changes changes, PlanNow(ctx, server, step));
      Batch rest = changes;
      const Result<void> sent = SendAll(ctx, server, rest);
      if (sent.has_value() || !IsRefusal(sent.error())) return sent;
      const int count = ++refusals[Describe(rest.front())];
      if (count == kMostRefusals) return sent;
      if (count > 1) RMQ_TRY(ctx.SleepFor(kWaitAfterRefusal));
    }
  }

  // Our NameServers drop the routes by themselves, Apache's do not.
  Result<void> DeleteRoutes(Context& ctx) {
    for (const BrokerNode& server : session_.NameServers()) {
      for (const std::string& topic : deleted_topics_) {
        RMQ_TRY(client::DeleteTopicInNameServer(ctx, session_.client(), server.address, topic,
                                                session_.args.Text("c")));
      }
    }
    return {};
  }

 private:
  Result<Changes> PlanNow(Context& ctx, const BrokerNode& server, Step step) {
    Changes changes;
    if (server.name.empty()) {
      RMQ_TRY(const Texts confs, FetchOrderConfs(ctx, session_, server.address));
      changes = planner_.ForNameServer(confs);
    } else {
      RMQ_TRY(const BrokerState state, FetchBroker(ctx, session_, server, tables_));
      RMQ_TRY(changes, planner_.ForBroker(state));
    }
    std::erase_if(changes,
                  [&](const Change& one) { return one.step != step || one.verb == Verb::kExtra; });
    for (const Change& change : changes) {
      if (change.refusal.has_value()) return Fail(*change.refusal);
    }
    return changes;
  }

  // After a failure `rest` begins with the change that has failed.
  Result<void> SendAll(Context& ctx, const BrokerNode& server, Batch& rest) {
    for (size_t most = kMostChangesInRequest; !rest.empty();) {
      const Batch batch = FirstBatch(rest, most);
      const Result<void> sent = SendBatch(ctx, session_.client(), server.address, batch);
      if (sent.has_value()) {
        for (const Change& change : batch) NoteMade(server, change);
        session_.out.Flush();
        rest = rest.subspan(batch.size());
      } else if (batch.size() > 1 && IsRefusal(sent.error())) {
        most = 1;  // Apache's older brokers take no lists, and a refusal may concern one entry.
      } else {
        return sent;
      }
    }
    return {};
  }

  void NoteMade(const BrokerNode& server, const Change& change) {
    if (change.step == Step::kReserve) return;
    ++made_count_;
    if (change.verb == Verb::kDelete && change.kind == "topic") deleted_topics_.insert(change.name);
    PrintDifference(session_.out, {&change, {server.name.empty() ? server.address : server.name}});
  }

  Session& session_;
  const Tables& tables_;
  const Planner& planner_;
  size_t made_count_ = 0;
  std::set<std::string> deleted_topics_;
};

Error Unfinished(const Error& cause) {
  return {ErrorCode::kUnavailable,
          fmt::format("{}. The file is not fully applied: run the command again", cause.message())};
}

}  // namespace

Result<void> CheckAtBrokers(Context& ctx, Session& session, const Brokers& masters,
                            const std::string& path, const ClusterPlan& plan, bool is_preview) {
  using enum wire::ResponseCode;
  for (const auto& [name, changes] : plan) {
    const auto master = std::ranges::find(masters, name, &BrokerNode::name);
    if (master == masters.end()) continue;
    Changes topics;
    std::ranges::copy_if(changes, std::back_inserter(topics),
                         [](const Change& one) { return one.origin != nullptr; });
    Batch rest = topics;
    const Result<void> checked = CheckTopics(ctx, session, master->address, rest);
    if (checked.has_value()) continue;
    const Error& error = checked.error();
    if (client::IsAnswer(error, kInvalidParameter)) {
      return Fail(RefusalInFile(path, name, rest.front(), error));
    }
    // Apache's brokers lack the request.
    if (client::IsAnswer(error, kRequestCodeNotSupported)) continue;
    if (!is_preview || !client::IsAnswer(error, kNoPermission)) {
      return Fail(ErrorCode::kUnavailable,
                  fmt::format("{}: {}. Nothing is changed", name, error.message()));
    }
    session.out.Note(fmt::format("{} has not checked the topics: {}", name, error.message()));
  }
  return {};
}

Result<size_t> ApplyPlan(Context& ctx, Session& session, const Brokers& masters,
                         const Tables& tables, const Planner& planner, const ClusterPlan& plan) {
  Applier applier(session, tables, planner);
  for (const Step step :
       {Step::kUnfixOrder, Step::kReserve, Step::kWrite, Step::kFixOrder, Step::kDelete}) {
    const auto is_due = [&](const Change& one) {
      return one.step == step && one.verb != Verb::kExtra;
    };
    for (const auto& [name, changes] : plan) {
      if (std::ranges::none_of(changes, is_due)) continue;
      const auto master = std::ranges::find(masters, name, &BrokerNode::name);
      const Result<void> finished = applier.Finish(
          ctx, master == masters.end() ? BrokerNode{.address = name} : *master, step);
      if (!finished.has_value()) return Fail(Unfinished(WithContext(finished.error(), name)));
    }
  }
  RMQ_TRY(applier.DeleteRoutes(ctx));
  return applier.made_count();
}

}  // namespace rmq::mqadmin::cluster_file
