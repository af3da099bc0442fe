// A controller on a simulated machine, and brokers that only send heartbeats.
#pragma once

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/signature.h"
#include "controller/controller.h"
#include "raft/heartbeat.h"
#include "remoting/client.h"
#include "sim/simulation.h"
#include "wire/json_bean.h"

namespace rmq::controller {

class TestController {
 public:
  using Keys = std::vector<std::pair<std::string, std::string>>;
  static constexpr const char* kAddress = "c0:9878";
  // Of the broker name "a".
  static constexpr const char* kFile = "/DLedgerController/witness-n0/a.group";

  TestController(Context& ctx, sim::Simulation& sim)
      : ctx_(ctx), sim_(sim), machine_(sim.AddMachine("c0")) {}
  ~TestController() {
    if (process_ != nullptr) Kill();
  }

  // Starts n0 of two controllers. Returns the error with which the start fails; empty: it serves.
  std::string Start(const Keys& keys = {}) {
    ControllerOptions options;
    options.overrides = {{"controllerDLegerGroup", "group1"},
                         {"controllerDLegerPeers", "n0-c0:9878;n1-c1:9868"},
                         {"controllerDLegerSelfId", "n0"}};
    options.overrides.insert(options.overrides.end(), keys.begin(), keys.end());
    return StartWith(std::move(options));
  }
  std::string StartWith(ControllerOptions options) {
    outcome_.reset();
    options.started = [this](Endpoint at) {
      port_ = at.port;
      outcome_ = "";
    };
    process_ =
        &sim_.Start(machine_, "controller",
                    [this, options = std::move(options)](Context& ctx, runtime::Runtime& world) {
                      const Result<void> ran = RunController(ctx, world, options);
                      if (!ran.has_value()) outcome_ = ran.error().message();
                    });
    Context waiting = ctx_.WithTimeout(seconds(60));
    while (!outcome_.has_value() && waiting.SleepFor(milliseconds(10)).has_value()) {
    }
    return outcome_.value_or("it neither serves nor fails");
  }
  void Kill() { sim_.Kill(*process_); }
  void CutPower() { sim_.PowerCut(machine_); }

  sim::Machine& machine() { return machine_; }
  sim::Disk& disk() { return machine_.disk(); }
  sim::Process& process() { return *process_; }
  [[nodiscard]] uint16_t port() const { return port_; }

 private:
  Context& ctx_;
  sim::Simulation& sim_;
  sim::Machine& machine_;
  sim::Process* process_ = nullptr;
  std::optional<std::string> outcome_;
  uint16_t port_ = 0;
};

// One connection to the controller.
class TestCaller {
 public:
  TestCaller(Context& ctx, sim::Simulation& sim) : ctx_(ctx), client_(sim.runtime(), nullptr) {}
  ~TestCaller() { client_.Close(ctx_); }

  Result<wire::RemotingCommand> TryCall(Context& ctx, wire::RemotingCommand request) {
    Context limited = ctx.WithTimeout(seconds(10));
    return client_.Call(limited, TestController::kAddress, std::move(request));
  }
  wire::RemotingCommand Call(wire::RemotingCommand request) {
    return TryCall(ctx_, std::move(request)).value();
  }
  void SignAs(const access::Credentials& user) { client_.SignWith(access::SignerFor(user)); }
  void Disconnect() { client_.Disconnect(TestController::kAddress); }

 private:
  Context& ctx_;
  remoting::Client client_;
};

// The member "m<number>" of the broker name "a" in the cluster "C".
class FakeBroker : public TestCaller {
 public:
  FakeBroker(Context& ctx, sim::Simulation& sim, int number) : TestCaller(ctx, sim) {
    heartbeat_.cluster = "C";
    heartbeat_.group = "a";
    heartbeat_.sender = Member(number);
  }

  static raft::MemberInfo Member(int number) {
    const std::string text = std::to_string(number);
    return {.id = "m" + text, .broker_id = number, .address = "b" + text + ":10911"};
  }

  // What each of its heartbeats says.
  raft::Heartbeat& heartbeat() { return heartbeat_; }
  [[nodiscard]] wire::RemotingCommand RequestWith(raft::WitnessRequest request) const {
    raft::Heartbeat body = heartbeat_;
    body.request = std::move(request);
    auto command = wire::MakeRequest(static_cast<wire::RequestCode>(raft::kHeartbeatCode));
    command.body = Bytes::Copy(wire::ToJson(body));
    return command;
  }
  [[nodiscard]] raft::WitnessRequest VoteRequest(int64_t term) const {
    return {
        .type = raft::WitnessRequest::Type::kVote, .candidate = heartbeat_.sender.id, .term = term};
  }

  // These three require that the controller answers with SUCCESS.
  raft::HeartbeatReply Beat(raft::WitnessRequest request = {}) {
    return wire::FromJson<raft::HeartbeatReply>(Call(RequestWith(std::move(request))).body).value();
  }
  raft::WitnessRecord Vote(int64_t term) { return Beat(VoteRequest(term)).witness.record; }
  // Serves as the master of `term`, whose epoch is ten times that. The roster has m1, m2 and m3.
  raft::HeartbeatReply Lead(int64_t term, raft::Ids in_sync) {
    const int64_t incarnation = Beat(VoteRequest(term)).witness.incarnation;
    heartbeat_.led_term = term;
    heartbeat_.serves = true;
    heartbeat_.roster = {Member(1), Member(2), Member(3)};
    return Beat({.type = raft::WitnessRequest::Type::kStore,
                 .in_sync = {term, term * 10, heartbeat_.sender.id, std::move(in_sync)},
                 .admitted = incarnation});
  }

 private:
  raft::Heartbeat heartbeat_;
};

// "2009 broker 1 of a is still alive…", or "0".
inline std::string OutcomeOf(const wire::RemotingCommand& answer) {
  return std::to_string(answer.code) + (answer.remark.empty() ? "" : " " + answer.remark);
}

}  // namespace rmq::controller
