// What rmq-sim says about its own commands.
#pragma once

#include <optional>
#include <string>
#include <string_view>

namespace rmq::simtest {

// A line for each command, the kinds of files, and the exit codes.
std::string HelpOverview();
// The usage and the options of one command. nullopt: there is no such command.
std::optional<std::string> HelpOf(std::string_view command);

// Says on stderr what is wrong and where the help is, and returns the exit code for that.
int RefuseArguments(std::string_view command, std::string_view what);

}  // namespace rmq::simtest
