// The YAML files of Apache's ACL 1.0: plain_acl.yml (ACCESS-15), and tools.yml of mqadmin. Pure.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "access/credentials.h"
#include "access/policy.h"

namespace rmq::config {

struct PlainAccount {
  access::Credentials credentials;
  bool is_admin = false;
  access::Policies policies;
};

struct PlainAcl {
  std::vector<PlainAccount> accounts;
  std::vector<std::string> warnings;
};

// kInvalidArgument names `path`, the line and the key, and quotes no secret.
Result<PlainAcl> ParsePlainAcl(std::string_view path, std::string_view text);
// Empty credentials if it names no accessKey.
Result<access::Credentials> ParseToolsFile(std::string_view path, std::string_view text);

}  // namespace rmq::config
