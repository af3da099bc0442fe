// What the main() functions of our programs share: flags, help, a real Runtime, exit codes
// (0 done or stopped as asked, 1 failed, 2 wrong command line or configuration).
#pragma once

#include <cstdint>
#include <expected>
#include <initializer_list>
#include <span>
#include <string>
#include <string_view>

#include "access/credentials.h"
#include "apps/flags.h"
#include "base/result.h"
#include "base/unique_function.h"
#include "runtime/runtime.h"

namespace rmq::apps {

inline constexpr int kFailed = 1;
inline constexpr int kWrongUsage = 2;

using ProgramBody = UniqueFunction<Result<void>(Context&, runtime::Runtime&, const FlagValues&)>;

// Parses the flags (-h and --version are added) and runs `body` as a fiber of a real Runtime. An
// error is printed on stderr behind the program's name, and so are log lines of `log_level` and
// above.
int RunProgram(std::string_view name, std::span<const Flag> flags, int argc, char** argv,
               ProgramBody body, runtime::LogLevel log_level = runtime::LogLevel::kInfo);

// The steps of RunProgram, for RunDaemon.
//
// Adds -h and --version to `flags`. Fails with the exit code if the program is done: it has printed
// its help, its version, or what is wrong.
std::expected<FlagValues, int> ReadCommandLine(std::string_view name, std::span<const Flag> flags,
                                               int argc, char** argv);
void WarnOfArguments(std::string_view name, const FlagValues& flags, runtime::Log& log);
int ExitCodeOf(const Error& error);
// Prints the error on stderr and returns its exit code.
int ReportFailure(std::string_view name, const Error& error);

// The value of a flag as a number of [min, max]; `fallback` if it was not given. kInvalidArgument
// names the flag.
Result<int64_t> NumberFlag(const FlagValues& flags, std::string_view long_name, int64_t fallback,
                           int64_t min, int64_t max);

// kInvalidArgument names the first of these flags that is given with an empty value.
Result<void> RefuseEmptyFlags(const FlagValues& flags,
                              std::initializer_list<std::string_view> long_names);

// Opens /dev/null for a standard stream that is closed. Else the next file or socket would get the
// number, and with it what is meant for stderr. RunProgram calls it.
void OpenStandardStreams();

// Writes to stdout, at once. What can't be written is lost: `mqbroker -p | head` closes it early.
void Print(std::string_view text);

// A line of stdin, without its end. A terminal shows `prompt`, and not what is typed.
std::string ReadSecret(const char* prompt);

// $HOME, else what the system knows of the user: a service that root runs has no $HOME. "/" if that
// is nothing.
std::string HomeDirectory();
// Empty if the system has none.
std::string HostName();
std::string WorkingDirectory();
// The directory above that of this program, if it has a directory conf; else empty.
std::string InstallationDirectory();
// The value of an environment variable; empty if there is none.
std::string Environment(const char* name);
// With what a tool signs: ROCKETMQ_ACCESS_KEY and ROCKETMQ_SECRET_KEY.
inline access::Credentials CredentialsFromEnvironment() {
  return {Environment("ROCKETMQ_ACCESS_KEY"), Environment("ROCKETMQ_SECRET_KEY")};
}

}  // namespace rmq::apps
