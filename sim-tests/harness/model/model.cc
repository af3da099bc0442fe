#include "harness/model/model.h"

#include <utility>

#include "base/parse_integer.h"
#include "harness/model/lease_rule.h"
#include "harness/model/lock_rule.h"
#include "harness/model/metadata_rule.h"
#include "harness/model/offset_rule.h"
#include "harness/model/proxied_acks.h"
#include "harness/model/read_rule.h"
#include "harness/model/removal_rule.h"
#include "harness/model/send_rule.h"
#include "harness/model/status_rule.h"
#include "harness/model/waiting_rule.h"

namespace rmq::simtest {
namespace {

// -1: `machine` is no NameServer's.
int NameServerOn(std::string_view machine) {
  constexpr std::string_view kPrefix = "ns-";
  return machine.starts_with(kPrefix) ? machine[kPrefix.size()] - '0' : -1;
}

}  // namespace

std::string Exchange::broker_name() const {
  return Cluster::BrokerName(broker);
}

std::string TextField(const wire::RemotingCommand& command, std::string_view name) {
  const std::string_view text = command.ext_fields.Find(name).value_or("");
  if (text == "True" || text == "False") return text == "True" ? "true" : "false";
  return std::string(text);
}

int64_t NumberField(const wire::RemotingCommand& command, std::string_view name) {
  return ParseLeadingInteger(command.ext_fields.Find(name).value_or("")).value_or(0);
}

Model::Model(Cluster& cluster) : TraceRelay(cluster.sim().scheduler()), cluster_(cluster) {
  rules_.push_back(std::make_unique<LeaseRule>(cluster.oracle()));
  rules_.push_back(std::make_unique<RemovalRule>(cluster));
  rules_.push_back(std::make_unique<MetadataRule>(cluster));
  rules_.push_back(std::make_unique<LockRule>(cluster));
  rules_.push_back(std::make_unique<StatusRule>(cluster));
  rules_.push_back(std::make_unique<WaitingRule>(cluster));
  rules_.push_back(std::make_unique<ProxiedAcks>());
  rules_.push_back(std::make_unique<SendRule>(cluster));
  rules_.push_back(std::make_unique<ReadRule>(cluster, rule<SendRule>().records()));
  rules_.push_back(std::make_unique<OffsetRule>(cluster, rule<SendRule>().records(),
                                                rule<ReadRule>().subscriptions()));
}

void Model::CheckAtRest() {
  for (const auto& one : rules_) one->CheckAtRest();
}

Model::Pipe Model::OpenPipe(std::string_view process, std::string_view to_machine,
                            uint64_t number) const {
  const std::string_view from_machine = MachineOf(process);
  const bool is_from_server = NameServerOn(from_machine) >= 0 ||
                              (cluster_.NodeOn(from_machine) >= 0 && NameServerOn(to_machine) < 0);
  const std::string_view server = is_from_server ? from_machine : to_machine;
  const std::string_view caller = is_from_server ? to_machine : from_machine;
  const int node = cluster_.NodeOn(server);
  const bool is_between_servers = cluster_.NodeOn(caller) >= 0 || caller.starts_with("controller");
  return {.ends = {.node = node,
                   .broker = node < 0 ? -1 : cluster_.BrokerOf(node),
                   .name_server = NameServerOn(server),
                   .caller = std::string(caller),
                   .connection = number / 2},
          .is_from_server = is_from_server,
          .is_ignored = is_between_servers || (node < 0 && NameServerOn(server) < 0)};
}

void Model::BytesWritten(Tick at, std::string_view process, std::string_view to_machine,
                         uint64_t pipe, Slice bytes) {
  TraceRelay::BytesWritten(at, process, to_machine, pipe, bytes);
  if (tapped_machines_.contains(MachineOf(process)) || tapped_machines_.contains(to_machine))
    return;
  See(process, to_machine, pipe, bytes);
}

void Model::See(std::string_view process, std::string_view to_machine, uint64_t pipe, Slice bytes) {
  if (!cluster_.oracle().follows_offsets()) return;
  const auto [entry, is_new] = pipes_.try_emplace(pipe);
  Pipe& own = entry->second;
  if (is_new) own = OpenPipe(process, to_machine, pipe);
  if (own.is_ignored) return;
  // TLS is no frame either. Its plain text comes as another pipe.
  const std::string others = own.frames.Add(AsText(bytes), [&](const Bytes& frame) {
    auto command = wire::DecodeFrame(frame);
    if (command.has_value()) FrameWritten(pipe, own, *std::move(command));
  });
  own.is_ignored = !others.empty();
}

void Model::FrameWritten(uint64_t number, Pipe& pipe, wire::RemotingCommand frame) {
  if (frame.IsResponse()) {
    const auto requests = pipes_.find(number ^ 1U);
    if (requests == pipes_.end()) return;
    const auto call = requests->second.unanswered.extract(frame.opaque);
    if (call.empty()) return;
    for (const auto& one : rules_) one->Answered(call.mapped(), frame);
    return;
  }
  Exchange call = pipe.ends;
  call.request = std::move(frame);
  call.began = cluster_.oracle().Now();
  if (call.request.code == std::to_underlying(wire::RequestCode::kUpdateBrokerConfig)) {
    cluster_.NoteChangeOfSettings(call.broker, call.request.body.text());
  }
  for (const auto& one : rules_) pipe.is_from_server ? one->Pushed(call) : one->Requested(call);
  if (pipe.is_from_server || call.request.IsOneway()) return;
  const int32_t opaque = call.request.opaque;
  pipe.unanswered.insert_or_assign(opaque, std::move(call));
}

}  // namespace rmq::simtest
