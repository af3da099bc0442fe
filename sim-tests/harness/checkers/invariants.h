// The invariants that a Violation can name, in words. Rules report an invariant by its id, which
// also stands in JSON and in the spec; text for people gives its name. spec/sim/oracle.md has the
// same table.
#pragma once

#include <algorithm>
#include <array>
#include <string>
#include <string_view>

namespace rmq::simtest {

struct Invariant {
  std::string_view id;
  std::string_view name;
  std::string_view promise;
  std::string_view spec = "spec/sim/oracle.md";  // the page that has its rules
};

inline constexpr auto kInvariants = std::to_array<Invariant>({
    {"I1", "durability", "An acknowledged message is there."},
    {"I2", "message-identity", "An offset means one message, which arrives as it was sent."},
    {"I3", "store-consistency", "Queues and index agree with the log."},
    {"I4", "safe-reads", "No client reads what its mode may still lose."},
    {"I5", "consumer-offsets", "Committed offsets pass only handled messages, and are kept."},
    {"I6", "delivery", "Each message reaches each consumer group that selects it."},
    {"I7", "no-redelivery",
     "No message comes twice without a fault, within its lease or after its ack."},
    {"I8", "ordering", "An orderly consumer group handles a queue in order, one member at a time."},
    {"I9", "timed-delivery", "A message that waits comes at its time, and once."},
    {"I10", "transactions", "A committed transaction is visible once, and no other is."},
    {"I11", "replication", "A term has one leader, and replicas are equal."},
    {"I12", "routes", "NameServers show the brokers that exist."},
    {"I13", "uptime", "Servers start and keep running."},
    {"I14", "metadata-durability", "An acknowledged change of metadata holds."},
    {"I15", "progress", "Nothing is stuck or late."},
    {"I16", "cleanup", "Nothing is kept for peers that have gone."},
    {"I17", "retention", "Retention and purges take what they should, and no more."},
    {"I18", "clock-independence", "No wall clock decides about data.", "spec/sim/twins.md"},
    {"I19", "access-control", "No client acts or reads without permission."},
    {"I20", "robustness", "No input crashes a server, and its responses make sense."},
    {"I21", "known-causes", "Each error, drop and repair has a cause."},
    {"ORACLE-6", "aborted read", "A message whose send has failed appears nowhere."},
});

// Finds an invariant by its id or its name. Null for another checker, such as "crash".
inline const Invariant* FindInvariant(std::string_view word) {
  const auto* const found = std::ranges::find_if(
      kInvariants, [word](const Invariant& one) { return one.id == word || one.name == word; });
  return found == kInvariants.end() ? nullptr : found;
}

// "durability (I1)". Another checker keeps its own name.
inline std::string CheckerInWords(std::string_view checker) {
  const Invariant* const invariant = FindInvariant(checker);
  if (invariant == nullptr) return std::string(checker);
  return std::string(invariant->name).append(" (").append(invariant->id).append(")");
}

}  // namespace rmq::simtest
