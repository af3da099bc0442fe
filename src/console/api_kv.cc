// The key-value store of the NameServers, each of which has its own (CONSOLE-37).
#include <fmt/format.h>

#include "client/admin/admin.h"
#include "console/handlers.h"
#include "console/inspect.h"
#include "wire/namesrv_headers.h"

namespace rmq::console {
namespace {

constexpr const char* kOrderedTopics = "ORDER_TOPIC_CONFIG";

wire::RemotingCommand ListRequest(const std::string& space) {
  return wire::MakeRequest(wire::RequestCode::kGetKvListByNamespace,
                           wire::GetKVListByNamespaceRequestHeader{.kv_namespace = space});
}

Result<client::TextMap> FetchNamespace(Context& ctx, Call& call, const std::string& address,
                                       const std::string& space) {
  auto list = client::AskForBody<wire::KVTable>(ctx, *call.client, address, ListRequest(space),
                                                "read keys");
  if (list.has_value()) return std::move(list->table);
  if (list.error().code() == ErrorCode::kNotFound) return client::TextMap();
  return Fail(list.error());
}

// An empty `value` deletes.
Reply ChangeKey(Call& call, const std::optional<std::string>& value) {
  const std::string space = call.input.RequiredText("namespace");
  const std::string key = call.input.RequiredText("key");
  RMQ_TRY(call.input.Check());
  call.change = {.subject = fmt::format("{}/{}", space, key), .before = Json::Object({})};
  const std::vector<std::string>& addresses = call.client->name_servers().addresses();
  const auto notes = client::AskEach(
      call.ctx, addresses, [&](Context& ctx, const std::string& address) -> Result<std::string> {
        RMQ_TRY(client::TextMap before, FetchNamespace(ctx, call, address, space));
        call.change.before.Set(address, before.contains(key) ? Json(before[key]) : Json());
        RMQ_TRY(value.has_value()
                    ? client::PutKvConfig(ctx, *call.client, address, space, key, *value)
                    : client::DeleteKvConfig(ctx, *call.client, address, space, key));
        return "";
      });
  std::vector<Outcome> outcomes;
  for (size_t i = 0; i < addresses.size(); ++i)
    outcomes.push_back({"NameServer", addresses[i], notes[i]});
  return call.Results(outcomes);
}

}  // namespace

Reply GetKeyValues(Call& call) {
  const std::string space = call.input.Text("namespace").value_or(kOrderedTopics);
  const std::vector<std::string>& addresses = call.client->name_servers().addresses();
  std::set<std::string> spaces = {kOrderedTopics};
  const auto tables = client::AskEach(
      call.ctx, addresses,
      [&](Context& ctx, const std::string& address) -> Result<client::TextMap> {
        RMQ_TRY(client::TextMap table, FetchNamespace(ctx, call, address, space));
        const auto named = Inspect<std::vector<std::string>>(
            ctx, *call.client, address, wire::kInspectNamespaces, ListRequest(space));
        if (named.has_value() && named->has_value())
          spaces.insert((*named)->begin(), (*named)->end());
        return table;
      });
  Missing missing;
  Json servers = Json::Array();
  std::set<std::string> keys;
  for (size_t i = 0; i < addresses.size(); ++i) {
    if (!tables[i].has_value()) {
      missing.Add("NameServer", addresses[i], tables[i].error().ToString());
      continue;
    }
    servers.Push(addresses[i]);
    for (const auto& [key, value] : *tables[i]) keys.insert(key);
  }
  Json items = Json::Array();
  for (const std::string& key : keys) {
    Json values = Json::Array();
    for (const auto& table : tables) {
      if (table.has_value()) values.Push(table->contains(key) ? Json(table->at(key)) : Json());
    }
    items.Push(Json::Object({{"key", key}, {"values", values}}));
  }
  return Json::Object({{"missing", missing.ToJson()},
                       {"namespace", space},
                       {"namespaces", Json::Array(spaces)},
                       {"servers", servers},
                       {"items", items}});
}

Reply PutKeyValue(Call& call) {
  const auto value = call.input.Text("value");
  if (!value.has_value()) call.input.Refuse("value", "is missing");
  return ChangeKey(call, value);
}

Reply DeleteKeyValue(Call& call) {
  return ChangeKey(call, std::nullopt);
}

}  // namespace rmq::console
