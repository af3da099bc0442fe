#include "console/poller.h"

#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "client/admin/admin_targets.h"
#include "client/admin/survey_pages.h"
#include "client/answer_error.h"

namespace rmq::console {
namespace {

constexpr seconds kRoundWhileWatched{2};
constexpr seconds kRoundWhileIdle{15};
constexpr seconds kWatchedAfterRequest{10};
constexpr seconds kPatienceOfRound{1};
constexpr milliseconds kPatienceOfRequest{50};
constexpr seconds kPatienceOfChange{2};
constexpr int64_t kRateWindowMs = 10'000;
// A unit of a survey's work takes a broker about a 200th of this (CONSOLE-3).
constexpr microseconds kRestForWork{30};
constexpr int64_t kMostWork = 2'000'000;

std::string WhyNoAnswer(const Error& error) {
  if (error.code() == ErrorCode::kDeadlineExceeded) return "no response within 3 s";
  if (error.code() == ErrorCode::kConnectionRefused) return "nothing listens at its address";
  return error.message().empty() ? error.ToString() : error.message();
}

// Brokers before 5.0 never respond to this request, and the Console can do without it.
std::optional<wire::HaRuntimeInfo> FetchHaStatusBriefly(Context& ctx,
                                                        client::ClientInstance& client,
                                                        const std::string& address) {
  Context brief = ctx.WithTimeout(milliseconds(500));
  auto ha = client::FetchHaStatus(brief, client, address);
  if (!ha.has_value()) return std::nullopt;
  return *std::move(ha);
}

}  // namespace

Poller::Poller(client::ClientInstance& client, const DeadLetterMarks& marks)
    : client_(client), marks_(marks), model_(kRateWindowMs), users_(client) {
  for (const std::string& address : client.name_servers().addresses()) {
    name_servers_.try_emplace(address);
    model_.Apply({.address = address, .name_server = true, .why = "has not responded yet"});
  }
  state_ = model_.StateAt(client.runtime().clock().WallNow().ms);
}

void Poller::Start(runtime::Gate& gate) {
  gate_ = &gate;
  watched_until_ = client_.runtime().clock().Now() + kWatchedAfterRequest;
  client_.runtime().executor().Spawn(gate, "poll", [this](Context& ctx) { Run(ctx); });
}

void Poller::Refresh(Context& ctx) {
  hurry_ = true;
  woken_.NotifyAll();
  const int64_t wanted = rounds_begun_ + 1;
  Context limited = ctx.WithTimeout(kPatienceOfChange);
  while (rounds_done_ < wanted && published_.Wait(limited).has_value()) {
  }
}

Result<std::optional<KeepReason>> Poller::Forget(Context& ctx, const std::string& address) {
  while (!model_.ReasonToKeep(address).has_value() && IsBusy(address)) RMQ_TRY(answered_.Wait(ctx));
  const std::optional<KeepReason> reason = model_.ReasonToKeep(address);
  if (!reason.has_value()) Erase(address);
  return reason;
}

bool Poller::IsBusy(const std::string& address) const {
  const auto found = brokers_.find(address);
  return found != brokers_.end() && found->second.busy;
}

void Poller::Erase(const std::string& address) {
  RMQ_ASSERT(!IsBusy(address));
  brokers_.erase(address);
  model_.Forget(address);
}

std::shared_ptr<const State> Poller::At(Context& ctx, std::optional<int64_t>) {
  const bool was_idle = ctx.Now() >= watched_until_;
  watched_until_ = ctx.Now() + kWatchedAfterRequest;
  if (was_idle) woken_.NotifyAll();
  if (rounds_done_ == 0 || ctx.Now() - published_at_ > kRoundWhileWatched + kPatienceOfRound) {
    Context limited = ctx.WithTimeout(kPatienceOfRequest);
    static_cast<void>(published_.Wait(limited));
  }
  return state_;
}

Result<void> Poller::WaitForNews(Context& ctx) {
  return published_.Wait(ctx);
}

void Poller::Run(Context& ctx) {
  while (ctx.Check().has_value()) {
    const Tick begin = ctx.Now();
    Round(ctx);
    while (!hurry_ && ctx.Check().has_value()) {
      const Tick next = begin + (ctx.Now() < watched_until_ ? kRoundWhileWatched : kRoundWhileIdle);
      if (ctx.Now() >= next) break;
      Context limited = ctx.WithDeadline(next);
      static_cast<void>(woken_.Wait(limited));
    }
  }
}

void Poller::Round(Context& ctx) {
  ++rounds_begun_;
  for (const std::string& address :
       model_.BrokersToForget(client_.runtime().clock().WallNow().ms)) {
    if (IsBusy(address)) continue;
    RMQ_LOG(client_.runtime().log(), kInfo, "console", "the broker at {} is no longer shown",
            address);
    Erase(address);
  }
  const bool hurry = std::exchange(hurry_, false);
  for (auto& [address, server] : name_servers_) Ask(address, server, true);
  for (auto& [address, server] : brokers_) {
    server.hurry |= hurry;
    if (server.hurry || ctx.Now() >= server.rests_until) Ask(address, server, false);
  }
  Context limited = ctx.WithTimeout(kPatienceOfRound);
  while (AnswersAreAwaited() && answered_.Wait(limited).has_value()) {
  }
  Publish();
}

bool Poller::AnswersAreAwaited() const {
  const auto awaited = [](const auto& entry) { return entry.second.busy && entry.second.answers; };
  return std::ranges::any_of(name_servers_, awaited) || std::ranges::any_of(brokers_, awaited);
}

// A server that is busy stays in its table, so the references hold.
void Poller::Ask(const std::string& address, Server& server, bool name_server) {
  if (std::exchange(server.busy, true)) return;
  client_.runtime().executor().Spawn(*gate_, "ask", [&, name_server](Context& ctx) {
    Result<Observation> seen =
        name_server ? AskNameServer(ctx, address) : AskBroker(ctx, address, server);
    // CONSOLE-94. A broker without a role refuses every other request.
    std::optional<wire::HaRuntimeInfo> refusing;
    if (!name_server && !seen.has_value() && seen.error().code() == ErrorCode::kRejected) {
      refusing = FetchHaStatusBriefly(ctx, client_, address);
    }
    const bool is_refused =
        !seen.has_value() && client::IsAnswer(seen.error(), wire::ResponseCode::kNoPermission);
    server.busy = false;
    server.answers = seen.has_value();
    if (!server.answers) users_.Remove(address);
    Observation observation =
        server.answers ? *std::move(seen) : Observation{.why = WhyNoAnswer(seen.error())};
    if (refusing.has_value() && refusing->waiting.has_value()) observation.ha = std::move(refusing);
    if (is_refused && !observation.ha.has_value()) observation.refused = true;
    observation.at = client_.runtime().clock().WallNow().ms;
    observation.address = address;
    observation.name_server = name_server;
    model_.Apply(std::move(observation));
    answered_.NotifyAll();
  });
}

Result<Observation> Poller::AskNameServer(Context& ctx, const std::string& address) {
  RMQ_TRY(wire::ClusterView view, client::FetchClusterViewAt(ctx, client_, address));
  std::vector<Registration> nodes;
  for (const client::BrokerNode& broker : client::BrokersOf(view.registered)) {
    nodes.push_back({broker.cluster, broker.name, broker.id, broker.address});
    const auto [entry, is_new] = brokers_.try_emplace(broker.address);
    entry->second.node = nodes.back();
    if (is_new) Ask(entry->first, entry->second, false);
  }
  return Observation{.registered = std::move(nodes), .vanished = std::move(view.vanished)};
}

Result<Observation> Poller::AskBroker(Context& ctx, const std::string& address, Server& server) {
  const bool hurry = std::exchange(server.hurry, false);
  RMQ_TRY(const auto answer, client::AskForSurvey(ctx, client_, address, server.version));
  Observation seen;
  if (answer.ext_fields.Find(wire::kSurveyField).has_value()) {
    server.apache.reset();
    RMQ_TRY(seen.survey, client::ReadSurvey(ctx, client_, address, answer));
  } else {
    RMQ_TRY(auto status, wire::FromJson<wire::KVTable>(answer.body));
    if (server.apache == nullptr)
      server.apache = std::make_unique<ApacheSurveyor>(client_, address);
    const bool with_tables = server.node.id == wire::kMasterId || !HasMaster(server.node.name);
    RMQ_TRY(seen.survey, server.apache->Survey(ctx, with_tables, hurry));
    seen.survey->status.merge(status.table);
    seen.survey->name = server.node.name;
    seen.survey->cluster = server.node.cluster;
    seen.survey->id = server.node.id;
  }
  server.version = seen.survey->version;
  seen.resent_into = server.resends.Detect(ctx, client_, address, *seen.survey);
  const int64_t work =
      seen.survey->whole ? 0 : std::clamp<int64_t>(seen.survey->work, 0, kMostWork);
  server.rests_until = ctx.Now() + kRestForWork * work;
  if (seen.survey->id == wire::kMasterId && HasOtherGroups(*seen.survey)) {
    users_.Update(ctx, address, *seen.survey, hurry);
  } else {
    users_.Remove(address);
  }
  if (seen.survey->status.contains("brokerActive")) {
    seen.ha = FetchHaStatusBriefly(ctx, client_, address);
  }
  if (!seen.ha.has_value() || !seen.ha->missing_replicas.has_value()) return seen;
  for (const wire::MissingReplica& replica : *seen.ha->missing_replicas) {
    if (replica.addr.empty()) continue;
    const auto [entry, is_new] = brokers_.try_emplace(replica.addr);
    if (!is_new) continue;
    entry->second.node = {server.node.cluster, server.node.name,
                          std::max<int64_t>(replica.broker_id, 1), replica.addr};
  }
  return seen;
}

bool Poller::HasMaster(const std::string& broker_name) const {
  return std::ranges::any_of(brokers_, [&](const auto& entry) {
    const Server& server = entry.second;
    return server.answers && server.node.id == wire::kMasterId && server.node.name == broker_name;
  });
}

bool Poller::HasOtherGroups(const wire::BrokerSurvey& broker) const {
  return std::ranges::any_of(brokers_, [&](const auto& entry) {
    return entry.second.node.cluster == broker.cluster && entry.second.node.name != broker.name;
  });
}

void Poller::Publish() {
  model_.SetUserDifferences(users_.Differences());
  const runtime::Clock& clock = client_.runtime().clock();
  state_ = model_.StateAt(clock.WallNow().ms, marks_);
  history_.Add(*state_);
  published_at_ = clock.Now();
  ++rounds_done_;
  published_.NotifyAll();
}

}  // namespace rmq::console
