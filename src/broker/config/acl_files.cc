#include "broker/config/acl_files.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "runtime/replace_file.h"

namespace rmq::broker {
namespace {

constexpr seconds kAclWatchInterval{5};
// An editor may empty or remove a file before it writes it.
constexpr milliseconds kAclSettleTime{500};
constexpr uint64_t kLargestAclFile = 16 << 20;
// Links can make a tree endless.
constexpr size_t kMostAclEntries = 10'000;

// Hidden entries are left out: a ConfigMap has each of its files twice more in those.
Result<std::vector<std::string>> ListAclFiles(Context& ctx, runtime::FileSystem& files,
                                              const std::string& root) {
  std::vector<std::string> paths;
  size_t entry_count = 0;
  for (std::vector<std::string> pending = {root}; !pending.empty();) {
    const std::string path = std::move(pending.back());
    pending.pop_back();
    const auto directory = files.OpenDirectory(ctx, path, /*create=*/false);
    if (!directory.has_value()) {
      if (directory.error().code() == ErrorCode::kNotFound) continue;
      return Fail(directory.error());
    }
    RMQ_TRY(const auto entries, (*directory)->List(ctx));
    entry_count += entries.size();
    if (entry_count > kMostAclEntries) {
      return Fail(ErrorCode::kResourceExhausted,
                  fmt::format("{}: more than {} entries", root, kMostAclEntries));
    }
    for (const auto& [name, is_directory] : entries) {
      if (name.starts_with('.') || name == "tools.yml") continue;
      if (is_directory || name.ends_with(".yml") || name.ends_with(".yaml")) {
        (is_directory ? pending : paths).push_back(fmt::format("{}/{}", path, name));
      }
    }
  }
  return paths;
}

bool SamePlainAccount(const config::PlainAccount& a, const config::PlainAccount& b) {
  const auto text = [](const access::PolicyEntry& entry) { return entry.ToString(); };
  return a.credentials.secret == b.credentials.secret && a.is_admin == b.is_admin &&
         std::ranges::equal(a.policies.entries(), b.policies.entries(), {}, text, text);
}

std::set<std::string> ChangedAccounts(const AclFiles::ByName& before, const AclFiles::ByName& now) {
  std::set<std::string> names;
  for (const auto& [name, account] : before) {
    const auto found = now.find(name);
    if (found == now.end() || !SamePlainAccount(account, found->second)) names.insert(name);
  }
  for (const auto& [name, account] : now) {
    if (!before.contains(name)) names.insert(name);
  }
  return names;
}

}  // namespace

Result<void> AclFiles::Load(Context& ctx, runtime::Runtime& runtime, Places places) {
  places_ = std::move(places);
  Contents contents = ReadAll(ctx, runtime.files());
  if (contents.empty() || (places_.main_file_is_named && !contents.contains(places_.main_file))) {
    return Fail(places_.main_file_is_named ? ErrorCode::kInvalidArgument : ErrorCode::kNotFound,
                fmt::format("there is no file {}", places_.main_file));
  }
  const std::vector<std::string> mistakes = Take(runtime.log(), std::move(contents));
  if (mistakes.empty()) return {};
  return Fail(ErrorCode::kInvalidArgument, mistakes.front());
}

void AclFiles::Watch(Context& ctx, runtime::Runtime& runtime,
                     const std::function<void(const std::set<std::string>&)>& changed) {
  while (ctx.SleepFor(kAclWatchInterval).has_value()) {
    Contents contents = ReadAll(ctx, runtime.files());
    if (contents == contents_ || !ctx.SleepFor(kAclSettleTime).has_value()) continue;
    if (contents != ReadAll(ctx, runtime.files()) || !ctx.Check().has_value()) continue;
    const ByName before = accounts_;
    for (const std::string& mistake : Take(runtime.log(), std::move(contents))) {
      RMQ_LOG(runtime.log(), kWarn, "broker", "{}; its accounts stay as they were", mistake);
    }
    const std::set<std::string> names = ChangedAccounts(before, accounts_);
    if (!names.empty()) changed(names);
  }
}

const config::PlainAccount* AclFiles::FirstAdmin() const {
  if (const auto main_file = by_path_.find(places_.main_file); main_file != by_path_.end()) {
    for (const config::PlainAccount& listed : main_file->second) {
      const config::PlainAccount& account = accounts_.at(listed.credentials.name);
      if (account.is_admin) return &account;
    }
  }
  for (const auto& [name, account] : accounts_) {
    if (account.is_admin) return &account;
  }
  return nullptr;
}

AclFiles::Contents AclFiles::ReadAll(Context& ctx, runtime::FileSystem& files) const {
  Contents contents;
  Result<std::vector<std::string>> paths = ListAclFiles(ctx, files, places_.directory);
  if (!paths.has_value()) {
    contents[places_.directory].fault = paths.error().ToString();
    // The files that are known are still followed.
    paths = std::vector<std::string>();
    for (const auto& [path, accounts] : by_path_) paths->push_back(path);
  }
  paths->push_back(places_.main_file);
  for (const std::string& path : *paths) {
    Result<std::string> text = runtime::ReadWholeFile(ctx, files, path, kLargestAclFile);
    if (text.has_value()) {
      contents[path].text = *std::move(text);
    } else if (text.error().code() != ErrorCode::kNotFound) {
      contents[path].fault = text.error().ToString();
    }
  }
  return contents;
}

std::vector<std::string> AclFiles::Take(runtime::Log& log, Contents contents) {
  std::vector<std::string> mistakes;
  for (const auto& [path, content] : contents_) {
    if (contents.contains(path) || by_path_.erase(path) == 0) continue;
    RMQ_LOG(log, kInfo, "broker", "{} is gone, and so are its accounts", path);
  }
  for (const auto& [path, content] : contents) {
    const auto old = contents_.find(path);
    if (old != contents_.end() && old->second == content) continue;
    if (!content.fault.empty()) {
      mistakes.push_back(content.fault);
      continue;
    }
    Result<config::PlainAcl> acl = config::ParsePlainAcl(path, content.text);
    if (!acl.has_value()) {
      mistakes.emplace_back(acl.error().message());
      continue;
    }
    RMQ_LOG(log, kInfo, "broker", "{}: accounts: {}", path, acl->accounts.size());
    for (const std::string& warning : acl->warnings) RMQ_LOG(log, kWarn, "broker", "{}", warning);
    by_path_[path] = std::move(acl->accounts);
  }
  contents_ = std::move(contents);
  Merge(log);
  return mistakes;
}

// As in Apache's broker, the first file with a name wins, and the main file is the last.
void AclFiles::Merge(runtime::Log& log) {
  accounts_.clear();
  std::map<std::string_view, std::string_view> paths;  // by name
  for (const bool is_main : {false, true}) {
    for (const auto& [path, accounts] : by_path_) {
      if ((path == places_.main_file) != is_main) continue;
      for (const config::PlainAccount& account : accounts) {
        const std::string& name = account.credentials.name;
        if (const auto [first, is_new] = paths.emplace(name, path); !is_new) {
          RMQ_LOG(log, kWarn, "broker", "{}: {} is also in {}, which takes precedence", path, name,
                  first->second);
        }
        accounts_.emplace(name, account);
      }
    }
  }
}

}  // namespace rmq::broker
