// The command line of rmq-sim, and the flags that several of its commands have.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "harness/swarm.h"

namespace rmq::simtest {

// The options of a command line. Each is taken once, and what is left is wrong.
class Arguments {
 public:
  static constexpr const char* kFile = "FILE";

  // nullopt: it is not of the form [FILE] --name [value] … [-- COMMAND …]
  static std::optional<Arguments> Parse(int argc, char** argv);

  // The last value.
  std::optional<std::string> Take(const std::string& name);
  std::vector<std::string> TakeAll(const std::string& name);
  uint64_t TakeNumber(const std::string& name, uint64_t otherwise);
  nanoseconds TakeSeconds(const std::string& name, std::string_view otherwise);
  // The words behind "--". nullopt: there is no "--".
  std::optional<std::vector<std::string>> TakeCommand();

  void Refuse(const std::string& name, std::string_view value);
  // Empty if everything was taken and right.
  [[nodiscard]] std::string wrong() const;

 private:
  std::map<std::string, std::vector<std::string>> values_;
  std::string wrong_;
};

// "1.5". nullopt: it is no number from 0 to `most`.
std::optional<nanoseconds> ParseSeconds(std::string_view text, nanoseconds most);

class StderrSink final : public sim::LogSink {
 public:
  void Write(Tick at, std::string_view process, runtime::LogLevel level, std::string_view area,
             std::string_view line) override;
};

// --log info|debug
void TakeLog(Arguments& arguments, sim::LogSink& sink, SwarmOptions& options);

}  // namespace rmq::simtest
