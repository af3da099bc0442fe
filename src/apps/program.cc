#include "apps/program.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <pwd.h>
#include <unistd.h>

#include <array>
#include <cstdio>
#include <cstdlib>
#include <filesystem>

#include "base/parse_integer.h"
#include "base/version.h"
#include "real/real_runtime.h"
#include "real/system_log.h"

namespace rmq::apps {
namespace {

constexpr seconds kReaderPatience{1};

// fmt::print would throw if the stream takes nothing.
void PrintTo(std::FILE* stream, std::string_view text) {
  (void)std::fwrite(text.data(), 1, text.size(), stream);
  (void)std::fflush(stream);
}

}  // namespace

int ExitCodeOf(const Error& error) {
  return error.code() == ErrorCode::kInvalidArgument ? kWrongUsage : kFailed;
}

// A reader who has stopped must not keep a program from ending: its supervisor waits for that.
int ReportFailure(std::string_view name, const Error& error) {
  if (real::TakesMore(STDERR_FILENO, kReaderPatience)) {
    PrintTo(stderr, fmt::format("{}: {}\n", name, error.ToString()));
  }
  return ExitCodeOf(error);
}

void OpenStandardStreams() {
  for (const int stream : {STDIN_FILENO, STDOUT_FILENO, STDERR_FILENO}) {
    if (::fcntl(stream, F_GETFD) == -1) (void)::open("/dev/null", O_RDWR);
  }
  // A log that is cut while it is written (logrotate's copytruncate) begins anew then, instead of
  // behind as many zeros as it had bytes.
  for (const int stream : {STDOUT_FILENO, STDERR_FILENO}) {
    (void)::fcntl(stream, F_SETFL, ::fcntl(stream, F_GETFL) | O_APPEND);
  }
}

std::expected<FlagValues, int> ReadCommandLine(std::string_view name, std::span<const Flag> flags,
                                               int argc, char** argv) {
  OpenStandardStreams();
  std::vector<Flag> all(flags.begin(), flags.end());
  all.push_back({.short_name = "h", .long_name = "help", .help = "Print help"});
  all.push_back({.long_name = "version", .help = "Print the version"});
  auto values = ParseFlags(all, Arguments(argc, argv));
  if (!values.has_value()) {
    PrintTo(stderr, fmt::format("{}\n{}", values.error().message(), DescribeFlags(name, all)));
    return std::unexpected(kWrongUsage);
  }
  if (!values->Has("help") && !values->Has("version")) return *std::move(values);
  Print(values->Has("help") ? DescribeFlags(name, all) : fmt::format("{} {}\n", name, kVersion));
  return std::unexpected(0);
}

// Apache's servers take no notice of them, and scripts have them ("autoCreateTopicEnable=true").
void WarnOfArguments(std::string_view name, const FlagValues& flags, runtime::Log& log) {
  for (const std::string& argument : flags.arguments()) {
    RMQ_LOG(log, kWarn, name, "'{}' has no effect, see --help", argument);
  }
}

int RunProgram(std::string_view name, std::span<const Flag> flags, int argc, char** argv,
               ProgramBody body, runtime::LogLevel log_level) {
  const auto values = ReadCommandLine(name, flags, argc, argv);
  if (!values.has_value()) return values.error();
  auto runtime = real::RealRuntime::Create({.log_level = log_level});
  if (!runtime.has_value()) return ReportFailure(name, runtime.error());
  WarnOfArguments(name, *values, (*runtime)->log());
  int code = 0;
  (*runtime)->Run([&](Context& ctx, runtime::Runtime& world) {
    const Result<void> ran = body(ctx, world, *values);
    if (!ran.has_value()) code = ReportFailure(name, ran.error());
  });
  return code;
}

Result<int64_t> NumberFlag(const FlagValues& flags, std::string_view long_name, int64_t fallback,
                           int64_t min, int64_t max) {
  if (!flags.Has(long_name)) return fallback;
  const std::string_view text = flags.Get(long_name);
  const auto number = ParseInteger(text);
  if (number.has_value() && *number >= min && *number <= max) return *number;
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("--{} {}: expected a number from {} to {}", long_name, text, min, max));
}

Result<void> RefuseEmptyFlags(const FlagValues& flags,
                              std::initializer_list<std::string_view> long_names) {
  for (const std::string_view name : long_names) {
    if (flags.Has(name) && flags.Get(name).empty()) {
      return Fail(ErrorCode::kInvalidArgument, fmt::format("--{} is empty", name));
    }
  }
  return {};
}

void Print(std::string_view text) {
  PrintTo(stdout, text);
}

std::string Environment(const char* name) {
  const char* value = std::getenv(name);
  return value == nullptr ? std::string() : std::string(value);
}

std::string HostName() {
  std::array<char, 256> name{};
  return ::gethostname(name.data(), name.size() - 1) == 0 ? name.data() : std::string();
}

std::string WorkingDirectory() {
  std::error_code error;
  return std::filesystem::current_path(error).string();
}

std::string InstallationDirectory() {
  std::error_code error;
  const auto above =
      std::filesystem::read_symlink("/proc/self/exe", error).parent_path().parent_path();
  return !error && std::filesystem::is_directory(above / "conf", error) ? above.string() : "";
}

std::string ReadSecret(const char* prompt) {
  if (::isatty(STDIN_FILENO) != 0) {
    const char* typed = ::getpass(prompt);
    return typed == nullptr ? "" : typed;
  }
  std::string line;
  for (int c = std::getchar(); c != EOF && c != '\n'; c = std::getchar())
    line += static_cast<char>(c);
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

std::string HomeDirectory() {
  std::string home = Environment("HOME");
  if (!home.empty()) return home;
  const passwd* user = ::getpwuid(::getuid());
  return user == nullptr || *user->pw_dir == '\0' ? "/" : user->pw_dir;
}

}  // namespace rmq::apps
