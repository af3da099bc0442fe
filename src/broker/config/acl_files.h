// AclFiles are the accounts of a broker's ACL files (ACL 1.0): plain_acl.yml, and the YAML files
// below a directory. They follow the files while the broker runs.
//
// Belongs to the broker's executor. Rules: ACCESS-33, ACCESS-34.
#pragma once

#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "base/result.h"
#include "config/plain_acl.h"
#include "runtime/runtime.h"

namespace rmq::broker {

class AclFiles {
 public:
  using ByName = std::map<std::string, config::PlainAccount, std::less<>>;

  struct Places {
    std::string main_file;
    bool main_file_is_named = false;  // by a key, so a start needs it
    std::string directory;
  };

  // kInvalidArgument: the named file is missing, or a file can't be read or has a mistake.
  // kNotFound: there is no file at all. It is then loaded, without any account.
  Result<void> Load(Context& ctx, runtime::Runtime& runtime, Places places);
  // Until `ctx` ends. `changed` gets the names of the accounts that have come, gone or changed.
  // REQUIRES: loaded.
  void Watch(Context& ctx, runtime::Runtime& runtime,
             const std::function<void(const std::set<std::string>&)>& changed);

  [[nodiscard]] bool loaded() const { return !places_.main_file.empty(); }
  [[nodiscard]] const ByName& accounts() const { return accounts_; }
  // That of the main file, else of another. Null: there is none.
  [[nodiscard]] const config::PlainAccount* FirstAdmin() const;

 private:
  struct Content {
    std::string text;
    std::string fault;  // why it can't be read
    bool operator==(const Content&) const = default;
  };
  // By path. The directory has an entry if it can't be listed.
  using Contents = std::map<std::string, Content>;

  Contents ReadAll(Context& ctx, runtime::FileSystem& files) const;
  // Returns the mistakes of the changed files. Those keep their accounts.
  std::vector<std::string> Take(runtime::Log& log, Contents contents);
  void Merge(runtime::Log& log);

  Places places_;
  Contents contents_;
  std::map<std::string, std::vector<config::PlainAccount>> by_path_;
  ByName accounts_;
};

}  // namespace rmq::broker
