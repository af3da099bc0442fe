// A user's name and password, which Apache's clients call access key and secret key.
#pragma once

#include <string>

namespace rmq::access {

struct Credentials {
  std::string name;
  std::string secret;

  [[nodiscard]] bool empty() const { return name.empty(); }
};

}  // namespace rmq::access
