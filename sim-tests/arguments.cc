#include "arguments.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <charconv>
#include <cmath>
#include <cstdio>

#include "base/parse_integer.h"
#include "wire/from_chars.h"

namespace rmq::simtest {
namespace {

constexpr const char* kCommand = "";  // the name of "--"

}  // namespace

Result<Arguments> Arguments::Parse(int argc, char** argv) {
  Arguments arguments;
  if (argc > 1) arguments.command_ = argv[1];
  const bool has_file = argc > 2 && argv[2][0] != '-';
  if (has_file) arguments.values_[kFile] = {argv[2]};
  for (int i = has_file ? 3 : 2; i < argc; ++i) {
    const std::string_view name = argv[i];
    if (name == "--") {
      arguments.values_[kCommand].assign(argv + i + 1, argv + argc);
      break;
    }
    if (!name.starts_with("--")) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("unexpected argument {:?}: options begin with --, and a file comes "
                              "before them",
                              name));
    }
    const bool has_value = i + 1 < argc && !std::string_view(argv[i + 1]).starts_with("--");
    arguments.values_[std::string(name.substr(2))].emplace_back(has_value ? argv[++i] : "");
  }
  return arguments;
}

std::vector<std::string> Arguments::TakeAll(const std::string& name) {
  const auto found = values_.extract(name);
  return found.empty() ? std::vector<std::string>() : std::move(found.mapped());
}

std::optional<std::string> Arguments::Take(const std::string& name) {
  const std::vector<std::string> all = TakeAll(name);
  if (all.empty()) return std::nullopt;
  return all.back();
}

std::optional<std::string> Arguments::TakePath(const std::string& name) {
  std::optional<std::string> path = Take(name);
  if (path == "") Refuse(name, "needs a path");
  return path;
}

std::optional<std::string> Arguments::TakeChoice(const std::string& name,
                                                 const std::vector<std::string_view>& choices) {
  std::optional<std::string> value = Take(name);
  if (!value.has_value() || std::ranges::count(choices, *value) > 0) return value;
  RefuseValue(name, *value, fmt::format("one of {}", fmt::join(choices, ", ")));
  return std::nullopt;
}

std::optional<std::vector<std::string>> Arguments::TakeCommand() {
  if (!values_.contains(kCommand)) return std::nullopt;
  return TakeAll(kCommand);
}

uint64_t Arguments::TakeNumber(const std::string& name, uint64_t otherwise) {
  const auto text = Take(name);
  if (!text.has_value()) return otherwise;
  const auto number = ParseInteger<uint64_t>(*text);
  if (!number.has_value()) RefuseValue(name, *text, "a whole number, 0 or more");
  return number.value_or(0);
}

nanoseconds Arguments::TakeSeconds(const std::string& name, std::string_view otherwise) {
  const std::string text = Take(name).value_or(std::string(otherwise));
  const auto duration = ParseSeconds(text, seconds(1'000'000));
  if (!duration.has_value()) RefuseValue(name, text, "seconds, from 0 to 1000000");
  return duration.value_or(nanoseconds(0));
}

void Arguments::Refuse(const std::string& name, std::string_view value) {
  if (wrong_.empty()) wrong_ = fmt::format("--{} {}", name, value);
}

void Arguments::RefuseValue(const std::string& name, std::string_view value,
                            std::string_view expected) {
  Refuse(name, value.empty() ? fmt::format("needs {}", expected)
                             : fmt::format("{}: expected {}", value, expected));
}

void Arguments::Complain(std::string_view what) {
  if (complaint_.empty()) complaint_ = what;
}

std::string Arguments::wrong() const {
  if (!wrong_.empty()) return wrong_;
  if (values_.empty()) return complaint_;
  const auto& [name, values] = *values_.begin();
  if (name == kFile) return fmt::format("unexpected argument {:?}", values.front());
  return "unknown option --" + name;
}

std::optional<nanoseconds> ParseSeconds(std::string_view text, nanoseconds most) {
  double number = -1;
  const char* end = text.data() + text.size();
  const bool is_good = wire::FromChars(text.data(), end, number).ptr == end && number >= 0 &&
                       number <= std::chrono::duration<double>(most).count();
  if (!is_good) return std::nullopt;
  return nanoseconds(std::llround(number * 1e9));
}

void StderrSink::Write(Tick at, std::string_view process, runtime::LogLevel level,
                       std::string_view area, std::string_view line) {
  fmt::print(stderr, "{:>12.6f} {} {} {}: {}\n", static_cast<double>(at.ns) / 1e9,
             "DIWE"[static_cast<size_t>(level)], process, area, line);
}

void TakeLog(Arguments& arguments, sim::LogSink& sink, SwarmOptions& options) {
  const auto level = arguments.TakeChoice("log", {"info", "debug"});
  if (!level.has_value()) return;
  options.log_sink = &sink;
  if (*level == "debug") options.log_level = runtime::LogLevel::kDebug;
}

}  // namespace rmq::simtest
