// The brokers' users and policies. Each broker name has its own table (CONSOLE-54 to CONSOLE-57).
#include <fmt/format.h>

#include "access/delegation.h"
#include "base/text.h"
#include "base/trim.h"
#include "client/admin/admin.h"
#include "client/admin/admin_call.h"
#include "client/admin/admin_users.h"
#include "client/answer_error.h"
#include "console/broker_users.h"
#include "console/handlers.h"
#include "wire/name_rules.h"

namespace rmq::console {
namespace {

constexpr size_t kMostAclWords = 1000;

// What the sources have of the users with a part in their name.
struct UserTables {
  struct Table {
    const BrokerState* broker = nullptr;
    BrokerUsers users;
  };
  std::vector<Table> tables;  // of the brokers that have answered
  Missing missing;
  std::vector<std::string> refusing;  // the brokers that don't let the Console read

  // Beside `tables`; null where the user is lacking.
  [[nodiscard]] std::vector<const BrokerUser*> CopiesOf(const std::string& name) const {
    std::vector<const BrokerUser*> copies;
    for (const Table& table : tables) copies.push_back(Find(*table.broker, name));
    return copies;
  }
  [[nodiscard]] const BrokerUser* Find(const BrokerState& broker, const std::string& name) const {
    const auto table = std::ranges::find(tables, &broker, &Table::broker);
    if (table == tables.end()) return nullptr;
    const auto user = table->users.find(name);
    return user == table->users.end() ? nullptr : &user->second;
  }
  [[nodiscard]] bool Has(const std::string& name) const {
    return std::ranges::any_of(tables, [&](const Table& one) { return one.users.contains(name); });
  }
};

Result<void> CheckAnswers(const BrokerState& broker) {
  if (broker.up()) return {};
  return Fail(broker.refuses_console ? ErrorCode::kRejected : ErrorCode::kUnavailable, broker.why);
}

Checked<UserTables> FetchUserTables(Call& call, const std::string& part) {
  RMQ_TRY(const auto brokers, call.Sources(std::nullopt, call.state->Sources()));
  auto answers = client::AskEach(
      call.ctx, brokers, [&](Context& ctx, const BrokerState* broker) -> Result<BrokerUsers> {
        RMQ_TRY(CheckAnswers(*broker));
        return UserTable(ctx, *call.client, broker->address).Fetch(part);
      });
  UserTables all;
  for (size_t i = 0; i < brokers.size(); ++i) {
    if (answers[i].has_value()) {
      all.tables.push_back({brokers[i], *std::move(answers[i])});
      continue;
    }
    all.missing.Add(*brokers[i], answers[i].error());
    if (client::IsAnswer(answers[i].error(), wire::ResponseCode::kNoPermission))
      all.refusing.push_back(brokers[i]->name);
  }
  return all;
}

// The tables with the user of the path, which a broker that does not answer may still have.
Checked<UserTables> FetchNamedUser(Call& call) {
  RMQ_TRY(UserTables all, FetchUserTables(call, call.names[0]));
  if (all.Has(call.names[0]) || !all.missing.empty()) return all;
  return Refuse(404, fmt::format("there is no user {}", call.names[0]),
                "Look for it in the list of users.");
}

const std::string& ConsoleUser(const Call& call) {
  return call.client->options().credentials.name;
}

// CONSOLE-56.
Checked<void> CheckIsNotConsoleUser(const Call& call) {
  if (call.names[0] != ConsoleUser(call)) return {};
  return Refuse(409, fmt::format("{} is the Console's own user", call.names[0]),
                "The change could lock the Console out. Make it with mqadmin.");
}

Json AclEntryJson(const AclEntry& entry) {
  return Json::Object({{"policyType", entry.policy_type},
                       {"resource", entry.resource},
                       {"actions", Json::Array(entry.actions)},
                       {"sourceIps", Json::Array(entry.source_ips)},
                       {"decision", entry.decision}});
}

Json BrokerUserJson(const BrokerUser& user) {
  Json json =
      Json::Object({{"type", user.is_super ? "Super" : "Normal"}, {"enabled", user.enabled}});
  if (const auto until = user.former_password_until) json.Set("formerPasswordUntil", *until);
  return json;
}

Json BrokerUserWithEntries(const BrokerUser& user) {
  return BrokerUserJson(user).Set("entries",
                                  Json::Array(user.entries | std::views::transform(AclEntryJson)));
}

// CONSOLE-55: `after` is never the request's body, which may have a password.
Reply ChangeUser(Call& call, const UserTables& all, const std::string& name, Json after,
                 const std::function<Json(const BrokerUser&)>& describe,
                 const std::function<Result<void>(UserTable&, const BrokerState&)>& apply) {
  Json before = Json::Object({});
  for (const auto& [broker, users] : all.tables) {
    before.Set(broker->name, users.contains(name) ? describe(users.at(name)) : Json());
  }
  call.change = {.subject = name, .before = before, .after = std::move(after)};
  return call.Results(call.OnCluster(client::ChangeKind::kUsers, call.state->Sources(),
                                     [&](Context& ctx, const BrokerState& broker) {
                                       UserTable table(ctx, *call.client, broker.address);
                                       return apply(table, broker);
                                     }));
}

Json AuditedFields(const wire::UserInfo& user) {
  Json fields = Json::Object({});
  if (!user.password.empty()) fields.Set("password", "(hidden)");
  if (!user.user_type.empty()) fields.Set("type", user.user_type);
  if (!user.user_status.empty()) fields.Set("enabled", user.user_status == "enable");
  if (const auto ms = user.keep_former_password_ms)
    fields.Set("keepFormerPasswordSeconds", *ms / 1000);
  return fields;
}

// The type of policy and the resource of a request, in the brokers' spelling.
Result<AclEntry> ReadSlot(Input& input) {
  const std::string type = input.OneOf("policyType", {"Custom", "Default"}).value_or("Custom");
  const std::string text = input.RequiredText("resource");
  RMQ_TRY(input.Check());
  RMQ_TRY(const access::Resource resource, access::Resource::Parse(text));
  return AclEntry{.policy_type = type, .resource = resource.ToString()};
}

// A broker stores an Allow for a name that no request can have, although it grants nothing.
Result<void> CheckCanBeNamed(const access::Resource& resource) {
  using enum access::ResourceType;
  if ((resource.type != kTopic && resource.type != kGroup) || resource.name.empty()) return {};
  std::string name = resource.name;
  if (wire::IsRetryTopic(name)) std::ranges::replace(name, '+', '_');  // MSG-64
  if (wire::ValidateTopic(name).has_value()) return {};
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("no topic or consumer group can have the name '{}'", resource.name));
}

// `resources` may be a list with commas, as for mqadmin. Each gets a copy of `entry`.
Result<std::set<AclEntry>> EntriesFor(std::string_view resources, const std::string& policy_type,
                                      const wire::PolicyEntryInfo& entry) {
  wire::PolicyInfo policy{.policy_type = policy_type};
  while (!resources.empty()) {
    policy.entries.emplace_back(entry).resource = TakePart(resources, ',');
  }
  RMQ_TRY(const access::Policies parsed, access::Policies::From({policy}));
  for (const access::PolicyEntry& one : parsed.entries()) RMQ_TRY(CheckCanBeNamed(one.resource));
  return EntriesOf(parsed.ToInfos());
}

Json EntryInSlot(const BrokerUser& user, const AclEntry& slot) {
  for (const AclEntry& entry : user.entries) {
    if (entry.SameSlot(slot)) return AclEntryJson(entry);
  }
  return {};
}

// ACCESS-41. Replicas check signatures too.
Checked<void> CheckAllKeepFormerPasswords(Call& call) {
  std::vector<const BrokerState*> brokers;
  for (const BrokerState& broker : call.state->brokers) {
    if (broker.up()) brokers.push_back(&broker);
  }
  for (const Result<void>&able :
       client::AskEach(call.ctx, brokers, [&](Context& ctx, const BrokerState* broker) {
         return client::CheckKeepsFormerPasswords(ctx, *call.client, broker->address,
                                                  call.names[0]);
       })) {
    if (able.has_value()) continue;
    return Refuse(409, able.error().message(),
                  "Upgrade that broker, or change the password without keeping the former one.");
  }
  return {};
}

// What each broker checks, and what the Console's own user is there.
Json AccessOfBrokers(Call& call, const UserTables& all) {
  const auto modes =
      client::AskEach(call.ctx, all.tables, [&](Context& ctx, const UserTables::Table& table) {
        return UserTable(ctx, *call.client, table.broker->address).FetchMode();
      });
  Json rows = Json::Array();
  for (size_t i = 0; i < modes.size(); ++i) {
    const BrokerState& broker = *all.tables[i].broker;
    const BrokerUser* own = all.Find(broker, ConsoleUser(call));
    rows.Push(Json::Object({{"server", broker.name},
                            {"address", broker.address},
                            {"mode", modes[i].has_value() ? Json(*modes[i]) : Json()},
                            {"consoleIsSuper", own != nullptr && own->is_super}}));
  }
  return rows;
}

}  // namespace

