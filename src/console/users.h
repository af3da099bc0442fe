// The file of users: a line `name:hash:role` for each, with a salted hash in crypt's form, as
// `htpasswd -B` and `mkpasswd` make them too. Without a role a user is a viewer; `#` begins a
// comment.
#pragma once

#include <map>
#include <string>
#include <string_view>

#include "base/result.h"
#include "runtime/runtime.h"

namespace rmq::console {

// Each may do all that the one before it may.
enum class Role : uint8_t { kViewer, kOperator, kAdmin };
inline std::string_view RoleName(Role role) {
  return role == Role::kAdmin ? "admin" : role == Role::kOperator ? "operator" : "viewer";
}

struct User {
  std::string hash;
  Role role = Role::kViewer;
};
using Users = std::map<std::string, User, std::less<>>;

// kInvalidArgument: the file can't be read, or a line is wrong; the message names file and line.
Result<Users> ReadUsers(Context& ctx, runtime::Runtime& runtime, const std::string& path);
// Adds a user, or gives one a new password and role. Makes the file if there is none.
// With an empty `role` a user keeps the old one, and a new user is a viewer.
// kInvalidArgument: name, password or role; else the errors of FileSystem. The file is then as it
// was.
Result<void> PutUser(Context& ctx, runtime::Runtime& runtime, const std::string& path,
                     const std::string& name, const std::string& password, std::string_view role);

// Both take some tens of milliseconds, on another thread. A password with a zero byte, or one
// that is too long for libcrypt, is kInvalidArgument and fits no hash.
Result<std::string> HashPassword(Context& ctx, runtime::Random& random,
                                 const std::string& password);
bool PasswordFits(Context& ctx, const std::string& password, const std::string& hash);

// In a time that does not tell where they differ.
bool SameSecret(std::string_view a, std::string_view b);

}  // namespace rmq::console
