#include "storectl/command.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <filesystem>
#include <map>

#include "base/version.h"
#include "store/files/unfinished_import.h"
#include "storectl/dump.h"
#include "storectl/mapped_store.h"

namespace rmq::storectl {
namespace {

constexpr std::string_view kHelp =
    "storectl verify DIR [--json] [--index-slots N]\n"
    "    checks a store's queues and index against its CommitLog, and verifies their checksums\n"
    "storectl dump DIR --log | --queue TOPIC/ID | --index | --checkpoint | --config\n"
    "    [--from N] [--count N] [--index-slots N]\n"
    "    prints the files of a store, field by field\n"
    "storectl import SOURCE TARGET | --dry-run [--dledger-log DIR,...] [--commit-log DIR,...]\n"
    "    converts the store of a stopped Apache DLedger broker into a new store. --dledger-log\n"
    "    takes its storePathDLedgerCommitLog, and --commit-log its storePathCommitLog.\n"
    "    --dry-run checks the source and writes nothing\n"
    "storectl reset-replica DIR\n"
    "    removes a replica's term, vote, epochs and identity, and keeps its messages\n"
    "storectl reset-identity DIR\n"
    "    gives a copied store an identity of its own in controller mode, and keeps its epochs\n"
    "    Use these two only where docs/replication.md or an error message says so\n"
    "storectl --version\n"
    "Stop the broker first: the store must not change while storectl reads it.\n"
    "Exit codes: 0 no problems found, 1 problems found, 2 wrong usage.\n";

struct Arguments {
  std::string command;
  std::string directory;
  std::map<std::string, std::string> flags;  // with their values, if they have one

  bool Has(const std::string& flag) const { return flags.contains(flag); }
};

bool Parse(std::span<const std::string> words, Arguments& arguments) {
  std::vector<std::string> plain;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (!word.starts_with("--")) {
      plain.push_back(word);
    } else if (word == "--queue" || word == "--from" || word == "--count" ||
               word == "--index-slots") {
      if (++i == words.size()) return false;
      arguments.flags[word] = words[i];
    } else if (word == "--json" || word == "--log" || word == "--index" || word == "--checkpoint" ||
               word == "--config") {
      arguments.flags[word];
    } else {
      return false;
    }
  }
  if (plain.size() != 2) return false;
  arguments.command = plain[0];
  arguments.directory = plain[1];
  return true;
}

bool Number(const Arguments& arguments, const std::string& flag, int64_t& value) {
  const auto found = arguments.flags.find(flag);
  if (found == arguments.flags.end()) return true;
  const std::string& text = found->second;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), value);
  return error == std::errc{} && end == text.data() + text.size() && value >= 0;
}

std::string JsonText(std::string_view text) {
  std::string json = "\"";
  for (const char c : text) {
    if (c == '"' || c == '\\') json += '\\';
    if (static_cast<uint8_t>(c) < 0x20) {
      json += fmt::format("\\u{:04x}", static_cast<uint8_t>(c));
    } else {
      json += c;
    }
  }
  return json + '"';
}

std::string JsonList(const std::vector<std::string>& texts) {
  std::string json = "[";
  for (const std::string& text : texts) json += (json.size() > 1 ? "," : "") + JsonText(text);
  return json + "]";
}

std::vector<std::string> AllFindings(const StoreImage& image) {
  std::vector<std::string> findings = image.findings();
  for (const StoreImage::Range& lost : image.known_damage()) {
    findings.push_back(fmt::format(
        "the store has lost {} to {} of its log, and has recorded that loss", lost.from, lost.to));
  }
  return findings;
}

