#include "console/routes.h"

#include <fmt/format.h>

#include "base/text.h"
#include "console/alerts.h"
#include "console/handlers.h"

namespace rmq::console {
namespace {

bool PathFits(std::string_view pattern, std::string_view path, std::vector<std::string>& names) {
  names.clear();
  while (!pattern.empty()) {
    const std::string_view wanted = TakePart(pattern, '/');
    const std::string_view part = TakePart(path, '/');
    const bool any = wanted.starts_with('{');
    if (any ? part.empty() : wanted != part) return false;
    if (any) names.push_back(http::PercentDecode(part));
  }
  return path.empty();
}

}  // namespace

const std::vector<Route>& Routes() {
  using enum Route::Needs;
  // clang-format off
  static const std::vector<Route> routes = {
      {"GET", "session", nullptr, "Who is logged in", "", "Session", kNoLogin},
      {"POST", "session", nullptr, "Log in", "{user?: text, password?: text, token?: text}", "Session", kNoLogin},
      {"DELETE", "session", nullptr, "Log out", "", "Session", kNoLogin},
      {"GET", "openapi.json", GetOpenApi, "This document", "", "{*: any}"},
      {"GET", "audit", nullptr, "The newest changes", "{...Paging, source?: 'console' | 'servers' | 'all'}",
       "{...Page, items: [AuditEntry]}"},

      {"GET", "recording", GetRecording, "Times and events of the recording", "", "Recording"},
      {"GET", "recording/timeline", GetTimeline, "All events of its run", "", "{*: any}"},
      {"GET", "recording/script", GetScript, "The script that replays its run", "", "bytes"},
      {"POST", "recording/forks", PostFork, "The same run with one more fault",
       "{run?: int, fault: text, broker: text, after: int, lasts?: int}", "{run: int}", kOperator,
       "recording.fork"},

      {"GET", "stream", GetStream, "An event for each new state", "", "events {at: time}"},
      {"GET", "overview", GetOverview, "The cluster at a glance", "", "Overview"},
      {"GET", "history", GetHistory, "Rates and lags over time",
       "{of?: 'cluster' | 'broker' | 'topic' | 'group', name?: text, span?: int}",
       "{...OfState, times: [time], series: {*: [number?]}}"},
      {"GET", "names", GetNames, "Find a topic, group or broker", "{q?: text}",
       "{...OfState, items: [{kind: 'topic' | 'group' | 'broker', name: text, label: text}]}"},
      {"GET", "search", GetSearch, "Find messages", "{q: text, topic?: text}",
       "{...Messages, as: 'offsetId' | 'id' | 'key' | 'place' | 'time', hint: text?}", kCluster},
      {"GET", "waiting", GetWaiting, "What brokers hold back", "", "Waiting", kCluster},
      {"GET", "alerts", [](Call& call) { return call.alerts->List(call); }, "Alerts and their rules", "Paging",
       "Alerts", kCluster},
      {"POST", "alerts/rule", [](Call& call) { return call.alerts->Put(call, Alerts::IfTaken::kRefuse); },
       "Make a rule", "AlertRule", "{ok: bool}", kAdmin, "alert.rule"},
      {"PUT", "alerts/rule", [](Call& call) { return call.alerts->Put(call, Alerts::IfTaken::kReplace); },
       "Make or replace a rule", "AlertRule", "{ok: bool}", kAdmin, "alert.rule"},
      {"DELETE", "alerts/rule", [](Call& call) { return call.alerts->Delete(call); }, "Delete a rule",
       "{name: text}", "{ok: bool}", kAdmin, "alert.delete"},

      {"GET", "proxies", GetProxies, "List proxies", "Paging", "{...Page, items: [ProxyRow]}"},
      {"GET", "proxies/{name}", GetProxy, "One proxy", "", "Proxy"},

      {"GET", "brokers", GetBrokers, "List brokers", "Paging", "{...Page, items: [BrokerRow]}"},
      {"GET", "brokers/{address}", GetBroker, "One broker", "", "Broker"},
      {"DELETE", "brokers/{address}", DeleteBroker, "Forget a broker that is gone for good", "", "{ok: bool}",
       kAdmin, "broker.forget"},
      {"GET", "brokers/{address}/producers", GetProducers, "A broker's producers", "",
       "{items: [{group: text, ...Client}]}", kCluster},
      {"GET", "brokers/{address}/store", GetStore, "Positions and files of its store", "{topic?: text, queue?: int}",
       "Store", kCluster},
      {"GET", "brokers/{address}/disk", GetDiskUsage, "The bytes of its log by topic and by user", "",
       "{usage: {log: int, other: int, topics: [DiskShare], users: [DiskShare]}?}", kCluster},
      {"GET", "brokers/{address}/units", GetUnits, "Units of a ConsumeQueue",
       "{topic: text, queue?: int, offset?: offset}", "Units", kCluster},
      {"GET", "brokers/{address}/records/{position}", GetRecord, "One record of its log, field by field", "",
       "Record", kCluster},
      {"GET", "brokers/{address}/transactions", GetTransactions, "Its oldest open transactions", "",
       "{items: [{...Message, checks: int}]}", kCluster},
      {"PUT", "brokers/{address}/writable", PutWritable, "Keep producers away, or let them back",
       "{writable: bool}", "Results", kOperator, "broker.writable"},
      {"GET", "brokers/{address}/spread", GetSpread, "What its group lacks of the other groups",
       "{includeOrdered?: bool}", "Spread", kCluster},
      {"POST", "brokers/{address}/spread", PostSpread, "Put the cluster's topics onto its group",
       "{topics?: [text], includeOrdered?: bool}", "Spread", kOperator, "broker.spread"},
      {"GET", "brokers/{address}/drain", GetDrain, "What keeps its group from going", "{quietSeconds?: int}",
       "Drain", kCluster},
      {"PUT", "brokers/{address}/drain", PutDrain, "Stop its group's sends, and move what waits",
       "{move?: bool, includeOrdered?: bool, quietSeconds?: int}", "Drain", kOperator, "broker.drain"},
      {"DELETE", "brokers/{address}/drain", DeleteDrain, "Undo the drain", "", "{ok: bool}", kOperator,
       "broker.undrain"},
      {"GET", "sites", GetSites, "The homes and sites of the replica groups", "", "{...OfState, items: [Sites]}"},
      {"GET", "sites/{brokerCluster}/plan", GetSitePlan, "What a move to a site would do",
       "{site: text, forced?: bool}", "{items: [SiteStep]}", kCluster},
      {"POST", "sites/{brokerCluster}/switch", PostSiteSwitch, "Move to a site without loss; repeat it until ok",
       "{site: text}", "Results", kOperator, "site.switch"},
      {"POST", "sites/{brokerCluster}/takeover", PostSiteTakeover, "Let a site take over; repeat it until ok",
       "{site: text, acceptLoss?: {*: text}}", "Results", kAdmin, "site.takeover"},
      {"GET", "recoverable", GetRecoverable, "What can be recovered or undone", "Paging",
       "{...Page, items: [Recoverable]}", kAdminView},
      {"GET", "recoverable/{broker}/{id}/undo", GetUndoPreview, "The offsets that an undo would set", "",
       "{queues: [Move]}", kAdminView},
      {"POST", "recoverable/{broker}/{id}", PostRecoverable, "Start a recovery, or undo a change of offsets",
       "{allowLate?: bool, includeConsumed?: bool}", "Results", kAdmin, "recovery.start"},
      {"DELETE", "recoverable/{broker}/{id}", DeleteRecoverable, "Give up what could be recovered", "",
       "Results", kAdmin, "recovery.discard"},
      {"GET", "config/{servers}", GetConfig, "Settings of `brokers` or `nameservers`", "{server?: text}",
       "Config", kCluster},
      {"PATCH", "config/{servers}", PatchConfig, "Change settings", "{set: {*: text}, servers?: [text]}",
       "Results", kAdmin, "config.change"},
      {"POST", "config/{servers}/preview", PostConfigPreview, "What dangerous settings would do; changes nothing",
       "{set: {*: text}, servers?: [text]}",
       "{...Partial, warnings: [{server: text, address: text, key: text, text: text}]}", kCluster},
      {"GET", "kv", GetKeyValues, "A namespace of the NameServers' key-value store", "{namespace?: text}",
       "KeyValues", kCluster},
      {"PUT", "kv", PutKeyValue, "Set a key on all NameServers", "{namespace: text, key: text, value: text}",
       "Results", kAdmin, "kv.set"},
      {"DELETE", "kv", DeleteKeyValue, "Delete a key on all NameServers", "{namespace: text, key: text}",
       "Results", kAdmin, "kv.delete"},

      {"GET", "acl", GetAcl, "What the brokers check, and the Console's own user", "", "Acl", kAdminView},
      {"GET", "acl/check", GetAclCheck, "Which entry of a policy decides",
       "{user: text, resource: text, action: text, sourceIp?: text}",
       "{...Partial, items: [{server: text, address: text, allowed: bool, reason: text, enforced: bool}]}", kAdminView},
      {"GET", "acl/users", GetAclUsers, "List the brokers' users", "Paging", "{...Page, items: [AclUserRow]}",
       kAdminView},
      {"POST", "acl/users", PostAclUser, "Create a user on all masters",
       "{name: text, password: text, type?: UserType}", "Results", kAdmin, "user.create"},
      {"GET", "acl/users/{user}", GetAclUser, "One user with its policies", "", "AclUser", kAdminView},
      {"PATCH", "acl/users/{user}", PatchAclUser, "Change, disable or enable a user",
       "{password?: text, keepFormerPasswordSeconds?: int, type?: UserType, enabled?: bool}",
       "Results", kAdmin, "user.change"},
      {"DELETE", "acl/users/{user}", DeleteAclUser, "Delete a user with its policies", "", "Results", kAdmin,
       "user.delete"},
      {"POST", "acl/users/{user}/copy", PostAclUserCopy, "Copy a user from one broker to the others",
       "{from: text}", "Results", kAdmin, "user.copy"},
      {"PUT", "acl/users/{user}/entry", PutAclEntry, "Add or replace an entry of a policy", "AclEntry", "Results",
       kAdmin, "policy.set"},
      {"DELETE", "acl/users/{user}/entry", DeleteAclEntry, "Delete an entry of a policy", "AclSlot", "Results",
       kAdmin, "policy.delete"},

      {"GET", "topics", GetTopics, "List topics",
       "{...Paging, kind?: 'normal' | 'retry' | 'dlq' | 'system' | 'all'}",
       "{...Page, items: [TopicRow], kinds: {*: int}}"},
      {"POST", "topics", PostTopic, "Make a topic", "{name: text, ...TopicChange}", "Results", kOperator,
       "topic.create"},
      {"GET", "topics/{topic}", GetTopic, "One topic", "", "Topic"},
      {"PATCH", "topics/{topic}", PatchTopic, "Change a topic", "TopicChange", "Results", kOperator,
       "topic.change"},
      {"DELETE", "topics/{topic}", DeleteTopic, "Delete a topic", "", "Results", kAdmin, "topic.delete"},
      {"GET", "topics/{topic}/messages", GetMessages, "Browse messages",
       "{...Filter, from?: text, broker?: text, queue?: int, offset?: offset, limit?: int, cursor?: text, "
       "mark?: Mark, body?: text}",
       "{...Messages, scanned: int, remaining: int, next: text?}", kCluster},
      {"POST", "topics/{topic}/messages", PostMessage, "Send messages", "{body: text, ...MessageFields}",
       "Sent", kOperator, "message.send"},
      {"DELETE", "topics/{topic}/messages", DeleteMessages, "Purge a topic", "", "Results", kAdmin,
       "topic.purge"},
      {"GET", "topics/{topic}/tail", GetTail, "Follow topics, named with commas", "{...Filter, body?: text, rate?: int}",
       "events {...Messages, scanned: int, matched: int, skipped: int}", kCluster},

      {"GET", "messages/{broker}/{topic}/{queue}/{offset}", GetMessage, "One message", "",
       "{...Message, copy: {topic: text, messageGroup: text?, properties: {*: text}}}", kCluster},
      {"GET", "messages/{broker}/{topic}/{queue}/{offset}/body", GetBody, "Its whole body", "", "bytes", kCluster},
      {"GET", "messages/{broker}/{topic}/{queue}/{offset}/life", GetLife, "What has happened to it",
       "{traceTopic?: text}", "Life", kCluster},
      {"GET", "messages/{broker}/{topic}/{queue}/{offset}/explain", GetExplanation, "Why a filter takes it or not",
       "{...Filter, group?: text}", "Explanation", kCluster},
      {"GET", "messages/{broker}/{topic}/{queue}/{offset}/steps", GetFilterSteps, "A filter's parts, with their values",
       "Filter", "{steps: [{depth: int, text: text, holds: bool?, values: {*: text?}}]}", kCluster},
      {"POST", "messages/{broker}/{topic}/{queue}/{offset}/check", PostCheck, "Ask a producer about its transaction",
       "", "Results", kOperator, "message.check"},
      {"POST", "messages/{broker}/{topic}/{queue}/{offset}/recall", PostRecall, "Take a timed message back", "",
       "Results", kOperator, "message.recall"},
      {"POST", "messages/{broker}/{topic}/{queue}/{offset}/copy", PostCopy, "Send a copy",
       "{topic: text, body?: text, ...MessageFields}", "Sent", kOperator, "message.copy"},
      {"POST", "messages/{broker}/{topic}/{queue}/{offset}/consume", PostConsume, "Hand it to a member",
       "{group: text, clientId?: text}", "{clientId: text, result: text, ms: int, remark: text?}", kOperator,
       "message.consume"},

      {"GET", "groups", GetGroups, "List groups", "{...Paging, kind?: 'normal' | 'system' | 'all'}",
       "{...Page, items: [GroupRow]}"},
      {"POST", "groups", PostGroup, "Make a group", "{name: text, ...GroupSettings, brokers?: [text]}", "Results",
       kOperator, "group.create"},
      {"GET", "groups/{group}", GetGroup, "One group, and why it lags", "", "Group"},
      {"PATCH", "groups/{group}", PatchGroup, "Change a group", "{...GroupSettings, brokers?: [text]}", "Results",
       kOperator, "group.change"},
      {"DELETE", "groups/{group}", DeleteGroup, "Delete a group", "", "Results", kAdmin, "group.delete"},
      {"GET", "groups/{group}/members/{clientId}", GetMember, "What a member tells of itself", "{stack?: bool}",
       "Member", kCluster},
      {"GET", "groups/{group}/allocation", GetAllocation, "Owners of queues, now and by a strategy",
       "{topic?: text, strategy?: 'averagely' | 'circle' | 'hash', members?: int}", "Allocation"},
      {"GET", "groups/{group}/retries", GetRetryPolicy, "Its retry policy", "", "RetryPolicy", kCluster},
      {"PUT", "groups/{group}/retries", PutRetryPolicy, "Set its retry policy", "RetryPolicy", "Results", kOperator,
       "group.retries"},
      {"POST", "groups/{group}/reset", PostResetPreview, "Preview a reset; changes nothing",
       "{topic?: text, to: any}", "{...Partial, lagBefore: int, lagAfter: int, queues: [Move]}", kCluster},
      {"PUT", "groups/{group}/offsets", PutOffsets, "Set offsets", "{queues: [Move], strict?: bool}", "Results",
       kOperator, "group.reset"},
      {"POST", "groups/{group}/resend", PostResend, "Resend open dead letters", "{places: [text]}", "MarkResults",
       kOperator, "group.resend"},
      {"PUT", "groups/{group}/marks", PutMarks, "Mark dead letters", "{places: [text], mark: Mark}", "MarkResults",
       kOperator, "group.mark"},
  };
  // clang-format on
  return routes;
}

Checked<const Route*> FindRoute(std::string_view method, std::string_view path,
                                std::vector<std::string>& names) {
  for (const Route& route : Routes()) {
    if (route.method == method && PathFits(route.path, path, names)) return &route;
  }
  return Refuse(404, fmt::format("the API has no {} {}", method, path), "See api/v1/openapi.json.");
}

}  // namespace rmq::console
