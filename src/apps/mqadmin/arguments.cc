#include "apps/mqadmin/arguments.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "apps/flags.h"
#include "apps/mqadmin/text.h"
#include "apps/mqadmin/times.h"
#include "base/endpoint.h"
#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::mqadmin {
namespace {

constexpr Option kOptionsOfAll[] = {
    {"n", "namesrvAddr", kName, "the NameServers, as host:port;host:port (default: $NAMESRV_ADDR)"},
    {"", "json", kNothing, "print JSON"},
    {"", "timeout", kCount, "milliseconds to wait for a response (default: 5000)"},
    {"h", "help", kNothing, "print this help"}};

std::string_view KeyOf(const Option& option) {
  return option.short_name.empty() ? option.long_name : option.short_name;
}

std::string BothNames(const Option& option) {
  if (option.short_name.empty()) return FlagName(option);
  return fmt::format("-{} (--{})", option.short_name, option.long_name);
}

// The parser would read `-topik` as `-t opik`.
Result<void> RefuseMisspelled(std::string_view word, const std::vector<Option>& options) {
  const bool two_dashes = word.starts_with("--");
  word.remove_prefix(two_dashes ? 2 : 1);
  const std::string_view name = TakePart(word, '=');
  std::vector<std::string> known;
  for (const Option& option : options) {
    if (option.short_name == name || option.long_name.starts_with(name)) return {};
    known.push_back(fmt::format("--{}", option.long_name));
  }
  const std::string hint = name.size() < 3 ? "" : DidYouMean(fmt::format("--{}", name), known);
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("there is no flag {}{}{}", two_dashes ? "--" : "-", name, hint));
}

// Says more than the parser of the first word that it has stumbled over.
Error Explain(Error error, const std::vector<std::string>& words,
              const std::vector<Option>& options) {
  for (const std::string& word : words) {
    if (!word.starts_with('-') || !error.message().ends_with(": " + word)) continue;
    if (const auto known = RefuseMisspelled(word, options); !known.has_value())
      return known.error();
  }
  return error;
}

Result<void> RefuseStrayWord(const std::string& stray, const std::vector<std::string>& words,
                             const std::vector<Option>& options) {
  const auto place = std::ranges::find(words, stray);
  if (place != words.begin() && place[-1].starts_with('-') && place[-1] != "--") {
    return RefuseMisspelled(place[-1], options);
  }
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("'{}' belongs to no flag; put quotes around a value that contains spaces",
                          stray));
}

// Of two options that take a time, the first is the begin and the second is the end.
Result<void> RefuseReversedTimes(const Arguments& arguments, const std::vector<Option>& options) {
  const Option* begin = nullptr;
  for (const Option& option : options) {
    if (option.takes != kTime || arguments.Number(KeyOf(option), -1) < 0) continue;
    if (begin != nullptr && arguments.Number(KeyOf(option)) < arguments.Number(KeyOf(*begin))) {
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("{} is before {}", BothNames(option), BothNames(*begin)));
    }
    begin = &option;
  }
  return {};
}

}  // namespace

std::vector<Option> AllOptions(const Subcommand& subcommand) {
  std::vector<Option> options = subcommand.options;
  options.insert(options.end(), std::begin(kOptionsOfAll), std::end(kOptionsOfAll));
  return options;
}

std::string FlagName(const Option& option) {
  return fmt::format("{}{}", option.short_name.empty() ? "--" : "-", KeyOf(option));
}

