// A Call is one request to the API on its way through a handler, and what the handlers share:
// problems, lists, partial answers and the results of changes. The forms: spec/console/api.md.
#pragma once

#include <expected>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "client/admin/admin_targets.h"
#include "client/client_instance.h"
#include "console/input.h"
#include "console/json.h"
#include "console/state_source.h"
#include "http/server.h"

namespace rmq::console {

class Alerts;
class DeadLetterFile;
class Masks;
class Poller;
class Recordings;

struct Problem {
  Problem(int http_status, std::string why, std::string what_to_do)
      : status(http_status), cause(std::move(why)), remedy(std::move(what_to_do)) {}
  Problem(const Error& error);  // Converts, for RMQ_TRY.

  int status = 0;
  std::string cause;
  std::string remedy;
  bool recorded = false;  // a conflict since this is a recording

  Json ToJson() const;
};

template <typename T>
using Checked = std::expected<T, Problem>;
using Reply = Checked<Json>;

inline std::unexpected<Problem> Refuse(int status, std::string cause, std::string remedy) {
  return std::unexpected(Problem(status, std::move(cause), std::move(remedy)));
}

// What a change leaves in the audit. Nothing is noted while `subject` is empty.
struct Change {
  std::string subject;
  Json before;
  Json after;
  bool ok = true;
  std::string note;
};

// How one server took a change.
struct Outcome {
  std::string server;
  std::string address;
  Result<std::string> note;
  std::optional<Json> changes;
};

bool AllSucceeded(const std::vector<Outcome>& outcomes);

// Appends the sources that have never answered. These may have any topic or group (CONSOLE-62).
std::vector<const BrokerState*> WithUnseenBrokers(const State& state,
                                                  std::vector<const BrokerState*> brokers);

struct Call {
  Context& ctx;
  Input input;
  std::vector<std::string> names;  // of the path, where its route has a "{name}"
  std::shared_ptr<const State> state;
  StateSource& source;
  const Masks& masks;
  // All null in a recording, where no handler runs that needs them.
  client::ClientInstance* client = nullptr;
  Poller* poller = nullptr;
  Alerts* alerts = nullptr;
  DeadLetterFile* dead_letters = nullptr;
  Recordings* recordings = nullptr;          // null in a live Console
  runtime::Semaphore* site_moves = nullptr;  // held while a call moves a cluster to another site
  bool may_fork = false;
  Change change;
  std::optional<http::Response> response;  // in place of the Reply: a download or a stream

  // Takes a newer State, unless it has one of this moment. Pointers into the old one end.
  void Renew();
  // A live call looks once more, as Renew does, before it says that there is none.
  Checked<const TopicState*> Topic(const std::string& name);
  Checked<const GroupState*> Group(const std::string& name);
  Checked<const BrokerState*> Broker(const std::string& address) const;
  Checked<const BrokerState*> Source(const std::string& broker_name) const;
  // The sources with these names, which are known, or else `all`.
  Checked<std::vector<const BrokerState*>> Sources(
      const std::optional<std::vector<std::string>>& broker_names,
      std::vector<const BrokerState*> all) const;

  // Runs `apply` for all at the same time. One that is no master is refused without being asked.
  std::vector<Outcome> OnMasters(
      const std::vector<const BrokerState*>& brokers,
      const std::function<Result<void>(Context&, const BrokerState&)>& apply);
  // OnMasters for a change of the whole cluster, of which `brokers` have the thing or are to get
  // it. It also fails for each group that client::BrokersToChange misses (CONSOLE-85). Without a
  // `kind` the request has named its brokers, and no others count.
  std::vector<Outcome> OnCluster(
      std::optional<client::ChangeKind> kind, const std::vector<const BrokerState*>& brokers,
      const std::function<Result<void>(Context&, const BrokerState&)>& apply);
  // OnMasters, but the replica groups in `away` get the change through the catalog.
  std::vector<Outcome> OnMastersOrCatalog(
      client::ChangeKind kind, const std::vector<const BrokerState*>& brokers,
      const std::vector<std::string>& away,
      const std::function<Result<void>(Context&, const BrokerState&)>& apply);
  // The answer to a change; notes it for the audit.
  Json Results(const std::vector<Outcome>& outcomes);

  bool asks_cluster = false;
};

// The servers that an answer lacks.
class Missing {
 public:
  Missing() = default;
  // Those whose part of `state` is old.
  explicit Missing(const State& state);
  // The sources that have never answered (CONSOLE-62).
  static Missing Unseen(const State& state);

  // False, and it is noted, if the broker is known not to answer.
  bool Answers(const BrokerState& broker);
  void Add(const BrokerState& broker, const Error& error);
  void Add(std::string_view server, const std::string& address, std::string_view why);
  bool Has(const BrokerState& broker) const { return rows_.contains(broker.address); }
  bool empty() const { return rows_.empty(); }
  Json ToJson() const;

 private:
  std::map<std::string, Json> rows_;  // by address
};

// Sets "at" and "missing".
Json WithState(const State& state, Json object);
Json ToJson(const std::vector<Finding>& findings);
Json ToJson(const Finding& finding);

// Collects why values of an object are null.
class Unknown {
 public:
  template <typename T>
  Json operator()(std::string_view name, const std::optional<T>& value, std::string_view why) {
    if (!value.has_value()) reasons_.emplace(name, why);
    return value;
  }
  // Sets "unknown" if there is any.
  Json Into(Json object) const {
    return reasons_.empty() ? object : object.Set("unknown", reasons_);
  }

 private:
  std::map<std::string, std::string> reasons_;
};

// Rows 0 to count - 1, in their usual order.
struct Listing {
  struct Key {
    Key(std::optional<double> value) : known(value.has_value()), number(value.value_or(0)) {}
    Key(std::optional<int64_t> value)
        : known(value.has_value()), number(static_cast<double>(value.value_or(0))) {}
    Key(int64_t value) : number(static_cast<double>(value)) {}
    Key(std::string_view value) : text(value) {}

    bool known = true;
    double number = 0;
    std::string_view text;
  };
  struct Sort {
    std::string_view field;
    std::function<Key(size_t)> key;
  };

  size_t count = 0;
  std::function<bool(size_t)> shown;
  std::function<std::string(size_t)> searched;
  std::function<Json(size_t)> row;
  std::vector<Sort> sorts;

  // The page that q, sort, offset and limit of `call` ask for.
  Reply Page(Call& call) const { return Page(call, Missing(*call.state)); }
  // The same for rows that are not of the State.
  Reply Page(Call& call, const Missing& missing) const;
  // The first rows in the order of `sort`, which it has.
  Json Top(std::string_view sort, size_t limit) const;
};

bool ContainsIgnoringCase(std::string_view text, std::string_view part);

}  // namespace rmq::console
