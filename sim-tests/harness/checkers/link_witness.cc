#include "harness/checkers/link_witness.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "base/parse_integer.h"
#include "ha/replica_state.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

constexpr size_t kGreetingSize = 8;
constexpr size_t kSizesOfAFrame = 8;

// Fetches are too many to be parsed whole. `key` has its quotes and its colon.
int64_t NumberIn(std::string_view header, std::string_view key) {
  const size_t at = header.find(key);
  if (at == std::string_view::npos) return 0;
  return ParseLeadingInteger(header.substr(at + key.size())).value_or(0);
}

}  // namespace

void LinkWitness::BytesWritten(Tick at, std::string_view process, std::string_view to_machine,
                               uint64_t pipe, Slice bytes) {
  TraceRelay::BytesWritten(at, process, to_machine, pipe, bytes);
  if (!cluster_.oracle().follows_offsets()) return;
  if (!process.starts_with("broker-") || !to_machine.starts_with("broker-")) return;
  const auto [entry, is_new] = pipes_.try_emplace(pipe);
  Pipe& own = entry->second;
  if (is_new && AsText(bytes).starts_with('\xff')) {
    own = {.from = cluster_.NodeOn(MachineOf(process)),
           .to = cluster_.NodeOn(to_machine),
           .opened = at};
  }
  if (own.from < 0 || own.to < 0) return;
  const size_t skipped = std::min(own.body_left, bytes.size());
  own.body_left -= skipped;
  OnBody(own, AsText(bytes.first(skipped)));
  own.unread += AsText(bytes.subspan(skipped));
  ReadFrames(pipe, own);
}

void LinkWitness::ReadFrames(uint64_t number, Pipe& pipe) {
  if (!pipe.greeted) {
    if (pipe.unread.size() < kGreetingSize) return;
    pipe.unread.erase(0, kGreetingSize);
    pipe.greeted = true;
  }
  while (pipe.unread.size() >= kSizesOfAFrame) {
    const size_t header_size = LoadBigEndian<uint32_t>(AsBytes(pipe.unread).data());
    const size_t body_size = LoadBigEndian<uint32_t>(AsBytes(pipe.unread).data() + 4);
    if (pipe.unread.size() < kSizesOfAFrame + header_size) return;
    const auto header = std::string_view(pipe.unread).substr(kSizesOfAFrame, header_size);
    Pipe& back = pipes_.at(number ^ 1);
    const bool is_request = header.contains(R"("ask":)");
    if (!is_request) pipe.body_offset = OffsetOfReply(back, body_size);
    if (is_request) {
      OnRequest(pipe, header);
    } else if (back.vote.has_value()) {
      OnVote(back, wire::FromJson<ha::Reply>(header).value());
    } else {
      OnCommitPosition(pipe.from, NumberIn(header, R"("committed":)"));
    }
    const size_t size = kSizesOfAFrame + header_size + body_size;
    pipe.body_left = size - std::min(size, pipe.unread.size());
    OnBody(pipe, std::string_view(pipe.unread).substr(size - body_size, body_size));
    pipe.unread.erase(0, size);
  }
}

// HA-34: a pipelined fetch continues after the reply before it.
std::optional<int64_t> LinkWitness::OffsetOfReply(Pipe& asking, size_t body_size) {
  if (asking.open_requests.empty()) return std::nullopt;
  const OpenRequest request = asking.open_requests.front();
  asking.open_requests.pop_front();
  if (!request.pipelined || !request.fetch_from.has_value()) {
    asking.pipelined_until = 0;
    return request.fetch_from;
  }
  const int64_t offset = std::max(*request.fetch_from, asking.pipelined_until);
  asking.pipelined_until = offset + static_cast<int64_t>(body_size);
  return offset;
}

void LinkWitness::OnBody(Pipe& pipe, std::string_view bytes) {
  if (bytes.empty() || !pipe.body_offset.has_value() ||
      !cluster_.shape(cluster_.BrokerOf(pipe.from)).elects()) {
    return;
  }
  members_[pipe.to].received[pipe.from].push_back({*pipe.body_offset, std::string(bytes)});
  *pipe.body_offset += std::ssize(bytes);
}

