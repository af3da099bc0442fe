// What operators ask about lite topics. Rule: LITE-12.
#pragma once

#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/pop/lite_readers.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"
#include "wire/lite_headers.h"

namespace rmq::broker {

class LiteAdmin {
 public:
  // All outlive it.
  LiteAdmin(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
            LiteReaders& readers)
      : self_(self), store_(store), metadata_(metadata), readers_(readers) {}

  Answer DescribeBroker(Request& request);                   // 200074, getBrokerLiteInfo
  Answer DescribeParent(Context& ctx, Request& request);     // 200075, getParentTopicInfo
  Answer DescribeLiteTopic(Context& ctx, Request& request);  // 200076, getLiteTopicInfo
  Answer DescribeClient(Request& request);                   // 200077, getLiteClientInfo
  Answer DescribeGroup(Context& ctx, Request& request);      // 200078, getLiteGroupInfo
  Answer TriggerDispatch(Request& request);                  // 200079, triggerLiteDispatch

 private:
  [[nodiscard]] std::optional<wire::RemotingCommand> RefusalOfParent(
      const Request& request, const std::string& parent) const;
  [[nodiscard]] std::optional<wire::RemotingCommand> RefusalOfGroup(const Request& request,
                                                                    const std::string& group) const;

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  LiteReaders& readers_;
};

}  // namespace rmq::broker
