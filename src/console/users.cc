#include "console/users.h"

#include <crypt.h>
#include <fmt/format.h>

#include <array>

#include "base/text.h"
#include "base/trim.h"
#include "console/saved_lines.h"
#include "runtime/file_path.h"
#include "runtime/replace_file.h"

namespace rmq::console {
namespace {

constexpr size_t kShortestPassword = 8;

std::optional<Role> RoleNamed(std::string_view name) {
  for (const Role role : {Role::kViewer, Role::kOperator, Role::kAdmin}) {
    if (name.empty() || SameIgnoringCase(name, RoleName(role))) return role;
  }
  return std::nullopt;
}

// Empty if libcrypt can't. It would read a password up to its first zero byte.
std::string Crypt(Context& ctx, const std::string& password, const std::string& setting) {
  std::string hash;
  if (password.contains('\0')) return hash;
  ctx.executor().Offload(ctx, [&] {
    const auto scratch = std::make_unique<crypt_data>();
    const char* made =
        crypt_rn(password.c_str(), setting.c_str(), scratch.get(), sizeof(crypt_data));
    if (made != nullptr) hash = made;
  });
  return hash;
}

std::string AddUserOfLine(std::string_view line, Users& users) {
  const std::string name(Trim(TakePart(line, ':'), kLineBlanks));
  const std::string hash(Trim(TakePart(line, ':'), kLineBlanks));
  const std::optional<Role> role = RoleNamed(Trim(line, kLineBlanks));
  const int usable = hash.starts_with('$') ? crypt_checksalt(hash.c_str()) : CRYPT_SALT_INVALID;
  if (name.empty() || (usable != CRYPT_SALT_OK && usable != CRYPT_SALT_METHOD_LEGACY)) {
    return "not name:hash:role with a hash of `mqconsole --add-user` or `htpasswd -B`";
  }
  if (!role.has_value())
    return fmt::format("the role of {} is not viewer, operator or admin", name);
  return users.emplace(name, User{hash, *role}).second ? "" : name + " is there twice";
}

}  // namespace

Result<Users> ReadUsers(Context& ctx, runtime::Runtime& runtime, const std::string& path) {
  Users users;
  RMQ_TRY(ForEachSavedLine(ctx, runtime.files(), path,
                           [&](std::string_view line) { return AddUserOfLine(line, users); }));
  return users;
}

Result<void> PutUser(Context& ctx, runtime::Runtime& runtime, const std::string& path,
                     const std::string& name, const std::string& password, std::string_view role) {
  const auto wrong = [](std::string why) {
    return Fail(ErrorCode::kInvalidArgument, std::move(why));
  };
  if (name.empty() || name.find_first_of(":# \t\r\n") != std::string::npos) {
    return wrong(fmt::format("'{}': a user's name has no colon, # or space", name));
  }
  if (password.size() < kShortestPassword) {
    return wrong(fmt::format("a password has at least {} characters", kShortestPassword));
  }
  const Result<std::string> old = ReadSavedText(ctx, runtime.files(), path);
  if (!old.has_value() && old.error().code() != ErrorCode::kNotFound) return Fail(old.error());
  std::string text;
  for (std::string_view rest = old.has_value() ? std::string_view(*old) : ""; !rest.empty();) {
    const std::string_view line = TakePart(rest, '\n');
    std::string_view fields = line;
    if (Trim(TakePart(fields, ':'), kLineBlanks) != name) {
      text.append(line).append("\n");
    } else if (role.empty()) {
      TakePart(fields, ':');
      role = Trim(TakePart(fields, '#'), kLineBlanks);
    }
  }
  const std::optional<Role> known = RoleNamed(role);
  if (!known.has_value())
    return wrong(fmt::format("role '{}' is not viewer, operator or admin", role));
  RMQ_TRY(const std::string hash, HashPassword(ctx, runtime.random(), password));
  text += fmt::format("{}:{}:{}\n", name, hash, RoleName(*known));
  RMQ_TRY(const auto directory,
          runtime.files().OpenDirectory(ctx, runtime::DirectoryOf(path), true));
  return runtime::ReplaceFile(ctx, *directory, runtime::NameOf(path), text,
                              runtime::OldFile::kGoes);
}

Result<std::string> HashPassword(Context& ctx, runtime::Random& random,
                                 const std::string& password) {
  std::array<char, 16> salt{};
  random.Fill("console: salt", std::as_writable_bytes(std::span(salt)));
  std::array<char, CRYPT_GENSALT_OUTPUT_SIZE> setting{};
  // The library's preferred method, at its usual cost: yescrypt.
  const bool made = crypt_gensalt_rn(nullptr, 0, salt.data(), salt.size(), setting.data(),
                                     setting.size()) != nullptr;
  std::string hash = made ? Crypt(ctx, password, setting.data()) : "";
  if (hash.empty())
    return Fail(ErrorCode::kInvalidArgument, "this password can't be hashed: is it too long?");
  return hash;
}

bool PasswordFits(Context& ctx, const std::string& password, const std::string& hash) {
  const std::string made = Crypt(ctx, password, hash);
  return !made.empty() && SameSecret(made, hash);
}

bool SameSecret(std::string_view a, std::string_view b) {
  if (a.size() != b.size()) return false;
  volatile unsigned differences = 0;
  for (size_t i = 0; i < a.size(); ++i)
    differences = differences | static_cast<unsigned char>(a[i] ^ b[i]);
  return differences == 0;
}

}  // namespace rmq::console
