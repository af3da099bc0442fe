#include "storectl/reset_command.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "real/real_runtime.h"
#include "store/files/replica_reset.h"
#include "storectl/command.h"

namespace rmq::storectl {
namespace {

struct ResetCommand {
  std::string_view name;
  Result<void> (*run)(Context&, runtime::Runtime&, const std::string&);
  std::string_view outcome;
};
constexpr auto kResetCommands = std::to_array<ResetCommand>({
    {.name = "reset-replica",
     .run = store::ResetReplica,
     .outcome = "has no term, vote, epochs or identity now. Its messages are unchanged"},
    {.name = "reset-identity",
     .run = store::ResetIdentity,
     .outcome = "gets a new identity at its next start. Its epochs and messages are unchanged"},
});

Result<void> RunOnRealFiles(const ResetCommand& command, const std::string& root) {
  RMQ_TRY(const auto real, real::RealRuntime::Create(
                               {.log_level = runtime::LogLevel::kWarn, .handle_signals = false}));
  Result<void> done;
  real->Run([&](Context& ctx, runtime::Runtime& world) { done = command.run(ctx, world, root); });
  return done;
}

}  // namespace

bool IsResetCommand(std::string_view word) {
  return std::ranges::contains(kResetCommands, word, &ResetCommand::name);
}

int RunResetCommand(std::span<const std::string> words, std::string& out, std::string& err) {
  const ResetCommand& command =
      *std::ranges::find(kResetCommands, words.front(), &ResetCommand::name);
  if (words.size() != 2 || words[1].empty() || words[1].starts_with('-')) {
    err += fmt::format("storectl: {} takes one directory; see storectl --help\n", command.name);
    return kUsage;
  }
  if (const Result<void> done = RunOnRealFiles(command, words[1]); !done.has_value()) {
    err += fmt::format("storectl: {}\n", done.error().message());
    return kUsage;
  }
  out += fmt::format("{} {}\n", words[1], command.outcome);
  return kClean;
}

}  // namespace rmq::storectl
