#include "replay/run_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <cstring>
#include <fstream>
#include <map>

#include "base/hash.h"
#include "base/parse_integer.h"
#include "base/text.h"
#include "base/trim.h"
#include "console/recording.h"
#include "harness/checkers/invariants.h"
#include "real/read_stream.h"
#include "replay/run_record.pb.h"
#include "wire/saved_text.h"

namespace rmq::simtest {
namespace {

// REPLAY-14. The Console reads no larger recording either.
constexpr size_t kLargestRunFile = 256 << 20;
constexpr size_t kLongestQuotedLine = 200;

// Takes " 1/365" from the end of an occasion. Without it, object and counter are 0.
sim::Deviation TakeObjectAndCounter(std::string_view& occasion) {
  const size_t blank = occasion.rfind(' ');
  if (blank == std::string_view::npos) return {};
  std::string_view numbers = occasion.substr(blank + 1);
  const std::optional<uint64_t> object = TakeInteger<uint64_t>(numbers);
  if (!object.has_value() || !numbers.starts_with('/')) return {};
  numbers.remove_prefix(1);
  const std::optional<uint64_t> counter = TakeInteger<uint64_t>(numbers);
  if (!counter.has_value() || !numbers.empty()) return {};
  occasion = occasion.substr(0, blank);
  return {.object = *object, .counter = *counter};
}

// Reads "send 1/365: happens = 1, body size = 199". A name ends where " = " and a number follow,
// so it may contain commas and any other sign.
bool ReadDraws(std::string_view line, sim::DrawRecord& draws) {
  constexpr std::string_view kEquals = " = ";
  std::string_view occasion = TakePart(line, ':');
  sim::Deviation draw = TakeObjectAndCounter(occasion);
  for (size_t at = line.find(kEquals); at != std::string_view::npos;) {
    std::string_view rest = line.substr(at + kEquals.size());
    const std::optional<uint64_t> value = TakeInteger<uint64_t>(rest);
    if (!value.has_value() || (!rest.empty() && !rest.starts_with(','))) {
      at = line.find(kEquals, at + 1);
      continue;
    }
    const std::string site =
        at == 0 ? std::string(occasion) : fmt::format("{}:{}", occasion, line.substr(0, at));
    draw.site = StableHash(site);
    draw.value = *value;
    draws.site_names[draw.site] = site;
    draws.deviations.push_back(draw);
    if (rest.size() <= 1) return true;
    line = rest.substr(1);
    at = line.find(kEquals);
  }
  return false;
}

bool IsPlainWord(std::string_view word) {
  return std::ranges::all_of(word, [](unsigned char c) { return std::isalpha(c) != 0; });
}

// The reverse of CauseInWords. A cause that begins with an invariant's id stays as it is.
std::string CauseFromWords(std::string_view words) {
  std::string_view rest = words;
  std::string_view name = TakePart(rest, ' ');
  if (name.ends_with(':')) name.remove_suffix(1);
  const Invariant* const invariant = FindInvariant(name);
  if (invariant == nullptr) return std::string(words);
  return fmt::format("{}{}{}", invariant->id, rest.empty() ? "" : " ", rest);
}

// The reverse of Hash128::ToString.
std::optional<sim::Hash128> ParseRunHash(std::string_view text) {
  constexpr size_t kDigitsOfHalf = 16;
  if (text.size() != 2 * kDigitsOfHalf) return std::nullopt;
  sim::Hash128 hash;
  for (uint64_t* half : {&hash.high, &hash.low}) {
    const auto value = ParseInteger<uint64_t>(text.substr(0, kDigitsOfHalf), 16);
    if (!value.has_value()) return std::nullopt;
    *half = *value;
    text.remove_prefix(kDigitsOfHalf);
  }
  return hash;
}

// The rest of a line that begins with `keyword`, or else nothing.
std::string_view AfterKeyword(std::string_view keyword, std::string_view line) {
  return line.starts_with(keyword) ? Trim(line.substr(keyword.size()), kLineBlanks) : "";
}

// Says what a file is that holds no script. Empty: it may hold one.
std::string_view WhyNoScript(std::string_view text) {
  if (text.starts_with(kServedRecordingMagic)) {
    return "is a served run, which can't be changed, because only its clients know what they would "
           "do in another run. `rmq-sim replay`, `explain` and `recording` without --odds take it";
  }
  if (text.starts_with("<!")) return "is a web page, not a script. Open it in a browser";
  if (text.contains('\0')) return "is not a script, a served run or a recording";
  return Trim(text, " \t\r\n").empty() ? "is empty" : "";
}

}  // namespace

std::string RunRecord::ToBytes() const {
  pb::RunRecord out;
  out.set_seed(draws.seed);
  out.set_build(build);
  if (violation.has_value()) {
    out.set_checker(violation->checker);
    out.set_text(violation->text);
  }
  for (const std::string& cause : causes) out.add_causes(cause);
  if (hash.has_value()) out.set_hash(&*hash, sizeof *hash);
  std::map<uint64_t, uint32_t> index;
  for (const auto& [id, name] : draws.site_names) {
    index.try_emplace(id, static_cast<uint32_t>(index.size()));
    out.add_site_names(name);
  }
  for (const sim::Deviation& deviation : draws.deviations) {
    out.add_site(index.at(deviation.site));
    out.add_object(deviation.object);
    out.add_counter(deviation.counter);
    out.add_value(deviation.value);
  }
  return out.SerializeAsString();
}

Result<RunRecord> RunRecord::FromBytes(std::string_view bytes) {
  const auto corrupt = [](const char* what) {
    return Fail(ErrorCode::kCorruption, fmt::format("the binary script is damaged: {}", what));
  };
  pb::RunRecord in;
  if (!in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size())))
    return corrupt("it is cut off or torn");
  RunRecord record{.build = in.build(),
                   .violation = {},
                   .causes = {in.causes().begin(), in.causes().end()},
                   .hash = {},
                   .draws = {.seed = in.seed()}};
  if (!in.checker().empty()) record.violation = {in.checker(), in.text()};
  if (in.hash().size() == sizeof(sim::Hash128)) {
    std::memcpy(&record.hash.emplace(), in.hash().data(), sizeof(sim::Hash128));
  }
  for (const std::string& name : in.site_names()) {
    record.draws.site_names[StableHash(name)] = name;
  }
  const int count = in.site_size();
  if (in.object_size() != count || in.counter_size() != count || in.value_size() != count) {
    return corrupt("columns of different lengths");
  }
  for (int i = 0; i < count; ++i) {
    if (in.site(i) >= static_cast<uint32_t>(in.site_names_size())) return corrupt("unknown site");
    const std::string& name = in.site_names(static_cast<int>(in.site(i)));
    record.draws.deviations.push_back({.site = StableHash(name),
                                       .object = in.object(i),
                                       .counter = in.counter(i),
                                       .value = in.value(i)});
  }
  return record;
}