Reply GetAcl(Call& call) {
  RMQ_TRY(const UserTables all, FetchUserTables(call, ConsoleUser(call)));
  return Json::Object({{"missing", all.missing.ToJson()},
                       {"consoleUser", Json::TextOrNull(ConsoleUser(call))},
                       {"refusing", Json::Array(all.refusing)},
                       {"brokers", AccessOfBrokers(call, all)}});
}

Reply GetAclUsers(Call& call) {
  RMQ_TRY(const UserTables all, FetchUserTables(call, ""));
  BrokerUsers first_copies;
  for (const auto& table : all.tables) first_copies.insert(table.users.begin(), table.users.end());
  std::vector<const BrokerUsers::value_type*> users;
  for (const auto& user : first_copies) users.push_back(&user);
  const auto row = [&](size_t i) {
    const auto& [name, user] = *users[i];
    return BrokerUserJson(user)
        .Set("name", name)
        .Set("entries", user.entries.size())
        .Set("differences", Json::Array(DifferencesOf(all.CopiesOf(name))));
  };
  const Listing listing{
      .count = users.size(),
      .searched = [&](size_t i) { return users[i]->first; },
      .row = row,
      .sorts = {{"name", [&](size_t i) { return Listing::Key(users[i]->first); }}}};
  return listing.Page(call, all.missing);
}

