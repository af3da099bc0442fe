#include "console/alerts.h"

#include <fmt/format.h>

#include "base/name_pattern.h"
#include "console/incidents.h"
#include "runtime/replace_file.h"
#include "wire/saved_text.h"

namespace rmq::console {
namespace {

constexpr size_t kMostRules = 100;
constexpr size_t kLongestRuleText = 255;
constexpr int64_t kLongestPatienceSeconds = 7 * 24 * 3600;
constexpr size_t kMostAlertsOfPost = 100;

// What a rule looks at in one subject.
struct Reading {
  std::string_view kind;
  std::string_view name;
  std::string_view code;
  std::optional<bool> wrong;  // empty: not known now
  std::string text;
};

Reading Compared(const AlertRule& rule, std::string_view kind, std::string_view name,
                 std::optional<double> value) {
  Reading reading{kind, name};
  if (value.has_value()) reading.wrong = *value > static_cast<double>(rule.above);
  if (reading.wrong == true) {
    reading.text = fmt::format("{} is {:.0f}, above {}.", rule.when, *value, rule.above);
  }
  return reading;
}

std::optional<double> MeasureOf(const GroupState& group, std::string_view when) {
  if (when == "lagSeconds") return group.lag_seconds;
  if (when == "deadLetters") return static_cast<double>(group.open_dead_letters);
  return group.lag.has_value() ? std::optional(static_cast<double>(*group.lag)) : std::nullopt;
}

std::optional<double> MeasureOf(const BrokerState& broker, std::string_view when) {
  if (!broker.up()) return std::nullopt;
  if (when == "behindBytes") return static_cast<double>(broker.behind_bytes.value_or(0));
  const auto ratio = broker.Number("commitLogDiskRatio");
  return ratio >= 0 ? std::optional(*ratio * 100) : std::nullopt;
}

// A broker is named by its name or by its address.
bool Concerns(const AlertRule& rule, const State& state, std::string_view kind,
              std::string_view name) {
  const BrokerState* broker = kind == "broker" ? state.FindBroker(name) : nullptr;
  return FitsPattern(name, rule.subject) ||
         (broker != nullptr && FitsPattern(broker->name, rule.subject));
}

std::vector<Reading> ReadingsOf(const AlertRule& rule, const State& state) {
  std::vector<Reading> readings;
  if (rule.when == "error" || rule.when == "warning") {
    for (const Alarm& alarm : AlarmsOf(state)) {
      if (rule.when == "error" && alarm.finding.level != Level::kError) continue;
      readings.push_back({alarm.kind, alarm.name, alarm.finding.code, true, alarm.finding.text});
    }
  } else if (rule.when == "diskPercent" || rule.when == "behindBytes") {
    for (const BrokerState& broker : state.brokers) {
      readings.push_back(Compared(rule, "broker", broker.address, MeasureOf(broker, rule.when)));
    }
  } else {
    for (const GroupState& group : state.groups) {
      if (group.system) continue;
      readings.push_back(Compared(rule, "group", group.name, MeasureOf(group, rule.when)));
    }
  }
  std::erase_if(readings, [&](const Reading& one) {
    return one.wrong == false || !Concerns(rule, state, one.kind, one.name);
  });
  return readings;
}

Result<AlertRule> ReadRule(std::string name, Input& input) {
  const auto when = input.OneOf("when", {"error", "warning", "lag", "lagSeconds", "deadLetters",
                                         "diskPercent", "behindBytes"});
  AlertRule rule{.name = std::move(name),
                 .when = when.value_or(""),
                 .subject = input.Text("subject").value_or("*"),
                 .above = input.Int("above", 0, int64_t{1} << 53).value_or(0),
                 .for_seconds = input.Int("forSeconds", 0, kLongestPatienceSeconds).value_or(0)};
  if (!when.has_value()) input.Refuse("when", "is missing");
  if (rule.name.size() > kLongestRuleText) input.Refuse("name", "is too long");
  if (!IsPattern(rule.subject) || rule.subject.size() > kLongestRuleText) {
    input.Refuse("subject", "must be a name, or the begin of names with * behind it");
  }
  RMQ_TRY(input.Check());
  return rule;
}

Json RuleRow(const AlertRule& rule) {
  return Json::Object({{"name", rule.name},
                       {"when", rule.when},
                       {"subject", rule.subject},
                       {"above", rule.above},
                       {"forSeconds", rule.for_seconds}});
}

Result<std::vector<AlertRule>> ParseRules(std::string_view bytes) {
  std::string converted;
  RMQ_TRY(const wire::JsonDocument list, wire::ParseJson(wire::SavedText(bytes, converted)));
  if (list.root().type() != wire::JsonValue::Type::kArray) {
    return Fail(ErrorCode::kInvalidArgument, "a list of rules is expected");
  }
  std::vector<AlertRule> rules;
  for (const wire::JsonValue& item : list.root().items()) {
    Input input(item);
    Result<AlertRule> rule = ReadRule(input.RequiredText("name"), input);
    if (!rule.has_value()) {
      return Fail(WithContext(rule.error(), fmt::format("rule {}", rules.size() + 1)));
    }
    rules.push_back(*std::move(rule));
  }
  return rules;
}

}  // namespace

Alerts::Alerts(runtime::Runtime& runtime, std::string cluster, std::string directory,
               Webhook* webhook)
    : runtime_(runtime),
      cluster_(std::move(cluster)),
      directory_(std::move(directory)),
      file_(cluster_.empty() ? "alerts.json" : fmt::format("alerts-{}.json", cluster_)),
      webhook_(webhook),
      rules_{{.name = "errors", .when = "error", .for_seconds = 60}} {}

Result<void> Alerts::Load(Context& ctx) {
  if (directory_.empty()) return {};
  const std::string path = fmt::format("{}/{}", directory_, file_);
  const auto text = runtime::ReadWholeFile(ctx, runtime_.files(), path);
  if (!text.has_value() && text.error().code() == ErrorCode::kNotFound) return {};
  Result<std::vector<AlertRule>> rules = text.has_value() ? ParseRules(*text) : Fail(text.error());
  if (!rules.has_value()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{}: {}", path, rules.error().message()));
  }
  rules_ = *std::move(rules);
  return {};
}

void Alerts::Check(const State& state) {
  const Tick now = runtime_.clock().Now();
  std::map<Key, Alert> before = std::exchange(alerts_, {});
  std::vector<std::pair<Json, std::string>> news;
  const auto note = [&](const Key& key, const Alert& alert, std::string_view what) {
    news.emplace_back(Row(key, alert, what), fmt::format("[{}] {}: {}: {}", what, std::get<0>(key),
                                                         std::get<2>(key), alert.text));
  };
  for (const AlertRule& rule : rules_) {
    for (Reading& reading : ReadingsOf(rule, state)) {
      const Key key(rule.name, reading.kind, reading.name, reading.code);
      alerts_.insert(before.extract(key));
      if (!reading.wrong.has_value()) continue;  // An alert stays as it is.
      Alert& alert = alerts_.try_emplace(key, Alert{.began = now, .since = state.at}).first->second;
      alert.text = std::move(reading.text);
      if (alert.firing || now - alert.began < seconds(rule.for_seconds)) continue;
      alert.firing = true;
      note(key, alert, "firing");
    }
  }
  for (const auto& [key, alert] : before) {
    if (alert.firing) note(key, alert, "resolved");
  }
  Tell(news);
}

void Alerts::Tell(const std::vector<std::pair<Json, std::string>>& news) {
  for (size_t first = 0; first < news.size(); first += kMostAlertsOfPost) {
    Json rows = Json::Array();
    std::string text;
    for (const auto& [row, line] :
         news | std::views::drop(first) | std::views::take(kMostAlertsOfPost)) {
      RMQ_LOG(runtime_.log(), kWarn, "console", "alert: {}", row.text());
      rows.Push(row);
      text.append(text.empty() ? "" : "\n").append(line);
    }
    if (webhook_ == nullptr) continue;
    webhook_->Post(
        Json::Object({{"cluster", Json::TextOrNull(cluster_)}, {"text", text}, {"alerts", rows}})
            .text());
  }
}

Json Alerts::Row(const Key& key, const Alert& alert, std::string_view state) {
  const auto& [rule, kind, name, code] = key;
  return Json::Object({{"rule", rule},
                       {"state", state},
                       {"kind", kind},
                       {"name", name},
                       {"code", Json::TextOrNull(code)},
                       {"text", alert.text},
                       {"since", alert.since}});
}

Reply Alerts::List(Call& call) const {
  std::vector<const std::pair<const Key, Alert>*> all;
  for (const auto& entry : alerts_) all.push_back(&entry);
  std::ranges::stable_partition(all, [](const auto* entry) { return entry->second.firing; });
  const Listing listing{
      .count = all.size(),
      .searched =
          [&](size_t i) { return std::get<0>(all[i]->first) + " " + std::get<2>(all[i]->first); },
      .row =
          [&](size_t i) {
            const auto& [key, alert] = *all[i];
            return Row(key, alert, alert.firing ? "firing" : "pending");
          },
      .sorts = {{"since", [&](size_t i) { return Listing::Key(all[i]->second.since); }}}};
  RMQ_TRY(Json page, listing.Page(call));
  return page.Set("rules", Json::Array(rules_ | std::views::transform(RuleRow)))
      .Set("webhook", webhook_ == nullptr ? Json() : webhook_->Describe());
}

Reply Alerts::Put(Call& call, IfTaken if_taken) {
  RMQ_TRY(const AlertRule rule, ReadRule(call.input.RequiredText("name"), call.input));
  // A stored rule is not checked for this, so that the Console still starts with it.
  constexpr int64_t kFullDiskPercent = 100;
  if (rule.when == "diskPercent" && rule.above >= kFullDiskPercent) {
    return Refuse(400, "a disk is never more than 100 % full", "Correct it and try again.");
  }
  return Change(call, rule.name, rule, if_taken);
}

Reply Alerts::Delete(Call& call) {
  const std::string name = call.input.RequiredText("name");
  RMQ_TRY(call.input.Check());
  return Change(call, name, std::nullopt, IfTaken::kReplace);
}

Reply Alerts::Change(Call& call, const std::string& name, const std::optional<AlertRule>& rule,
                     IfTaken if_taken) {
  RMQ_TRY(const auto turn, changing_.Lock(call.ctx));
  std::vector<AlertRule> rules = rules_;
  if (const auto old = std::ranges::find(rules, name, &AlertRule::name); old != rules.end()) {
    if (if_taken == IfTaken::kRefuse) {
      return Refuse(409, fmt::format("there is a rule {} already", name),
                    "Choose another name, or edit that rule.");
    }
    call.change.before = RuleRow(*old);
    rules.erase(old);
  } else if (!rule.has_value()) {
    return Refuse(404, fmt::format("there is no rule {}", name), "Look for it among the alerts.");
  }
  if (rule.has_value()) {
    if (rules.size() >= kMostRules) return Refuse(409, "there are 100 rules", "Delete one.");
    rules.push_back(*rule);
    std::ranges::sort(rules, {}, &AlertRule::name);
  }
  call.change.subject = name;
  if (!directory_.empty()) {
    const std::string text = Json::Array(rules | std::views::transform(RuleRow)).text() + "\n";
    const auto directory = runtime_.files().OpenDirectory(call.ctx, directory_, true);
    const Result<void> stored =
        directory.has_value()
            ? runtime::ReplaceFile(call.ctx, **directory, file_, text, runtime::OldFile::kGoes)
            : Fail(directory.error());
    if (!stored.has_value()) {
      return Refuse(409, stored.error().ToString(), "The Console's --data must be writable.");
    }
  }
  rules_ = std::move(rules);
  return Json::Object({{"ok", true}});
}

}  // namespace rmq::console
