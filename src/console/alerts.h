// Alerts holds the alert rules of one cluster, checks each new State against them, and tells the
// Webhook when an alert begins and when it ends. One executor. Rules: CONSOLE-33, CONSOLE-34.
#pragma once

#include <map>
#include <string>
#include <tuple>
#include <vector>

#include "console/call.h"
#include "console/webhook.h"
#include "runtime/mutex.h"

namespace rmq::console {

struct AlertRule {
  std::string name;
  std::string when;           // a measure: spec/console/api.md, "Alerts"
  std::string subject = "*";  // base/name_pattern.h
  int64_t above = 0;
  int64_t for_seconds = 0;
};

class Alerts {
 public:
  // An empty `directory`: the rules last until the end. `webhook` may be null, else it outlives
  // this.
  Alerts(runtime::Runtime& runtime, std::string cluster, std::string directory, Webhook* webhook);

  // Reads the rules; without a file there is one for errors. kInvalidArgument names file and rule.
  Result<void> Load(Context& ctx);
  void Check(const State& state);

  // The handlers of `alerts`. A change that can't be stored is a Problem, and is not made.
  Reply List(Call& call) const;
  // What becomes of a rule that has the same name.
  enum class IfTaken : uint8_t { kRefuse, kReplace };
  Reply Put(Call& call, IfTaken if_taken);
  Reply Delete(Call& call);

 private:
  // Rule, kind and name of the subject, and a finding's code.
  using Key = std::tuple<std::string, std::string, std::string, std::string>;
  struct Alert {
    std::string text;
    Tick began;
    int64_t since = 0;
    bool firing = false;
  };

  static Json Row(const Key& key, const Alert& alert, std::string_view state);
  void Tell(const std::vector<std::pair<Json, std::string>>& news);
  Reply Change(Call& call, const std::string& name, const std::optional<AlertRule>& rule,
               IfTaken if_taken);

  runtime::Runtime& runtime_;
  const std::string cluster_;
  const std::string directory_;
  const std::string file_;
  Webhook* const webhook_;
  std::vector<AlertRule> rules_;  // by name
  std::map<Key, Alert> alerts_;
  runtime::Mutex changing_;
};

}  // namespace rmq::console