std::string RunRecord::ToScript() const {
  std::string text = fmt::format("seed {}\n", draws.seed);
  for (const std::string& cause : causes) text += fmt::format("fails by {}\n", CauseInWords(cause));
  std::string occasion;
  for (const sim::Deviation& draw : draws.deviations) {
    const std::string& site = draws.site_names.at(draw.site);
    const size_t colon = std::min(site.find(':'), site.size());
    std::string own = site.substr(0, colon);
    if (draw.object != 0 || draw.counter != 0) {
      own += fmt::format(" {}/{}", draw.object, draw.counter);
    }
    text += own == occasion ? "," : fmt::format("{}{}:", occasion.empty() ? "" : "\n", own);
    text += fmt::format("{} = {}", site.substr(std::min(colon + 1, site.size())), draw.value);
    occasion = std::move(own);
  }
  return text + "\n";
}

Result<RunRecord> RunRecord::FromScript(std::string_view text) {
  RunRecord record;
  for (size_t number = 1; !text.empty(); ++number) {
    const std::string_view line = Trim(TakePart(text, '\n'), kLineBlanks);
    if (line.empty() || line.starts_with('#')) continue;
    std::string_view digits = AfterKeyword("seed ", line);
    if (const std::optional<uint64_t> seed = TakeInteger<uint64_t>(digits)) {
      record.draws.seed = *seed;
    } else if (const auto cause = AfterKeyword("fails by ", line); !cause.empty()) {
      record.causes.insert(CauseFromWords(cause));
    } else if (const auto run_hash = ParseRunHash(AfterKeyword("hash ", line))) {
      record.hash = run_hash;
    } else if (const auto id = AfterKeyword("build ", line); !id.empty() && !id.contains('=')) {
      record.build = id;
    } else if (!ReadDraws(line, record.draws)) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("line {} of the script is no seed, cause or draw: '{}'", number,
                              line.substr(0, kLongestQuotedLine)));
    }
  }
  return record;
}