Reply GetAclUser(Call& call) {
  const std::string& name = call.names[0];
  RMQ_TRY(const UserTables all, FetchNamedUser(call));
  Json brokers = Json::Array();
  std::map<AclEntry, std::vector<std::string>> holders;
  for (const auto& [broker, users] : all.tables) {
    const BrokerUser* user = all.Find(*broker, name);
    brokers.Push(Json::Object({{"server", broker->name},
                               {"address", broker->address},
                               {"user", user == nullptr ? Json() : BrokerUserJson(*user)}}));
    if (user == nullptr) continue;
    for (const AclEntry& entry : user->entries) holders[entry].push_back(broker->name);
  }
  Json entries = Json::Array();
  for (const auto& [entry, names] : holders)
    entries.Push(AclEntryJson(entry).Set("brokers", Json::Array(names)));
  return Json::Object({{"missing", all.missing.ToJson()},
                       {"name", name},
                       {"differences", Json::Array(DifferencesOf(all.CopiesOf(name)))},
                       {"brokers", brokers},
                       {"entries", entries}});
}

Reply PostAclUser(Call& call) {
  const wire::UserInfo user{
      .username = call.input.RequiredText("name"),
      .password = call.input.RequiredText("password"),
      .user_type = call.input.OneOf("type", {"Normal", "Super"}).value_or("Normal")};
  // Browsers take these two as steps in a path, also if they are percent-encoded.
  if (user.username == "." || user.username == "..") call.input.Refuse("name", "cannot be . or ..");
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const UserTables all, FetchUserTables(call, user.username));
  if (all.Has(user.username)) {
    return Refuse(409, fmt::format("there is a user {} already", user.username),
                  "Change it, or copy it to the brokers that lack it.");
  }
  return ChangeUser(call, all, user.username, AuditedFields(user), BrokerUserJson,
                    [&](UserTable& table, const BrokerState&) { return table.Create(user); });
}

