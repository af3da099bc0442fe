// InnerUser tells whether a request is signed by the user with which servers call each other
// (ACCESS-10). One executor.
#pragma once

#include <string>
#include <vector>

#include "access/options.h"
#include "access/signature.h"

namespace rmq::access {

class InnerUser {
 public:
  explicit InnerUser(const Options& options) : name_(options.inner_user.name) {
    for (const std::string& secret : {options.inner_user.secret, options.former_inner_secret}) {
      if (!secret.empty()) keys_.emplace_back(secret);
    }
  }

  // An unknown name takes as long as a wrong signature.
  bool HasSigned(const wire::RemotingCommand& request) {
    for (SigningKey& key : keys_) {
      if (key.HasSigned(request) && request.ext_fields.Find(kUserField) == name_) return true;
    }
    return false;
  }

 private:
  std::string name_;
  std::vector<SigningKey> keys_;  // of the present and the former secret
};

}  // namespace rmq::access