bool LinkWitness::LeaderHasSent(const Pipe& asking, const LogBytes& held) {
  std::vector<LogBytes>& received = members_[asking.from].received[asking.to];
  std::erase_if(received, [&](const LogBytes& sent) { return sent.end() <= held.begin; });
  int64_t matched_until = held.begin;
  for (const LogBytes& sent : received) {
    const int64_t size = std::min(sent.end(), held.end()) - matched_until;
    if (sent.begin <= matched_until && size > 0 &&
        sent.bytes.compare(matched_until - sent.begin, size, held.bytes, matched_until - held.begin,
                           size) == 0) {
      matched_until += size;
    }
  }
  return !held.bytes.empty() && matched_until == held.end();
}

void LinkWitness::OnRequest(Pipe& pipe, std::string_view header) {
  const bool follows = header.contains(R"("follows":true)");
  OpenRequest& open = pipe.open_requests.emplace_back();
  if (header.contains(R"("ask":"FETCH")")) {
    open = {.fetch_from = NumberIn(header, R"("from":)"),
            .pipelined = header.contains(R"("ahead":true)")};
    if (follows) OnFetch(pipe, header);
    return;
  }
  if (!cluster_.shape(cluster_.BrokerOf(pipe.from)).is_dledger()) return;
  const ha::Request request = wire::FromJson<ha::Request>(header).value();
  if (request.type == ha::RequestType::kLead) OnLead(pipe.from, request.term);
  if (request.type == ha::RequestType::kVote) pipe.vote = request;
  const bool campaigns = request.type == ha::RequestType::kVote && !request.pre_vote;
  if (campaigns) OnVoteRequest(pipe.from, request);
  // A later leader may cut the log. After a loss, catching up or winning makes it intact again.
  Member& member = members_[pipe.from];
  if (!member.acknowledged.has_value()) return;
  const bool has_later_leader = follows && request.term > std::get<0>(*member.acknowledged);
  if (has_later_leader ||
      ((follows || campaigns) && cluster_.LostDataSince(pipe.from, member.acknowledged_at))) {
    member.acknowledged.reset();
  }
}

// A fetch acknowledges the log up to its `end`.
void LinkWitness::OnFetch(Pipe& pipe, std::string_view header) {
  const int64_t end = NumberIn(header, R"("end":)");
  const int64_t epoch_id = NumberIn(header, R"("epochId":)");
  if (header.contains(R"("inEpoch":true)")) {
    if (!pipe.checked_epoch.has_value() || pipe.checked_epoch->id != epoch_id) {
      const auto epochs = ReadReplicaFile(cluster_.broker_machine(pipe.from)).epochs;
      const auto epoch = std::ranges::find(epochs, epoch_id, &ha::Epoch::id);
      if (epoch == epochs.end())
        return Report(pipe.from, "acknowledges an epoch that is not durable");
      pipe.checked_epoch = *epoch;
    }
    Member& member = members_[pipe.from];
    member.acknowledged = {pipe.checked_epoch->term, pipe.checked_epoch->number, end};
    member.acknowledged_at = cluster_.sim().Now();
  }
  if (std::exchange(pipe.checked_end, end) == end) return;
  const LogOnDisk log = cluster_.LogOf(pipe.from);
  if (end % log.file_size() == 0) return;  // The log may begin there.
  const std::string held = log.BytesBefore(end, cluster_.promised_layer());
  // HA-37: they may never reach the leader's disk.
  if (LeaderHasSent(pipe, {end - std::ssize(held), held})) return;
  const std::string masters = cluster_.LogOf(pipe.to).BytesBefore(end, LogOnDisk::Layer::kCache);
  if (masters.empty() || held == masters) return;
  const ha::ReplicaState master = ReadReplicaFile(cluster_.broker_machine(pipe.to));
  const bool is_slave_now =
      !cluster_.shape(cluster_.BrokerOf(pipe.to)).elects() && !master.voted_for.empty();
  if (cluster_.LostDataSince(pipe.to, pipe.opened) || is_slave_now ||
      master.term > NumberIn(header, R"("term":)")) {
    return;
  }
  Report(pipe.from, fmt::format("acknowledges bytes that its disk does not hold (up to {})", end));
}

void LinkWitness::OnCommitPosition(int leader, int64_t end) {
  const int broker = cluster_.BrokerOf(leader);
  Prefix& committed = committed_[broker];
  if (!cluster_.shape(broker).elects()) return;
  if (oracle_.MayBeUndone(Cluster::BrokerName(broker), {committed.at, committed.at}))
    committed = {};
  if (end <= committed.end) return;
  committed = {.end = end,
               .last_bytes = cluster_.LogOf(leader).BytesBefore(end, LogOnDisk::Layer::kCache),
               .at = cluster_.sim().Now()};
  cluster_.witness().Committed(broker, end, committed.last_bytes);
}

