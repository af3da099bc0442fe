#include "storectl/import/import_command.h"

#include <fmt/chrono.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdio>
#include <filesystem>
#include <vector>

#include "base/text.h"
#include "real/real_runtime.h"
#include "storectl/command.h"

namespace rmq::storectl {
namespace {

std::unexpected<Error> WrongImportUsage(std::string_view why) {
  return Fail(ErrorCode::kInvalidArgument, fmt::format("{}; see storectl --help", why));
}

std::vector<std::string> SplitAtCommas(std::string_view text) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::string_view part = TakePart(text, ',');
    if (!part.empty()) parts.emplace_back(part);
  }
  return parts;
}

// Follows the links in the part of the path that exists.
std::string ResolvedDirectory(const std::string& path) {
  std::error_code ignored;
  const std::filesystem::path absolute = std::filesystem::absolute(path, ignored);
  const std::filesystem::path resolved = std::filesystem::weakly_canonical(absolute, ignored);
  return ((resolved.empty() ? absolute : resolved) / "").string();
}

// STORECTL-18.
Result<void> CheckTargetIsApart(const ImportOptions& options) {
  std::vector<std::string> sources = options.source.dledger_log;
  std::ranges::copy(options.source.commit_log, std::back_inserter(sources));
  sources.push_back(options.source.root);
  const std::string target = ResolvedDirectory(options.target);
  for (const std::string& source : sources) {
    if (!target.starts_with(ResolvedDirectory(source))) continue;
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("the target {} lies in the source {}", options.target, source));
  }
  return {};
}

std::string UtcText(WallTime time) {
  constexpr int64_t kLastSecond = 253'402'300'799;  // of the year 9999
  const std::time_t second = std::clamp<int64_t>(time.ms / 1000, 0, kLastSecond);
  return fmt::format("{:%F %T} UTC", fmt::gmtime(second));
}

// A closed stream does not stop the import.
void PrintImportText(std::FILE* stream, const std::string& text) {
  std::fwrite(text.data(), 1, text.size(), stream);
}

int ReportImportFailure(const Error& error) {
  const bool is_damage = error.code() == ErrorCode::kCorruption;
  PrintImportText(stderr, fmt::format("storectl: {}{}\n",
                                      is_damage ? "the source is damaged: " : "", error.message()));
  return is_damage ? kFound : kUsage;
}

}  // namespace

Result<ImportOptions> ParseImportCommand(std::span<const std::string> words) {
  ImportOptions options;
  std::vector<std::string> paths;
  bool is_dry_run = false;
  for (size_t i = 0; i < words.size(); ++i) {
    const std::string& word = words[i];
    if (word == "--dry-run") {
      is_dry_run = true;
    } else if (word == "--dledger-log" || word == "--commit-log") {
      auto& list = word == "--commit-log" ? options.source.commit_log : options.source.dledger_log;
      if (!list.empty()) return WrongImportUsage(word + " is given twice");
      if (++i < words.size()) list = SplitAtCommas(words[i]);
      if (list.empty()) return WrongImportUsage(word + " needs a directory");
    } else if (word.empty() || word.starts_with('-')) {
      return WrongImportUsage(fmt::format("import does not take {:?}", word));
    } else {
      paths.push_back(word);
    }
  }
  if (paths.size() != (is_dry_run ? 1U : 2U)) {
    return WrongImportUsage("import takes SOURCE and TARGET, or SOURCE and --dry-run");
  }
  options.source.root = paths.front();
  if (is_dry_run) return options;
  options.target = paths.back();
  RMQ_TRY(CheckTargetIsApart(options));
  return options;
}

std::string DescribeImport(const ImportOptions& options, const ImportReport& report) {
  std::string text = fmt::format(
      "last entry: term {}, index {}\nstopped: {}\nmessages: {}", report.last_term,
      report.last_index, report.was_aborted ? "not cleanly" : "cleanly", report.message_count);
  if (report.message_count > 0) {
    text += fmt::format(", stored from {} to {}", UtcText(report.first_store_time),
                        UtcText(report.last_store_time));
  }
  text += fmt::format("\nqueues whose messages have all expired: {}\n", report.expired_queue_count);
  if (!report.torn_tail.empty()) {
    text += fmt::format("note: {}: an incomplete entry is left out\n", report.torn_tail);
  }
  for (const auto& [topic, count] : report.deleted_messages) {
    text += fmt::format("note: topic {} was deleted, so {} of the messages are not served\n", topic,
                        count);
  }
  if (report.lacks_older_log) {
    text +=
        "note: the log from before DLedger counts as expired. If storePathCommitLog still has "
        "it, import again with --commit-log\n";
  }
  if (report.has_batch_queues) text += "note: queues of type BatchCQ are not served\n";
  if (options.target.empty()) return text + "dry run: nothing was written\n";
  return text + fmt::format("imported into {}, which needs mappedFileSizeCommitLog={}\n",
                            options.target, report.log_file_size);
}

int RunImportCommand(std::span<const std::string> words) {
  Result<ImportOptions> options = ParseImportCommand(words);
  if (!options.has_value()) return ReportImportFailure(options.error());
  options->progress = [](const ImportProgress& progress) {
    PrintImportText(stderr,
                    fmt::format("read {} of {} log files, {} messages\n", progress.files_done,
                                progress.file_count, progress.message_count));
  };
  // A signal ends the process at once. The target stays marked as unfinished.
  const auto real =
      real::RealRuntime::Create({.log_level = runtime::LogLevel::kWarn, .handle_signals = false});
  if (!real.has_value()) return ReportImportFailure(real.error());
  Result<ImportReport> report;
  (*real)->Run([&](Context& ctx, runtime::Runtime& world) {
    report = ImportDLedgerStore(ctx, world.files(), *options);
  });
  if (!report.has_value()) return ReportImportFailure(report.error());
  PrintImportText(stdout, DescribeImport(*options, *report));
  return kClean;
}

}  // namespace rmq::storectl