Reply PatchAclUser(Call& call) {
  const auto password = call.input.Text("password");
  wire::UserInfo user{.username = call.names[0],
                      .password = password.value_or(""),
                      .user_type = call.input.OneOf("type", {"Normal", "Super"}).value_or("")};
  if (const auto enabled = call.input.Bool("enabled"))
    user.user_status = *enabled ? "enable" : "disable";
  if (const auto keep =
          call.input.Int("keepFormerPasswordSeconds", 0, wire::kLongestFormerPasswordMs / 1000))
    user.keep_former_password_ms = *keep * 1000;
  if (password == "") call.input.Refuse("password", "is empty");
  if (user == wire::UserInfo{.username = user.username})
    call.input.Refuse("password, type or enabled", "is needed");
  RMQ_TRY(call.input.Check());
  RMQ_TRY(CheckIsNotConsoleUser(call));
  RMQ_TRY(const UserTables all, FetchNamedUser(call));
  if (user.keep_former_password_ms > 0) RMQ_TRY(CheckAllKeepFormerPasswords(call));
  return ChangeUser(call, all, user.username, AuditedFields(user), BrokerUserJson,
                    [&](UserTable& table, const BrokerState&) { return table.Update(user); });
}

Reply DeleteAclUser(Call& call) {
  const std::string& name = call.names[0];
  RMQ_TRY(call.input.Check());
  RMQ_TRY(CheckIsNotConsoleUser(call));
  RMQ_TRY(const UserTables all, FetchNamedUser(call));
  return ChangeUser(call, all, name, Json(), BrokerUserWithEntries,
                    [&](UserTable& table, const BrokerState&) { return table.Delete(name); });
}

Reply PostAclUserCopy(Call& call) {
  const std::string& name = call.names[0];
  const std::string from = call.input.RequiredText("from");
  RMQ_TRY(call.input.Check());
  RMQ_TRY(CheckIsNotConsoleUser(call));
  RMQ_TRY(const BrokerState* source, call.Source(from));
  RMQ_TRY(const UserTables all, FetchNamedUser(call));
  const BrokerUser* wanted = all.Find(*source, name);
  if (wanted == nullptr) {
    return Refuse(409, fmt::format("{} does not show a user {}", from, name),
                  "Copy from a broker that responds and has the user.");
  }
  if (wanted->password.empty()) {
    return Refuse(409, fmt::format("{} does not show the password of {}", from, name),
                  "A broker shows passwords only to a Super user, and only over TLS or loopback.");
  }
  const auto copy = [&](UserTable& table, const BrokerState& broker) -> Result<void> {
    if (&broker == source) return {};
    if (all.missing.Has(broker)) return Fail(ErrorCode::kUnavailable, "its users can't be read");
    return table.Overwrite(name, all.Find(broker, name), *wanted);
  };
  return ChangeUser(call, all, name, BrokerUserWithEntries(*wanted).Set("from", from),
                    BrokerUserWithEntries, copy);
}

Reply PutAclEntry(Call& call) {
  const std::string& name = call.names[0];
  Input& input = call.input;
  const auto actions = input.Texts("actions", kMostAclWords);
  const auto sources = input.Texts("sourceIps", kMostAclWords).value_or(std::vector<std::string>());
  const auto decision = input.OneOf("decision", {"Allow", "Deny"});
  if (!actions.has_value()) input.Refuse("actions", "is missing");
  if (!decision.has_value()) input.Refuse("decision", "is missing");
  // A broker drops a blank address, and an entry without addresses counts for all.
  if (std::ranges::any_of(sources, [](const auto& one) { return Trim(one, " \t").empty(); }))
    input.Refuse("sourceIps", "has a blank address");
  const std::string type = input.OneOf("policyType", {"Custom", "Default"}).value_or("Custom");
  const std::string resources = input.RequiredText("resource");
  RMQ_TRY(input.Check());
  RMQ_TRY(const std::set<AclEntry> entries,
          EntriesFor(resources, type, {"", *actions, sources, *decision}));
  RMQ_TRY(const UserTables all, FetchNamedUser(call));
  const auto describe_each = [&](const auto& describe) {
    return entries.size() == 1 ? describe(*entries.begin())
                               : Json::Array(entries | std::views::transform(describe));
  };
  return ChangeUser(
      call, all, name, describe_each(AclEntryJson),
      [&](const BrokerUser& user) {
        return describe_each([&](const AclEntry& slot) { return EntryInSlot(user, slot); });
      },
      [&](UserTable& table, const BrokerState&) { return table.PutEntries(name, entries); });
}