void LinkWitness::OnVoteRequest(int candidate, const ha::Request& request) {
  CheckVoteIsDurable(candidate, request);
  members_[candidate].campaigns.try_emplace(
      request.term,
      Campaign{.committed = committed_[cluster_.BrokerOf(candidate)], .voters = {request.member}});
}

void LinkWitness::CheckVoteIsDurable(int voter, const ha::Request& request) {
  const ha::ReplicaState state = ReadReplicaFile(cluster_.broker_machine(voter));
  if (state.term < request.term ||
      (state.term == request.term && state.voted_for != request.member)) {
    Report(voter, fmt::format("has sent a vote that is not durable (term {})", request.term));
  }
  const Tick now = cluster_.sim().Now();
  auto& [candidate, at] =
      members_[voter].votes.try_emplace(request.term, request.member, now).first->second;
  if (candidate != request.member && !cluster_.StoreReplacedSince(voter, at)) {
    Report(voter, fmt::format("has voted twice (term {})", request.term));
  }
}

void LinkWitness::OnVote(const Pipe& asking, const ha::Reply& reply) {
  if (!asking.vote.has_value() || asking.vote->pre_vote || !reply.granted) return;
  const ha::Request& request = *asking.vote;
  const int voter = asking.to;
  CheckVoteIsDurable(voter, request);
  members_[asking.from].campaigns[request.term].voters.insert(request.recipient);

  const Member& member = members_[voter];
  if (!member.acknowledged.has_value() || std::get<0>(*member.acknowledged) >= request.term ||
      cluster_.StoreReplacedSince(voter, member.acknowledged_at) ||
      (!reply.log_intact && cluster_.LostDataSince(voter, member.acknowledged_at))) {
    return;
  }
  LogEnd acknowledged = *member.acknowledged;
  const ha::ReplicaState state = ReadReplicaFile(cluster_.broker_machine(voter));
  const raft::Configuration* members = ha::LastConfiguration(state.epochs);
  if (members == nullptr || !members->IsVoter(request.recipient)) std::get<2>(acknowledged) = 0;
  const LogEnd candidates{request.last_term, request.last_number, request.end};
  if (candidates >= acknowledged) return;
  Report(voter, fmt::format("votes for a log that lacks what it has acknowledged ({} against {})",
                            candidates, acknowledged));
}

void LinkWitness::OnLead(int leader, int64_t term) {
  Campaign& campaign = members_[leader].campaigns[term];
  if (std::exchange(campaign.announced, true)) return;
  const std::vector<int> nodes = cluster_.NodesOf(cluster_.BrokerOf(leader));
  // The only voter has asked nobody.
  campaign.voters.insert(
      MemberId(static_cast<int>(std::ranges::find(nodes, leader) - nodes.begin())));
  const ha::ReplicaState state = ReadReplicaFile(cluster_.broker_machine(leader));
  if (state.term > term) return;  // It may follow another leader by now.
  // The only voter may have changed the members before it reaches another one.
  std::vector<ha::Epoch> epochs = state.epochs;
  const auto first = std::ranges::find(epochs, term, &ha::Epoch::term);
  if (first != epochs.end()) epochs.erase(std::next(first), epochs.end());
  const raft::Configuration* members = ha::LastConfiguration(epochs);
  if (members == nullptr || epochs.back().term != term) {
    return Report(leader, fmt::format("leads before its epoch is durable (term {})", term));
  }
  const raft::Ids voters = members->Voters();
  const auto granted = std::ranges::count_if(
      voters, [&](const std::string& id) { return campaign.voters.contains(id); });
  if (2 * granted <= std::ssize(voters)) {
    Report(leader, fmt::format("leads without the votes of a majority (term {})", term));
  }
  const auto& [end, last_bytes, at] = campaign.committed;
  if (oracle_.MayBeUndone(Cluster::BrokerName(cluster_.BrokerOf(leader)), {at, at})) return;
  const LogOnDisk log = cluster_.LogOf(leader);
  if (log.BytesBefore(end, LogOnDisk::Layer::kCache) == last_bytes) return;
  if (oracle_.messages_have_expired() && log.Files().at(0) >= end) return;
  Report(leader, fmt::format("leads without what was committed (term {}, up to {})", term, end));
}

void LinkWitness::Report(int node, const std::string& what) {
  oracle_.Report("I11", fmt::format("{} {}", cluster_.broker_machine(node).name(), what));
}

}  // namespace rmq::simtest
