#include "apps/mqadmin/cluster_file/passwords.h"

#include <algorithm>

#include "config/yaml_file.h"
#include "runtime/file_path.h"
#include "wire/table_rules.h"

namespace rmq::mqadmin::cluster_file {
namespace {

// `source` names the file or the variable.
Result<std::string> AsPassword(std::string_view source, std::string text) {
  while (text.ends_with('\n') || text.ends_with('\r')) text.pop_back();
  std::string why;
  if (text.empty()) {
    why = "is empty";
  } else if (text.size() > wire::kLongestUserText) {
    why = fmt::format("has more than {} bytes", wire::kLongestUserText);
  } else if (Printable(text) != text) {
    why = "must be one line of text in UTF-8";
  } else {
    return text;
  }
  return Fail(ErrorCode::kInvalidArgument, fmt::format("{} {}", source, why));
}

Result<std::string> PasswordInFile(Context& ctx, Session& session, const std::string& path) {
  RMQ_TRY(std::string text, session.ReadText(ctx, path));
  return AsPassword(path, std::move(text));
}

Result<std::string> PasswordInVariable(const Shell& shell, const std::string& variable) {
  // What does not look like a variable's name may be the password itself.
  const bool is_name = std::ranges::all_of(variable, [](char c) {
    return (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_';
  });
  const std::string source = is_name ? "the variable " + variable : "the variable of this name";
  std::string text = shell.environment ? shell.environment(variable) : "";
  if (text.empty()) return Fail(ErrorCode::kInvalidArgument, source + " is not set, or empty");
  return AsPassword(source, std::move(text));
}

}  // namespace

Result<void> ReadPasswords(Context& ctx, Session& session, const std::string& directory,
                           ClusterFile& file) {
  if (!file.users.has_value()) return {};
  for (auto& [name, user] : *file.users) {
    Result<std::string> password;
    std::string_view key = "name";
    if (!user.password_variable.empty()) {
      key = "passwordEnv";
      password = PasswordInVariable(session.shell(), user.password_variable);
    } else if (!user.password_file.empty()) {
      key = "passwordFile";
      const std::string base =
          user.password_file.starts_with('/') ? "" : runtime::DirectoryOf(file.path) + "/";
      password = PasswordInFile(ctx, session, base + user.password_file);
    } else if (!directory.empty() && name.contains('/')) {
      password =
          Fail(ErrorCode::kInvalidArgument, "a name with / needs passwordFile or passwordEnv");
    } else if (!directory.empty()) {
      password = PasswordInFile(ctx, session, fmt::format("{}/{}", directory, name));
    }
    if (!password.has_value()) {
      return Fail(config::YamlRefusal(
          file.path, user.origin.LineOf(key), key,
          fmt::format("no password for {}: {}", name, password.error().message())));
    }
    user.password = *std::move(password);
  }
  return {};
}

}  // namespace rmq::mqadmin::cluster_file
