// The file of a served run: its ServedSetup, each input with its place in the run, and its ending.
// Format and refusals: SERVE-14 to SERVE-16 of spec/sim/serve.md.
#pragma once

#include <cstdint>
#include <fstream>
#include <memory>
#include <string>

#include "serve/clients.h"
#include "serve/owned_descriptor.h"
#include "serve/setup.h"

namespace rmq::simtest {

struct Ending {
  sim::Hash128 hash;
  uint64_t steps = 0;  // begun so far
  int32_t signal = 0;  // not 0: the process died of it in its last step
};
Ending EndingOf(sim::Simulation& sim, int signal = 0);

// False also if it can't be read.
bool IsServedRecording(const std::string& path);

class RecordingWriter {
 public:
  // Only the owner may read a new file. kIoError; kAlreadyExists: another run writes it.
  static Result<RecordingWriter> Create(const std::string& path, const ServedSetup& setup);

  // The input is about to enter `sim`.
  void Add(sim::Simulation& sim, const Input& input);
  // Allocates nothing unless a write fails, so a dying process may call it.
  void Finish(const Ending& ending);

  [[nodiscard]] uint64_t size_bytes() const { return size_bytes_; }
  // The error number of the first write that failed, or 0. Nothing is written after it.
  [[nodiscard]] int error() const { return error_; }

 private:
  explicit RecordingWriter(OwnedDescriptor file);
  void AddFrame(char kind, std::string_view fields, std::string_view bytes);
  void Flush();

  OwnedDescriptor file_;
  std::string buffer_;
  uint64_t size_bytes_ = 0;
  int error_ = 0;
};

// Gives a run the inputs of a served run. It ends a run that leaves the recorded one.
class RecordedClients final : public Clients {
 public:
  // Checks the whole file. kCorruption: it is cut or damaged. kInvalidArgument: it is of another
  // version. The message names the path.
  static Result<std::unique_ptr<RecordedClients>> Open(const std::string& path);

  std::optional<Tick> AwaitInput(sim::Simulation& sim, Tick next_event) override;
  Input TakeInput(sim::Simulation& sim) override;

  [[nodiscard]] const ServedSetup& setup() const { return setup_; }
  [[nodiscard]] const Ending& ending() const { return ending_; }

 private:
  struct Placed {
    Tick at;
    uint32_t hash = 0;  // of the trace before it
    Input input;
  };

  explicit RecordedClients(const std::string& path) : file_(path, std::ios::binary) {}
  Result<void> ReadSetup();
  Result<void> FindEnding();
  // The kind, then the contents.
  Result<std::string> ReadFrame();
  void ReadNextInput();

  std::ifstream file_;
  ServedSetup setup_;
  Ending ending_;
  std::optional<Placed> next_;
};

}  // namespace rmq::simtest