int Verify(const StoreFiles& files, const ImageOptions& options, bool json, std::string& out) {
  const StoreImage image(files, options);
  const std::vector<std::string> findings = AllFindings(image);
  if (json) {
    out += fmt::format(
        "{{\"closedInOrder\":{},\"logFiles\":{},\"logBegin\":{},\"logEnd\":{},\"messages\":{},"
        "\"queues\":{},\"units\":{},\"indexFiles\":{},\"indexEntries\":{},\"findings\":{},"
        "\"notes\":{}}}\n",
        !options.lenient, image.log_file_count(), image.log_begin(), image.log_end(),
        image.message_count(), image.queue_count(), image.unit_count(), image.index_file_count(),
        image.index_entry_count(), JsonList(findings), JsonList(image.notes()));
  } else {
    out += fmt::format(
        "log: {} files, {} to {}, {} messages\nqueues: {}, {} units\nindex: {} files, {} keys\n",
        image.log_file_count(), image.log_begin(), image.log_end(), image.message_count(),
        image.queue_count(), image.unit_count(), image.index_file_count(),
        image.index_entry_count());
    if (options.lenient) out += "left by a crash or by Apache's broker: queues may lag\n";
    for (const std::string& note : image.notes()) out += "note: " + note + "\n";
    for (const std::string& finding : findings) out += "FOUND: " + finding + "\n";
    out += fmt::format("{} findings, {} notes\n", findings.size(), image.notes().size());
  }
  return findings.empty() ? kClean : kFound;
}

int Dump(const StoreFiles& files, const Arguments& arguments, DumpRange range, uint32_t slots,
         std::string& out, std::string& err) {
  if (arguments.Has("--log")) {
    out += DumpLog(files, range);
  } else if (arguments.Has("--queue")) {
    const std::string text = DumpQueue(files, arguments.flags.at("--queue"), range);
    if (text.empty()) {
      err += fmt::format("storectl: no queue {}\n", arguments.flags.at("--queue"));
      return kFound;
    }
    out += text;
  } else if (arguments.Has("--index")) {
    out += DumpIndex(files, slots, range);
  } else if (arguments.Has("--checkpoint")) {
    out += DumpCheckpoint(files);
  } else if (arguments.Has("--config")) {
    out += DumpConfig(files);
  } else {
    err += kHelp;
    return kUsage;
  }
  return kClean;
}

}  // namespace

int RunCommand(std::span<const std::string> words, std::string& out, std::string& err) {
  if (std::ranges::find(words, "--version") != words.end()) {
    out += fmt::format("storectl {}\n", kVersion);
    return kClean;
  }
  Arguments arguments;
  DumpRange range;
  int64_t slots = 0;
  if (!Parse(words, arguments) || !Number(arguments, "--from", range.from) ||
      !Number(arguments, "--count", range.count) || !Number(arguments, "--index-slots", slots) ||
      slots > INT32_MAX || (arguments.command != "verify" && arguments.command != "dump")) {
    err += kHelp;
    return kUsage;
  }
  const auto store = MappedStore::Open(arguments.directory);
  if (!store.has_value()) {
    err += fmt::format("storectl: {}\n", store.error());
    return kUsage;
  }
  const StoreFiles& files = (*store)->files();
  if (arguments.command == "dump") {
    return Dump(files, arguments, range, static_cast<uint32_t>(slots), out, err);
  }
  const auto has = [&](std::string_view directory) {
    return std::ranges::any_of(files,
                               [&](const auto& file) { return file.first.starts_with(directory); });
  };
  std::error_code ignored;
  if (std::filesystem::exists(
          std::filesystem::path(arguments.directory) / store::kUnfinishedImportFile, ignored)) {
    err += fmt::format("storectl: {} holds an import that has not finished\n", arguments.directory);
    return kFound;
  }
  if (has("consumequeue/") && !has("commitlog/")) {
    err += fmt::format(
        "storectl: {0} has queues but no log. If storePathCommitLog is another directory, link it "
        "as {0}/commitlog\n",
        arguments.directory);
    return kUsage;
  }
  if (!has("commitlog/") && !files.contains("checkpoint")) {
    err += fmt::format(
        "storectl: {0} is not a store: it has neither commitlog nor checkpoint. Clusters that "
        "mqstandalone starts keep theirs in {0}/store\n",
        arguments.directory);
    return kUsage;
  }
  ImageOptions options = OptionsFor(files);
  options.index_slots = static_cast<uint32_t>(slots);
  return Verify(files, options, arguments.Has("--json"), out);
}

}  // namespace rmq::storectl