Result<Arguments::Value> Arguments::Check(const Option& option, std::string_view text,
                                          const runtime::Clock& clock) {
  if (option.takes != kAnyText) text = Trimmed(text);
  Value value{.text = std::string(text)};
  const auto wanted = [&](std::string_view what) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} takes {}, not '{}'", BothNames(option), what, text));
  };
  switch (option.takes) {
    case kNothing:
    case kAnyText:
      break;
    case kName:
    case kPath:
      if (text.empty()) return wanted("a name");
      break;
    case kBool:
      value.number = IsTrue(text) ? 1 : 0;
      if (value.number == 0 && !SameIgnoringCase(text, "false")) return wanted("true or false");
      break;
    case kCount:
    case kNumber: {
      const int64_t most = option.takes == kCount ? INT32_MAX : INT64_MAX;
      value.number = ParseInteger(text).value_or(-1);
      if (value.number < 0 || value.number > most) {
        return wanted(fmt::format("a number from 0 to {}", most));
      }
      break;
    }
    case kTime: {
      const std::optional<WallTime> time = ParseTime(clock, text);
      if (!time.has_value()) return wanted("now, milliseconds or yyyy-MM-dd#HH:mm:ss:SSS");
      if (const auto why = WhyNotMilliseconds(clock, text)) {
        return Fail(ErrorCode::kInvalidArgument,
                    fmt::format("{} takes milliseconds, and {}", BothNames(option), *why));
      }
      value.number = time->ms;
      break;
    }
    case kLacking:
      return Fail(ErrorCode::kInvalidArgument,
                  fmt::format("{} is {}", BothNames(option), option.help));
    case kAddresses: {
      const std::vector<std::string> addresses = SplitAddresses(text);
      const auto is_address = [](const auto& one) { return HostPort::Parse(one).has_value(); };
      if (addresses.empty() || !std::ranges::all_of(addresses, is_address)) {
        return wanted("addresses, host:port;host:port");
      }
      break;
    }
    case kAddress:
      if (!HostPort::Parse(text).has_value()) return wanted("an address, host:port");
      break;
  }
  return value;
}

Result<Arguments> Arguments::Parse(const Subcommand& subcommand,
                                   const std::vector<std::string>& words,
                                   const runtime::Clock& clock) {
  const std::vector<Option> options = AllOptions(subcommand);
  std::vector<apps::Flag> flags;
  for (const Option& option : options) {
    flags.push_back({option.short_name, option.long_name, option.takes != kNothing});
  }
  const auto given = apps::ParseFlags(flags, words);
  if (!given.has_value()) return Fail(Explain(given.error(), words, options));
  Arguments arguments;
  if (given->Has("help")) {
    arguments.values_["h"] = {};
    return arguments;
  }
  for (const std::string& stray : given->arguments()) {
    RMQ_TRY(RefuseStrayWord(stray, words, options));
    arguments.ignored_.push_back(stray);
  }
  std::vector<std::string> either;
  bool has_either = false;
  for (const Option& option : options) {
    if (option.need == kEither) either.push_back(BothNames(option));
    if (!given->Has(option.long_name)) {
      if (option.need != kRequired) continue;
      return Fail(ErrorCode::kInvalidArgument, BothNames(option) + " is missing");
    }
    RMQ_TRY(arguments.values_[KeyOf(option)], Check(option, given->Get(option.long_name), clock));
    arguments.values_[KeyOf(option)].all_texts.assign_range(given->GetAll(option.long_name));
    has_either = has_either || option.need == kEither;
    arguments.names_server_address_ |= option.takes == kAddress || option.takes == kAddresses;
  }
  if (!either.empty() && !has_either) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} is missing", fmt::join(either, " or ")));
  }
  RMQ_TRY(RefuseReversedTimes(arguments, options));
  return arguments;
}

std::string Arguments::Text(std::string_view flag, std::string_view fallback) const {
  const auto found = values_.find(flag);
  return found == values_.end() ? std::string(fallback) : found->second.text;
}

std::vector<std::string> Arguments::Texts(std::string_view flag) const {
  const auto found = values_.find(flag);
  return found == values_.end() ? std::vector<std::string>() : found->second.all_texts;
}

int64_t Arguments::Number(std::string_view flag, int64_t fallback) const {
  const auto found = values_.find(flag);
  return found == values_.end() ? fallback : found->second.number;
}

}  // namespace rmq::mqadmin
