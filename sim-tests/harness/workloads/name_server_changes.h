// NameServerChanges is an operator's work at one NameServer: it puts and deletes keys, changes a
// setting, and takes a broker's write permission for a moment. SWARM-64, ORACLE-85.
//
// One fiber calls it at a time. Each `client` knows this NameServer alone. A function fails if a
// request has no answer. A wrong answer is reported to the Oracle.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "harness/cluster/broker_view.h"

namespace rmq::simtest {

class NameServerChanges {
 public:
  NameServerChanges(Cluster& cluster, int server);

  [[nodiscard]] const std::string& address() const { return server_.address; }

  Result<void> PutKey(Context& ctx, client::ClientInstance& client);
  Result<void> DeleteKey(Context& ctx, client::ClientInstance& client);
  // Reads each key that was ever changed.
  Result<void> CheckKeys(Context& ctx, client::ClientInstance& client);

  // Also fails if the NameServer shows the default afterwards, as it does after a restart.
  Result<void> ChangeSetting(Context& ctx, client::ClientInstance& client);

  // Every wipe is for the same broker, so that producers always have another one.
  Result<void> Wipe(Context& ctx, client::ClientInstance& client);
  // Gives the permission back, if a wipe may be in effect or may still arrive.
  Result<void> Restore(Context& ctx, client::ClientInstance& client);
  // Wipes, changes a topic of the broker, and restores. Fails if the topic is writable in between,
  // as it is after the broker has lost its connection.
  Result<void> CheckWipeLasts(Context& ctx, client::ClientInstance& client);

 private:
  using Text = std::optional<std::string>;  // none: the key does not exist

  Result<void> ChangeKey(Context& ctx, client::ClientInstance& client, const Text& text);
  Result<void> CheckKey(Context& ctx, client::ClientInstance& client, size_t number);
  // kNotFound: the route does not have the broker.
  Result<bool> IsWritable(Context& ctx, client::ClientInstance& client, const std::string& topic);

  Cluster& cluster_;
  const BrokerAt server_;
  const int wiped_broker_;
  // What each key may hold. Only the last key is changed. A change without an answer may still
  // take effect, so a new key follows it.
  std::vector<std::set<Text>> keys_{{std::nullopt}};
  std::set<std::string> unanswered_settings_;
  int change_count_ = 0;
  int unanswered_wipe_count_ = 0;
  bool is_wiped_ = false;
};

}  // namespace rmq::simtest
