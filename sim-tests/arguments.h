// The command line of rmq-sim, and the flags that several of its commands have.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "harness/swarm.h"

namespace rmq::simtest {

// The options of a command line. Each is taken once, and what is left is wrong.
class Arguments {
 public:
  static constexpr const char* kFile = "FILE";

  // kInvalidArgument: it is not of the form COMMAND [FILE] --name [value] … [-- COMMAND …]
  static Result<Arguments> Parse(int argc, char** argv);

  [[nodiscard]] const std::string& command() const { return command_; }

  // The last value.
  std::optional<std::string> Take(const std::string& name);
  std::vector<std::string> TakeAll(const std::string& name);
  // Refuses an empty value.
  std::optional<std::string> TakePath(const std::string& name);
  // nullopt: the option is absent, or is refused because its value is not among `choices`.
  std::optional<std::string> TakeChoice(const std::string& name,
                                        const std::vector<std::string_view>& choices);
  uint64_t TakeNumber(const std::string& name, uint64_t otherwise);
  nanoseconds TakeSeconds(const std::string& name, std::string_view otherwise);
  // The words behind "--". nullopt: there is no "--".
  std::optional<std::vector<std::string>> TakeCommand();

  void Refuse(const std::string& name, std::string_view value);
  // `expected` completes "--name needs …".
  void RefuseValue(const std::string& name, std::string_view value, std::string_view expected);
  // Notes that the command line as a whole is wrong, such as by a missing option.
  void Complain(std::string_view what);
  // Empty if everything was taken and right. A refused value comes first, then a word that was not
  // taken, which may be a typing error, and then a complaint.
  [[nodiscard]] std::string wrong() const;

 private:
  std::string command_;
  std::map<std::string, std::vector<std::string>> values_;
  std::string wrong_;
  std::string complaint_;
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