Result<void> WriteWhole(const std::string& path, std::string_view bytes) {
  std::ofstream file(path, std::ios::binary);
  file << bytes;
  file.close();
  if (!file) return Fail(ErrorCode::kIoError, fmt::format("{} can't be written", path));
  return {};
}

Result<void> RunRecord::Save(const std::string& path) const {
  std::string head;
  if (!build.empty()) head += fmt::format("build {}\n", build);
  if (hash.has_value()) head += fmt::format("hash {}\n", hash->ToString());
  return WriteWhole(path, head + ToScript());
}

Result<RunRecord> RunRecord::Load(const std::string& path) {
  RMQ_TRY(const std::string bytes, real::ReadStream(path, kLargestRunFile));
  const auto with_path = [&path](Result<RunRecord> record) -> Result<RunRecord> {
    if (!record.has_value()) return Fail(WithContext(record.error(), path));
    return record;
  };
  // The binary form begins with the tag of the seed, or of the build if the seed is 0.
  if (bytes.starts_with('\x08') || bytes.starts_with('\x12')) return with_path(FromBytes(bytes));
  std::string converted;
  const std::string_view text = wire::SavedText(bytes, converted);
  if (const std::string_view why = WhyNoScript(text); !why.empty()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{} {}", path, why));
  }
  if (!text.starts_with('{')) return with_path(FromScript(text));
  const auto recording = console::Recording::FromText(text);
  if (!recording.has_value()) return Fail(WithContext(recording.error(), path));
  if (recording->script.empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                path +
                    " is a recording without a script, as that of a served run is. `mqconsole "
                    "--recording` takes it");
  }
  return with_path(FromScript(recording->script));
}

std::string BuildId() {
  static const std::string id =
      fmt::format("{:016x}", StableHash(real::ReadStream("/proc/self/exe", SIZE_MAX).value_or("")));
  return id;
}

std::string CauseOf(const Violation& violation) {
  std::string cause = violation.checker;
  // What is in parentheses or on further lines describes one case.
  std::string_view text = violation.text;
  text = text.substr(0, text.find_first_of("(\n"));
  std::string_view previous;
  while (!text.empty()) {
    std::string_view word = TakePart(text, ' ');
    while (!word.empty() && std::strchr(":,;.", word.back()) != nullptr) word.remove_suffix(1);
    const bool names_nobody = IsPlainWord(word) && previous != "group";
    if (!word.empty() && names_nobody) cause += fmt::format(" {}", word);
    previous = word;
  }
  return cause;
}

std::string CauseInWords(std::string_view cause) {
  std::string_view rest = cause;
  const Invariant* const invariant = FindInvariant(TakePart(rest, ' '));
  if (invariant == nullptr) return std::string(cause);
  return fmt::format("{}{}{}", invariant->name, rest.empty() ? "" : ": ", rest);
}

}  // namespace rmq::simtest
