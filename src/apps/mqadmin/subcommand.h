// The table of subcommands, from which parsing, help and completion are made.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "runtime/context.h"

namespace rmq::mqadmin {

class Session;

// What follows a flag. A value is checked before the subcommand runs.
enum Takes {
  kNothing,
  kName,     // text without the blanks around it; not empty
  kAnyText,  // as it is
  kPath,
  kBool,
  kCount,      // 0 to 2^31 - 1
  kNumber,     // 64 bits, not negative
  kTime,       // ParseTime
  kAddress,    // of a broker: with it a subcommand runs without a NameServer
  kAddresses,  // the same for controllers: one, or several with semicolons
  kLacking,    // a flag of Apache's that is refused, for the reason in its help
};

enum Need {
  kOptional,
  kRequired,
  kEither,  // this flag or the other one of the subcommand that says so
};

struct Option {
  std::string_view short_name;  // may be empty
  std::string_view long_name;
  Takes takes = kName;
  std::string_view help;
  Need need = kOptional;
};

struct Subcommand {
  std::string_view name;
  std::string_view summary;
  // An error ends the run with code 1, or 2 if it is kInvalidArgument.
  Result<void> (*run)(Context& ctx, Session& session) = nullptr;
  std::vector<Option> options;
};

struct Subject {
  std::string_view title;
  std::vector<Subcommand> subcommands;
};

// One for each file.
Subject BrokerSubject();
Subject NameServerSubject();
Subject ControllerSubject();
Subject CatalogSubject();
Subject ScalingSubject();
Subject SiteSubject();
Subject TopicSubject();
Subject GroupSubject();
Subject LiteSubject();
Subject ClientSubject();
Subject ProgressSubject();
Subject OffsetSubject();
Subject RecoverySubject();
Subject QuerySubject();
Subject ReadingSubject();
Subject SendingSubject();
Subject DeadLetterSubject();
Subject ExportSubject();
Subject ClusterFileSubject();
Subject AccessSubject();

// The scripts for `mqadmin completion SHELL`.
std::string BashCompletion(const std::vector<Subject>& subjects);
std::string ZshCompletion(const std::vector<Subject>& subjects);

// Flags that several subcommands have alike.
inline constexpr Option kTopicFlag = {"t", "topic", kName, "the topic", kRequired};
inline constexpr Option kOneBrokerFlag = {"b", "brokerAddr", kAddress, "on this broker", kEither};
inline constexpr Option kWholeClusterFlag = {"c", "clusterName", kName, "on this cluster", kEither};
inline constexpr Option kOnlyClusterFlag = {"c", "cluster", kName, "only on this cluster"};
inline constexpr Option kIntervalFlag = {"i", "interval", kCount, "repeat every N seconds"};
inline constexpr Option kRoundsFlag = {"", "rounds", kCount, "stop after N rounds"};

}  // namespace rmq::mqadmin
