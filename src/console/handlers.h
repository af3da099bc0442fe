// The handlers of the API, by the file that has them. routes.cc gives each its path;
// spec/console/api.md says what each takes and answers.
#pragma once

#include "console/call.h"

namespace rmq::console {

// api_cluster.cc
Reply GetOverview(Call& call);
Reply GetHistory(Call& call);
Reply GetNames(Call& call);
Reply GetStream(Call& call);

// openapi.cc
Reply GetOpenApi(Call& call);

// recordings.cc
Reply GetRecording(Call& call);
Reply GetTimeline(Call& call);
Reply GetScript(Call& call);
Reply PostFork(Call& call);

// api_brokers.cc
Listing BrokerListing(const State& state);
Reply GetBrokers(Call& call);
Reply GetBroker(Call& call);
Reply GetProducers(Call& call);
Reply GetWaiting(Call& call);
Reply PutWritable(Call& call);
Reply DeleteBroker(Call& call);

// api_recovery.cc
Reply GetRecoverable(Call& call);
Reply GetUndoPreview(Call& call);
Reply PostRecoverable(Call& call);
Reply DeleteRecoverable(Call& call);

// api_scaling.cc
Reply GetSpread(Call& call);
Reply PostSpread(Call& call);
Reply GetDrain(Call& call);
Reply PutDrain(Call& call);
Reply DeleteDrain(Call& call);

// api_sites.cc
Reply GetSites(Call& call);
Reply GetSitePlan(Call& call);
Reply PostSiteSwitch(Call& call);
Reply PostSiteTakeover(Call& call);

// api_proxies.cc
Listing ProxyListing(const State& state);
Reply GetProxies(Call& call);
Reply GetProxy(Call& call);

// api_config.cc
Reply GetConfig(Call& call);
Reply PostConfigPreview(Call& call);
Reply PatchConfig(Call& call);

// api_topics.cc
Listing TopicListing(const Call& call, std::optional<TopicKind> kind);
Reply GetTopics(Call& call);
Reply GetTopic(Call& call);
Reply PostTopic(Call& call);
Reply PatchTopic(Call& call);
Reply DeleteTopic(Call& call);
Reply DeleteMessages(Call& call);
// On the brokers that have it, then its route.
std::vector<Outcome> DeleteEverywhere(Call& call, const TopicState& topic);

// api_groups.cc
Listing GroupListing(const State& state, std::optional<bool> system);
Reply GetGroups(Call& call);
Reply GetGroup(Call& call);
Reply GetMember(Call& call);
Reply PostGroup(Call& call);
Reply PatchGroup(Call& call);
Reply DeleteGroup(Call& call);
std::vector<const BrokerState*> BrokersWith(const GroupState& group);
// One that the member is connected to; an empty `client_id` becomes that of any member.
Checked<const BrokerState*> BrokerOfMember(const GroupState& group, std::string& client_id);

// api_allocation.cc
Reply GetAllocation(Call& call);

// api_retry_policy.cc
Reply GetRetryPolicy(Call& call);
Reply PutRetryPolicy(Call& call);

// api_store.cc
Reply GetStore(Call& call);
Reply GetDiskUsage(Call& call);
Reply GetUnits(Call& call);
Reply GetRecord(Call& call);

// api_kv.cc
Reply GetKeyValues(Call& call);
Reply PutKeyValue(Call& call);
Reply DeleteKeyValue(Call& call);

// api_acl.cc
Reply GetAcl(Call& call);
Reply GetAclUsers(Call& call);
Reply GetAclUser(Call& call);
Reply PostAclUser(Call& call);
Reply PatchAclUser(Call& call);
Reply DeleteAclUser(Call& call);
Reply PostAclUserCopy(Call& call);
Reply PutAclEntry(Call& call);
Reply DeleteAclEntry(Call& call);
Reply GetAclCheck(Call& call);

// api_held.cc
Reply GetTransactions(Call& call);
Reply PostCheck(Call& call);
Reply PostRecall(Call& call);

// api_filter_steps.cc
Reply GetFilterSteps(Call& call);

// api_offsets.cc
Reply PostResetPreview(Call& call);
Reply PutOffsets(Call& call);

// api_browse.cc
Reply GetMessages(Call& call);
Reply GetTail(Call& call);
Reply GetMessage(Call& call);
Reply GetBody(Call& call);
Reply GetSearch(Call& call);

// api_life.cc
Reply GetLife(Call& call);
Reply GetExplanation(Call& call);

// api_send.cc
Reply PostMessage(Call& call);
Reply PostCopy(Call& call);
Reply PostConsume(Call& call);
Reply PostResend(Call& call);
Reply PutMarks(Call& call);

}  // namespace rmq::console