Reply DeleteAclEntry(Call& call) {
  const std::string& name = call.names[0];
  RMQ_TRY(const AclEntry slot, ReadSlot(call.input));
  RMQ_TRY(const UserTables all, FetchNamedUser(call));
  const auto may_have_it = [&](const BrokerState* broker) {
    const BrokerUser* user = all.Find(*broker, name);
    const auto is_it = [&](const AclEntry& entry) { return entry.SameSlot(slot); };
    return user == nullptr ? all.missing.Has(*broker) : std::ranges::any_of(user->entries, is_it);
  };
  if (std::ranges::none_of(call.state->Sources(), may_have_it)) {
    return Refuse(404,
                  fmt::format("{} has no {} entry for {}", name, slot.policy_type, slot.resource),
                  "Look for it on the user's page.");
  }
  return ChangeUser(
      call, all, name, Json(), [&](const BrokerUser& user) { return EntryInSlot(user, slot); },
      [&](UserTable& table, const BrokerState& broker) {
        return may_have_it(&broker) ? table.DeleteEntry(name, slot) : Result<void>();
      });
}

// CONSOLE-57.
Reply GetAclCheck(Call& call) {
  access::Question question{.level = static_cast<int32_t>(access::Level::kAuthorization),
                            .user = call.input.RequiredText("user")};
  const std::string resource_text = call.input.RequiredText("resource");
  const std::string action_text = call.input.RequiredText("action");
  const std::string source_text = call.input.Text("sourceIp").value_or("0.0.0.0");
  RMQ_TRY(call.input.Check());
  RMQ_TRY(const access::Resource resource, access::Resource::Parse(resource_text));
  RMQ_TRY(const access::Actions action, access::ParseActions({action_text}));
  RMQ_TRY(const IpAddress source, IpAddress::Parse(source_text));
  if (resource.is_prefix || action == access::kAllActions) {
    return Refuse(400, "a check takes one action, and one resource without *",
                  "Ask for Pub on Topic:orders, for example.");
  }
  question.source = source.ToString();
  question.Add(resource.type, resource.name, action);
  RMQ_TRY(const auto brokers, call.Sources(std::nullopt, call.state->Sources()));
  const auto rows = client::AskEach(
      call.ctx, brokers, [&](Context& ctx, const BrokerState* broker) -> Result<Json> {
        RMQ_TRY(CheckAnswers(*broker));
        if (!broker->native) return Fail(ErrorCode::kRejected, "Apache's brokers have no check");
        RMQ_TRY(const auto mode, UserTable(ctx, *call.client, broker->address).FetchMode());
        RMQ_TRY(const auto verdict, client::AskForBody<access::Verdict>(
                                        ctx, *call.client, broker->address,
                                        access::MakeQuestionRequest(question), "check"));
        return Json::Object({{"server", broker->name},
                             {"address", broker->address},
                             {"allowed", verdict.allowed},
                             {"reason", verdict.reason},
                             {"enforced", mode == "enforced"}});
      });
  Missing missing;
  Json items = Json::Array();
  for (size_t i = 0; i < brokers.size(); ++i) {
    if (rows[i].has_value()) {
      items.Push(*rows[i]);
    } else {
      missing.Add(*brokers[i], rows[i].error());
    }
  }
  return Json::Object({{"missing", missing.ToJson()}, {"items", items}});
}

}  // namespace rmq::console
