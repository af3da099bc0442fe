// What each request needs of its user (ACCESS-6). Pure.
#pragma once

#include <algorithm>
#include <array>
#include <string_view>

#include "access/policy.h"
#include "wire/request_code.h"

namespace rmq::broker {

enum class Scope : uint8_t {
  kFields,  // the topic and the group that header fields name
  kBody,    // those that the body names
  kReply,   // as kFields, but each user has a default right on the reply topic
  kLease,   // as kFields, but it changes only a lease of its group, and reads no message
  kCluster,
  kAllTopics,
  kAllGroups,
  kSuperUser,
};

struct RequestRule {
  wire::RequestCode code;
  Scope scope;
  access::Actions actions = 0;
  std::string_view topic_field = {};
  std::string_view group_field = {};
  // ACCESS-7: this field has the offset of a message, on whose topic `actions` are needed.
  std::string_view offset_field = {};
  // The same for a field with an offset message id.
  std::string_view id_field = {};
  // Further topics on which `actions` are needed, separated by semicolons.
  std::string_view topic_list_field = {};
  // A second group, which is only read: it needs Get.
  std::string_view source_group_field = {};
  // LITE-11: unless it names a topic, it shows or changes the lite topics of its group, or of its
  // source group. It then needs `actions` on their parent.
  bool reaches_lite_topics = false;
};

consteval auto MakeRequestRules() {
  using namespace access;
  using enum Scope;
  using Code = wire::RequestCode;
  constexpr Actions kRead = kSub | kGet;
  const auto with_lite_topics = [](RequestRule rule) {
    rule.reaches_lite_topics = true;
    return rule;
  };
  auto rules = std::to_array<RequestRule>({
      // Messages
      {Code::kSendMessage, kFields, kPub, "topic"},
      {Code::kSendMessageV2, kFields, kPub, "b"},
      {Code::kSendBatchMessage, kFields, kPub, "b"},
      {Code::kSendReplyMessage, kReply, kPub, "topic"},
      {Code::kSendReplyMessageV2, kReply, kPub, "b"},
      {Code::kRecallMessage, kFields, kPub, "topic"},
      {Code::kEndTransaction, kFields, kPub, {}, {}},  // Its handler calls Guard::CheckTopic.
      {Code::kConsumerSendMsgBack, kFields, kSub, {}, "group", "offset"},
      {Code::kViewMessageById, kFields, kRead, {}, {}, "offset"},
      {Code::kPullMessage, kFields, kSub, "topic", "consumerGroup"},
      {Code::kLitePullMessage, kFields, kSub, "topic", "consumerGroup"},
      {Code::kQueryMessage, kFields, kRead, "topic"},  // Its handler calls Guard::KeepReadable.
      {Code::kResumeCheckHalfMessage, kAllTopics, kUpdate, {}, {}, {}, "msgId"},
      {Code::kConsumeMessageDirectly, kFields, kSub, {}, "consumerGroup", {}, "msgId"},

      // POP
      {Code::kPopMessage, kFields, kSub, "topic", "consumerGroup"},
      {Code::kNotification, kFields, kSub, "topic", "consumerGroup"},
      {Code::kPeekMessage, kFields, kSub, "topic", "consumerGroup"},
      {Code::kPollingInfo, kFields, kRead, "topic", "consumerGroup"},
      {Code::kAckMessage, kLease, kSub, "topic", "consumerGroup"},
      {Code::kBatchAckMessage, kBody, kSub},
      {Code::kChangeMessageInvisibleTime, kLease, kSub, "topic", "consumerGroup"},

      // Lite topics
      {Code::kPopLiteMessage, kFields, kSub, "topic", "consumerGroup"},
      {Code::kLiteSubscriptionCtl, kBody, kSub},
      {Code::kGetBrokerLiteInfo, kCluster, kGet},
      {Code::kGetParentTopicInfo, kFields, kGet, "topic"},
      {Code::kGetLiteTopicInfo, kFields, kGet, "parentTopic"},
      {Code::kGetLiteClientInfo, kFields, kGet, "parentTopic", "group"},
      with_lite_topics({Code::kGetLiteGroupInfo, kFields, kGet, {}, "group"}),
      with_lite_topics({Code::kTriggerLiteDispatch, kFields, kUpdate, {}, "group"}),

      // Offsets
      {Code::kQueryConsumerOffset, kFields, kRead, "topic", "consumerGroup"},
      {Code::kUpdateConsumerOffset, kFields, kSub | kUpdate, "topic", "consumerGroup"},
      {Code::kGetMaxOffset, kFields, kRead, "topic"},
      {Code::kGetMinOffset, kFields, kRead, "topic"},
      {Code::kSearchOffsetByTimestamp, kFields, kRead, "topic"},
      {Code::kGetEarliestMsgStoreTime, kFields, kRead, "topic"},

      // Clients
      {Code::kHeartBeat, kBody, kSub},
      {Code::kUnregisterClient, kBody, kSub},
      {Code::kGetConsumerListByGroup, kFields, kRead, {}, "consumerGroup"},
      {Code::kCheckClientConfig, kBody},
      {Code::kLockBatchMq, kBody, kSub},
      {Code::kUnlockBatchMq, kBody, kSub},
      {Code::kQueryAssignment, kBody, kSub},
      {Code::kSetMessageRequestMode, kBody, kUpdate},
      {Code::kGetAllMessageRequestMode, kCluster, kGet},
      {Code::kRegisterFilterServer, kSuperUser},
      {Code::kRegisterMessageFilterClass, kFields, kSub, "topic", "consumerGroup"},

      // Topics
      {Code::kUpdateAndCreateTopic, kFields, kCreate, "topic"},
      {Code::kUpdateAndCreateTopicList, kBody, kCreate},
      {Code::kCheckTopicList, kBody, kCreate},
      {Code::kDeleteTopicInBroker, kFields, kDelete, "topic"},
      {Code::kDeleteTopicInBrokerList, kBody, kDelete},
      {Code::kPurgeTopic, kFields, kDelete, "topic"},
      {Code::kGetAllTopicConfig, kAllTopics, kGet | kList},
      {Code::kGetTopicConfig, kFields, kRead | kPub, "topic"},
      {Code::kGetTopicStatsInfo, kFields, kGet, "topic"},
      {Code::kGetSystemTopicListFromBroker, kAllTopics, kGet | kList},

      // Groups
      {Code::kUpdateAndCreateSubscriptionGroup, kBody, kCreate},
      {Code::kUpdateAndCreateSubscriptionGroupList, kBody, kCreate},
      {Code::kDeleteSubscriptionGroup, kFields, kDelete, {}, "groupName"},
      {Code::kDeleteSubscriptionGroupList, kBody, kDelete},
      {Code::kUpdateAndGetGroupForbidden, kFields, kUpdate, "topic", "group"},
      {Code::kInvokeBrokerToGetConsumerStatus, kFields, kGet, "topic", "group"},
      {Code::kQueryCorrectionOffset, kFields, kGet, "topic"},
      {Code::kGetAllSubscriptionGroupConfig, kAllGroups, kGet | kList},
      {Code::kGetSubscriptionGroupConfig, kFields, kRead, {}, "group"},
      {Code::kGetConsumerConnectionList, kFields, kGet, {}, "consumerGroup"},
      {Code::kGetProducerConnectionList, kCluster, kGet},
      {Code::kGetAllProducerInfo, kCluster, kGet},
      {.code = Code::kGetConsumeStats,
       .scope = kFields,
       .actions = kGet,
       .topic_field = "topic",
       .group_field = "consumerGroup",
       .topic_list_field = "topicList",
       .reaches_lite_topics = true},
      {Code::kGetBrokerConsumeStats, kCluster, kGet},
      {Code::kQueryConsumeTimeSpan, kFields, kGet, "topic", "group"},
      {Code::kQueryTopicConsumeByWho, kFields, kGet, "topic"},
      with_lite_topics({Code::kQueryTopicsByConsumer, kFields, kGet, {}, "group"}),
      {Code::kQuerySubscriptionByConsumer, kFields, kGet, "topic", "group"},
      {Code::kGetAllConsumerOffset, kCluster, kGet},
      {Code::kGetAllDelayOffset, kCluster, kGet},
      {Code::kGetTimerCheckPoint, kCluster, kGet},
      {Code::kGetTimerMetrics, kCluster, kGet},
      {.code = Code::kCloneGroupOffset,
       .scope = kFields,
       .actions = kUpdate,
       .topic_field = "topic",
       .group_field = "destGroup",
       .source_group_field = "srcGroup",
       .reaches_lite_topics = true},
      {Code::kInvokeBrokerToResetOffset, kFields, kUpdate, "topic", "group"},
      {Code::kGetConsumerRunningInfo, kFields, kGet, {}, "consumerGroup"},

      // Growing and shrinking
      {Code::kSeedConsumerOffsets, kAllGroups, kUpdate},
      {Code::kUpdateDrain, kCluster, kUpdate},
      {Code::kListMovableMessages, kSuperUser},
      {Code::kAdoptMessages, kSuperUser},
      {Code::kDropMovedMessages, kSuperUser},

      // Recovery
      {Code::kListRecoverable, kCluster, kGet},
      {Code::kRecover, kCluster, kUpdate},
      {Code::kDiscardRecoverable, kCluster, kUpdate},

      // Sites
      {Code::kGetSiteStatus, kCluster, kGet},
      {Code::kSwitchSite, kCluster, kUpdate},
      {Code::kTakeOverSite, kCluster, kUpdate},

      // The broker itself
      {Code::kCleanExpiredConsumeQueue, kCluster, kUpdate | kDelete},
      {Code::kCleanUnusedTopic, kCluster, kUpdate | kDelete},
      {Code::kDeleteExpiredCommitLog, kCluster, kUpdate | kDelete},
      {Code::kQueryConsumeQueue, kFields, kGet, "topic"},
      {Code::kGetBrokerHaStatus, kCluster, kGet},
      {Code::kGetBrokerEpochCache, kCluster, kGet},
      {Code::kExchangeBrokerHaInfo, kSuperUser},
      {Code::kGetColdDataFlowCtrInfo, kCluster, kGet},
      {Code::kGetBrokerConfig, kCluster, kGet},
      {Code::kUpdateBrokerConfig, kCluster, kUpdate},
      {Code::kGetBrokerRuntimeInfo, kCluster, kGet},
      {Code::kListChanges, kCluster, kGet},
      {Code::kViewBrokerStatsData, kCluster, kGet},

      // Users and policies
      {Code::kAuthCreateUser, kSuperUser},
      {Code::kAuthUpdateUser, kSuperUser},
      {Code::kAuthDeleteUser, kSuperUser},
      {Code::kAuthGetUser, kCluster, kGet},
      {Code::kAuthListUser, kCluster, kGet},
      {Code::kAuthCreateAcl, kSuperUser},
      {Code::kAuthUpdateAcl, kSuperUser},
      {Code::kAuthDeleteAcl, kSuperUser},
      {Code::kAuthGetAcl, kCluster, kGet},
      {Code::kAuthListAcl, kCluster, kGet},

      // The catalog
      {Code::kExchangeCatalog, kSuperUser},
      {Code::kProposeToCatalog, kSuperUser},
      {Code::kManageCatalog, kSuperUser},
      {Code::kGetCatalogStatus, kCluster, kGet},
  });
  std::ranges::sort(rules, {}, &RequestRule::code);
  return rules;
}

inline constexpr auto kRequestRules = MakeRequestRules();

// Null: the broker does not serve it.
constexpr const RequestRule* FindRule(wire::RequestCode code) {
  const auto* found = std::ranges::lower_bound(kRequestRules, code, {}, &RequestRule::code);
  return found != kRequestRules.end() && found->code == code ? found : nullptr;
}

// A request code that does not compile unless it has a rule.
struct RuledCode {
  consteval RuledCode(wire::RequestCode code)  // NOLINT: converts
      : rule(*std::ranges::find(kRequestRules, code, &RequestRule::code)) {}
  RequestRule rule;
};

}  // namespace rmq::broker
