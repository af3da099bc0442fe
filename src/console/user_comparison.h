// UserComparison keeps the users and policies of the masters, to find where those of one cluster
// differ. It reads a table again only when the broker says that it has changed. Of a password it
// keeps a hash, which does not leave it. One executor. Rule CONSOLE-88.
#pragma once

#include <map>
#include <optional>
#include <string>

#include "console/broker_users.h"
#include "console/state.h"

namespace rmq::console {

class UserComparison {
 public:
  // `client` outlives it.
  explicit UserComparison(client::ClientInstance& client) : client_(client) {}

  // After a master's survey. With `hurry` a broker that tells no version is read at once. A table
  // that can't be read is not compared. Not for one address twice at a time.
  void Update(Context& ctx, const std::string& address, const wire::BrokerSurvey& survey,
              bool hurry);
  // The broker does not answer, or is no master.
  void Remove(const std::string& address) { changed_ |= tables_.erase(address) > 0; }

  // By address: how a master differs from the users that most masters of its cluster have.
  const std::map<std::string, UserDifference>& Differences();

 private:
  struct Table {
    std::string cluster;
    std::string broker_name;
    std::optional<int64_t> version;
    Tick due = kNever;
    std::optional<BrokerUsers> users;
  };

  client::ClientInstance& client_;
  std::map<std::string, Table> tables_;  // by address
  bool changed_ = false;                 // since `differences_` were made
  std::map<std::string, UserDifference> differences_;
};

}  // namespace rmq::console
