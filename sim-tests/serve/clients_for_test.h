// Clients of a served run that follow a script in simulated time.
#pragma once

#include <fmt/format.h>

#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "harness/model/frame_cutter.h"
#include "serve/recording_file.h"
#include "serve/served_run.h"

namespace rmq::simtest {

inline ServedSetup SetupWith(Replication replication, std::vector<FaultKind> faults = {}) {
  ServedSetup setup{.start_ms = 1'800'000'000'000, .replication = replication};
  setup.faults = std::move(faults);
  for (int node = 0; node < setup.members(); ++node)
    setup.broker_ports.push_back(10911 + 10 * node);
  return setup;
}

// Each request has a connection of its own, and comes a while after the one before.
class ScriptedClients final : public Clients {
 public:
  // These return the number of the connection.
  uint32_t Send(uint16_t port, std::string bytes) {
    inputs_.emplace_back(at_, Input{Input::Kind::kConnect, ++connections_, port, {}});
    inputs_.emplace_back(at_, Input{Input::Kind::kBytes, connections_, 0, std::move(bytes)});
    Wait(milliseconds(300));
    return connections_;
  }
  uint32_t Ask(const wire::RemotingCommand& request) {
    return Send(10911, wire::EncodeFrame(request));
  }
  // `make` is called when the request is due, so it may read earlier responses.
  uint32_t AskLater(std::function<wire::RemotingCommand()> make) {
    makers_[connections_ + 1] = std::move(make);
    return Send(10911, {});
  }
  uint32_t Http(std::string_view line, std::string_view headers = {}) {
    return Send(8090, fmt::format("{} HTTP/1.1\r\nHost: sim\r\n{}\r\n", line, headers));
  }
  void HangUp(uint32_t connection) {
    inputs_.emplace_back(at_, Input{Input::Kind::kReset, connection, 0, {}});
  }
  void Wait(nanoseconds duration) { at_ = at_ + duration; }

  ServedReport Run(const ServedSetup& setup, RecordingWriter* recording = nullptr) {
    recording_ = recording;
    inputs_.emplace_back(at_, Input{.kind = Input::Kind::kStop});
    ServedReport report = RunServed(setup, *this, {});
    if (recording != nullptr) recording->Finish({report.run.run.hash, report.run.run.steps});
    return report;
  }
  const std::string& answer(uint32_t connection) { return answers_[connection]; }
  // A broker's requests to the client are among them.
  std::vector<wire::RemotingCommand> commands(uint32_t connection) {
    std::vector<wire::RemotingCommand> all;
    FrameCutter().Add(answer(connection),
                      [&](const Bytes& frame) { all.push_back(wire::DecodeFrame(frame).value()); });
    return all;
  }
  wire::RemotingCommand command(uint32_t connection) { return commands(connection).at(0); }
  // Before the run was stopped.
  [[nodiscard]] bool WasReset(uint32_t connection) const { return reset_.contains(connection); }
  [[nodiscard]] bool WasClosed(uint32_t connection) const { return closed_.contains(connection); }
  [[nodiscard]] int kills() const { return kills_; }

 private:
  std::optional<Tick> AwaitInput(sim::Simulation& sim, Tick next_event) override {
    const Tick at = std::max(inputs_.front().first, sim.Now());
    return at < next_event ? std::optional(at) : std::nullopt;
  }
  Input TakeInput(sim::Simulation& sim) override {
    Input input = std::move(inputs_.front().second);
    inputs_.pop_front();
    if (input.kind == Input::Kind::kBytes && makers_.contains(input.connection)) {
      input.bytes = wire::EncodeFrame(makers_.at(input.connection)());
    }
    if (recording_ != nullptr) recording_->Add(sim, input);
    return input;
  }
  void Write(uint32_t connection, std::string_view bytes) override {
    answers_[connection] += bytes;
  }
  void Close(uint32_t connection, bool reset) override {
    if (inputs_.empty()) return;
    closed_.insert(connection);
    if (reset) reset_.insert(connection);
  }
  void KillApplication() override { ++kills_; }

  Tick at_ = Tick{} + kStartUp;
  uint32_t connections_ = 0;
  std::deque<std::pair<Tick, Input>> inputs_;
  std::map<uint32_t, std::string> answers_;
  std::map<uint32_t, std::function<wire::RemotingCommand()>> makers_;
  std::set<uint32_t> closed_;
  std::set<uint32_t> reset_;
  int kills_ = 0;
  RecordingWriter* recording_ = nullptr;
};

}  // namespace rmq::simtest
