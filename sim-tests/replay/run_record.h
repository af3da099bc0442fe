// RunRecord is a run written down: the seed, the draws that were not 0, and how it ended. Replayed
// by the program that made it, it is the same run to the last event; see spec/sim/replay.md, which
// also has the format of its file, the script.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "base/result.h"
#include "harness/checkers/oracle.h"
#include "sim/draws.h"
#include "sim/trace_hash.h"

namespace rmq::simtest {

// How the file of a served run begins. It holds no RunRecord.
inline constexpr std::string_view kServedRecordingMagic = "rmq-sim served run\n";

struct RunRecord {
  std::string build;
  std::optional<Violation> violation;
  std::set<std::string> causes;      // of all violations (CauseOf)
  std::optional<sim::Hash128> hash;  // none: the process died
  sim::DrawRecord draws;

  // The form in which a trial passes it to its parent. Releases before 0.4.0 also saved it.
  std::string ToBytes() const;
  // kCorruption: these are not the bytes of a record.
  static Result<RunRecord> FromBytes(std::string_view bytes);

  // The script, without hash and build, which an edit would make wrong. REPLAY-9.
  std::string ToScript() const;
  // kCorruption: names the line that it can't read.
  static Result<RunRecord> FromScript(std::string_view text);

  // Writes the script with hash and build. A script never holds `violation`.
  Result<void> Save(const std::string& path) const;
  // Reads a script in either form, or the one that a recording holds. The error says what any
  // other file is (REPLAY-15).
  static Result<RunRecord> Load(const std::string& path);
};

// Names this program by its contents: another one may draw differently.
std::string BuildId();

// A bug, as far as a violation tells: its checker, and what was said without numbers and names.
// "I1 was acked at offset and is not there"
std::string CauseOf(const Violation& violation);
// The same with the invariant's name: "durability: was acked at offset and is not there"
std::string CauseInWords(std::string_view cause);

// Writes a real file, in place of what was there.
Result<void> WriteWhole(const std::string& path, std::string_view bytes);

}  // namespace rmq::simtest
