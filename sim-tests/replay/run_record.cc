#include "replay/run_record.h"

#include <fmt/format.h>

#include <algorithm>
#include <cctype>
#include <charconv>
#include <cinttypes>
#include <cstdio>
#include <cstring>
#include <fstream>
#include <iterator>
#include <map>
#include <regex>
#include <sstream>

#include "base/hash.h"
#include "base/text.h"
#include "console/recording.h"
#include "replay/run_record.pb.h"
#include "wire/saved_text.h"

namespace rmq::simtest {
namespace {

Result<std::string> ReadWhole(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  if (!file) return Fail(ErrorCode::kNotFound, fmt::format("{} can't be read", path));
  return std::string(std::istreambuf_iterator<char>(file), {});
}

// "send 1/365: happens = 1, body size = 199", where 1/365 is object and counter, 0/0 if missing.
bool ReadDraws(const std::string& line, sim::DrawRecord& draws) {
  static const std::regex kLine(R"(([a-z ]+?)(?: (\d+)/(\d+))?:((?: [^=,]+ = \d+,?)+))");
  static const std::regex kValue(R"( ([^=,]+) = (\d+))");
  std::smatch parts;
  if (!std::regex_match(line, parts, kLine)) return false;
  const auto number = [](const std::string& text) {
    uint64_t value = 0;
    std::from_chars(text.data(), text.data() + text.size(), value);
    return value;
  };
  const std::string values = parts[4];
  for (std::sregex_iterator value(values.begin(), values.end(), kValue), end; value != end;
       ++value) {
    const std::string site = fmt::format("{}: {}", parts[1].str(), (*value)[1].str());
    draws.site_names[StableHash(site)] = site;
    draws.deviations.push_back({.site = StableHash(site),
                                .object = number(parts[2]),
                                .counter = number(parts[3]),
                                .value = number((*value)[2])});
  }
  return true;
}

bool IsPlainWord(std::string_view word) {
  return std::ranges::all_of(word, [](unsigned char c) { return std::isalpha(c) != 0; });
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
    return Fail(ErrorCode::kCorruption, fmt::format("record of a run: {}", what));
  };
  pb::RunRecord in;
  if (!in.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return corrupt("torn");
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
  for (const std::string& cause : causes) text += fmt::format("fails by {}\n", cause);
  std::string occasion;
  for (const sim::Deviation& draw : draws.deviations) {
    const std::string& site = draws.site_names.at(draw.site);
    const size_t colon = site.find(':');
    std::string own = site.substr(0, colon);
    if (draw.object != 0 || draw.counter != 0) {
      own += fmt::format(" {}/{}", draw.object, draw.counter);
    }
    text += own == occasion ? "," : fmt::format("{}{}:", occasion.empty() ? "" : "\n", own);
    text += fmt::format("{} = {}", site.substr(colon + 1), draw.value);
    occasion = std::move(own);
  }
  return text + "\n";
}

Result<RunRecord> RunRecord::FromScript(std::string_view text) {
  RunRecord record;
  std::istringstream lines{std::string(text)};
  for (std::string line; std::getline(lines, line);) {
    constexpr std::string_view kCause = "fails by ";
    if (line.empty() || line.starts_with('#')) continue;
    if (line.starts_with(kCause)) {
      record.causes.insert(line.substr(kCause.size()));
    } else if (std::sscanf(line.c_str(), "seed %" SCNu64, &record.draws.seed) != 1 &&
               !ReadDraws(line, record.draws)) {
      return Fail(ErrorCode::kCorruption, fmt::format("script of a run: '{}'", line));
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
  return WriteWhole(path, ToBytes());
}

Result<RunRecord> RunRecord::Load(const std::string& path) {
  RMQ_TRY(const std::string bytes, ReadWhole(path));
  if (bytes.starts_with(kServedRecordingMagic)) {
    return Fail(ErrorCode::kInvalidArgument,
                path +
                    " is a recording of `serve`: what its clients would do in another run is "
                    "unknown. It can be replayed, explained, and written for the Console");
  }
  std::string converted;
  if (const std::string_view text = wire::SavedText(bytes, converted); text.starts_with('{')) {
    const auto recording = console::Recording::FromText(text);
    if (!recording.has_value()) return Fail(WithContext(recording.error(), path));
    if (recording->script.empty()) return Fail(ErrorCode::kCorruption, path + " has no script");
    return FromScript(recording->script);
  }
  // The other form begins with the number of a field.
  const bool is_script = !bytes.empty() && static_cast<unsigned char>(bytes.front()) >= ' ';
  return is_script ? FromScript(bytes) : FromBytes(bytes);
}

std::string BuildId() {
  static const std::string id =
      fmt::format("{:016x}", StableHash(ReadWhole("/proc/self/exe").value_or("")));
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

}  // namespace rmq::simtest
