#include "harness/workloads/request_scripts.h"

#include <array>

namespace rmq::simtest {

std::span<const RequestScript> RequestScripts() {
  static constexpr auto kScripts = std::to_array<RequestScript>({
      {"sends (BROKER-2 to BROKER-7, BROKER-62, BROKER-95)", R"(
topic
send topic=x*128 -> INVALID_PARAMETER
send topic=x*127 -> TOPIC_NOT_EXIST
send topic=SCHEDULE_TOPIC_XXXX -> NO_PERMISSION
send topic=$U defaultTopic=$T -> TOPIC_NOT_EXIST
send topic=$U defaultTopic=TBW102 defaultTopicQueueNums=0 -> TOPIC_NOT_EXIST
send queueId=2 -> INVALID_PARAMETER
send flag=none -> SYSTEM_ERROR
send sysFlag=128 -> MESSAGE_ILLEGAL
send P=x*40000 -> MESSAGE_ILLEGAL
send P=x*32670 -> MESSAGE_ILLEGAL
send __LITE_TOPIC=x -> MESSAGE_ILLEGAL
send batch=true -> MESSAGE_ILLEGAL
send records=0 -> MESSAGE_ILLEGAL
send records=1 DELAY=1 -> MESSAGE_ILLEGAL
send records=1 TIMER_DELAY_MS=1 -> MESSAGE_ILLEGAL
send records=1 sysFlag=4 -> MESSAGE_ILLEGAL
send records=1 topic=%RETRY%$G -> MESSAGE_ILLEGAL
send records=1 DELAY=0 -> SUCCESS queueOffset=0
send UNIQ_KEY= body=b -> SUCCESS queueOffset=1 transactionId=$key
pull -> SUCCESS got=ab UNIQ_KEY=$key
view offset=1 -> SYSTEM_ERROR
set maxMessageSize=2000
send body=x*2001 -> MESSAGE_ILLEGAL
send body=x*1000 records=2 -> MESSAGE_ILLEGAL
send body=x*2000 -> SUCCESS queueOffset=2
send topic=$U defaultTopic=TBW102 unitMode=true queueId=-1 -> SUCCESS queueId=0
config topic=$U within=1000 -> SUCCESS has="topicSysFlag":1
register bodyCrc32=1 body=a -> SYSTEM_ERROR
register body={"topicConfigSerializeWrapper":{"topicConfigTable":{"a":{"topicName":"a"}}}} -> SYSTEM_ERROR
)"},
      {"switches (BROKER-1, BROKER-10, BROKER-80, BROKER-94, BROKER-96, BROKER-99)", R"(
topic
topic topic=$U order=true
group
reply topic=$H -> TOPIC_NOT_EXIST
reply sysFlag=4 -> MESSAGE_ILLEGAL
reply queueId=2 -> INVALID_PARAMETER
reply queueId=1 -> SYSTEM_ERROR
set brokerPermission=4
send topic=$U -> NO_PERMISSION
reply topic=$U -> NO_PERMISSION
send
back
litepull -> SUCCESS got=a
set brokerPermission=2
send topic=$U
pull -> NO_PERMISSION
pop -> NO_PERMISSION
set brokerPermission=6
set litePullMessageEnable=false
litepull -> NO_PERMISSION
set enablePropertyFilter=false
pull expressionType=SQL92 subscription=a>1 -> SYSTEM_ERROR
set rejectTransactionMessage=true
send TRAN_MSG=true -> NO_PERMISSION
set autoCreateTopicEnable=false
send topic=$H defaultTopic=TBW102 -> TOPIC_NOT_EXIST
set autoCreateSubscriptionGroup=false
pull consumerGroup=$H -> SUBSCRIPTION_GROUP_NOT_EXIST
send topic=%RETRY%$H -> SUBSCRIPTION_GROUP_NOT_EXIST
back group=$H -> SUBSCRIPTION_GROUP_NOT_EXIST
beat consumerGroup=$H
members consumerGroup=$H -> SYSTEM_ERROR
set rejectPullConsumerEnable=true
beat type=ACTIVELY
pull -> SUBSCRIPTION_NOT_EXIST
beat
pull -> SUCCESS got=a
set startAcceptSendRequestTimeStamp=9000000000000
send -> SYSTEM_ERROR
reply -> SYSTEM_ERROR
)"},
      {"pulls (BROKER-10 to BROKER-12, BROKER-16, BROKER-21, BROKER-32 to BROKER-36)", R"(
topic
group with="consumeBroadcastEnable":false
send TAGS=A
send TAGS=B body=b
pull topic=$U -> TOPIC_NOT_EXIST
pull queueId=2 -> INVALID_PARAMETER
pull queueId=-1 -> INVALID_PARAMETER
pull maxMsgNums=1 -> SUCCESS got=a nextBeginOffset=1 maxOffset=2
pull queueOffset=3 -> PULL_OFFSET_MOVED
pull expressionType=SQL92 subscription=a> -> SUBSCRIPTION_PARSE_FAILED
check sql=a> -> SUBSCRIPTION_PARSE_FAILED
check sql=a>1
pull sysFlag=0 -> SUBSCRIPTION_NOT_EXIST
offset -> QUERY_NOT_FOUND
beat body=none -> SYSTEM_ERROR
beat tags=A -> SUCCESS IS_SUB_CHANGE=true
beat tags=A short=true -> SUCCESS IS_SUB_CHANGE=false
pull sysFlag=0 subVersion=5 -> SUCCESS got=a nextBeginOffset=2
pull sysFlag=0 subVersion=6 -> SUBSCRIPTION_NOT_LATEST
beat tags=B version=4 -> SUCCESS IS_SUB_CHANGE=true
pull sysFlag=1 subVersion=4 commitOffset=1 -> SUCCESS got=b
pull sysFlag=5 commitOffset=3 -> SUCCESS got=ab
commit commitOffset=3 -> SYSTEM_ERROR
commit commitOffset=-1 -> SYSTEM_ERROR
commit queueId=2 -> SYSTEM_ERROR
commit topic=$U -> TOPIC_NOT_EXIST
commit consumerGroup=$H -> SUBSCRIPTION_GROUP_NOT_EXIST
offset -> SUCCESS offset=1
beat topic=$U
pull sysFlag=0 -> SUBSCRIPTION_NOT_EXIST
beat model=BROADCASTING
pull sysFlag=0 -> NO_PERMISSION
beat
forbid
pull sysFlag=0 -> NO_PERMISSION
pop -> NO_PERMISSION
)"},
      {"assignments (BROKER-98, POP-16)", R"(
topic queues=4
group
assign -> SUCCESS got=
beat
beat clientId=d
beat clientId=e
assign within=1000 -> SUCCESS got=PULL0PULL1
assign clientId=e -> SUCCESS got=PULL3
assign by=AVG_BY_CIRCLE -> SUCCESS got=PULL0PULL3
assign by=MACHINE_ROOM -> SYSTEM_ERROR
assign clientId=f -> SUCCESS got=
assign topic=$U -> SUCCESS got=
mode mode=PUSH -> SYSTEM_ERROR
mode consumerGroup=a/b -> SUBSCRIPTION_GROUP_NOT_EXIST
mode
assign -> SUCCESS got=POP-1
assign model=BROADCASTING by=ANY -> SUCCESS got=PULL0PULL1PULL2PULL3
mode share=2
assign -> SUCCESS got=POP-1
mode share=1
assign clientId=e -> SUCCESS got=POP0POP1POP3
topic queues=2
assign clientId=e within=1000 -> SUCCESS got=POP0
set defaultMessageRequestMode=POP
assign topic=%RETRY%$G -> SUCCESS got=PULL0
leave clientId=d
members -> SUCCESS has=["c","e"]
)"},
      {"pops (POP-4, POP-10, POP-11, POP-23)", R"(
topic
group
send
pop maxMsgNums=0 -> INVALID_PARAMETER
pop maxMsgNums=33 -> INVALID_PARAMETER
pop invisibleTime=0 -> INVALID_PARAMETER
pop invisibleTime=43200001 -> INVALID_PARAMETER
pop queueId=2 -> INVALID_PARAMETER
pop topic=$U -> TOPIC_NOT_EXIST
pop consumerGroup=a/b -> SUBSCRIPTION_GROUP_NOT_EXIST
pop expType=SQL92 exp=a> -> SUBSCRIPTION_PARSE_FAILED
pop invisibleTime=43200000 -> SUCCESS got=a handle=$first
ack extraInfo=none -> NO_MESSAGE
ack offset=1 -> NO_MESSAGE
ack consumerGroup=$H -> NO_MESSAGE
acks bits=! -> NO_MESSAGE
acks bits=AQ== source=9 -> NO_MESSAGE
change invisibleTime=-1 -> SYSTEM_ERROR
change invisibleTime=43200001 -> SYSTEM_ERROR
change invisibleTime=43200000
set popMaxPendingPerGroup=1
send body=b
pop -> POLLING_TIMEOUT
change
pop -> SUCCESS got=a times=1
change extraInfo=$first -> NO_MESSAGE
ack extraInfo=$first
change -> SUCCESS acknowledged=true
ack
change -> NO_MESSAGE
pop -> SUCCESS got=b
acks bits=Bg== -> NO_MESSAGE
offset -> SUCCESS offset=2
)"},
      {"requests that wait (BROKER-10, BROKER-15, POP-5, POP-9, CURSOR-1, POP-28)", R"(
topic
group
pull sysFlag=6 suspendTimeoutMillis=9000 held=1 -> SUCCESS got=a
send __SHARDINGKEY=k
send __SHARDINGKEY=l body=b
pop order=true maxMsgNums=1 invisibleTime=500 -> SUCCESS got=a
pop order=true -> SUCCESS got=b
pop order=true pollTime=9000 -> SUCCESS got=a times=1
send __SHARDINGKEY=k body=c
pop order=true pollTime=9000 held=1 -> SUCCESS got=c
ack
pop order=true pollTime=9000 maxMsgNums=1 held=1 -> SUCCESS got=a times=0
reset
purge
send __SHARDINGKEY=k body=d
pop order=true -> SUCCESS got=d
pop pollTime=9000 held=1 -> SUCCESS got=e
send topic=%RETRY%$G RETRY_TOPIC=$T body=e
pop pollTime=9000 held=1 -> SUCCESS got=e times=1
change queueId=1000000
pull queueId=1 sysFlag=6 suspendTimeoutMillis=9000 held=2 -> SUBSCRIPTION_GROUP_NOT_EXIST
ungroup
send queueId=1
)"},
      {"repeated sends (DEDUP-1, DEDUP-3, DEDUP-7, DEDUP-8)", R"(
topic attributes=+dedup.window=60s
send KEYS=$T P=1 -> SUCCESS transactionId=$key msgId=$first
send KEYS=$T P=1 UNIQ_KEY=$key queueId=1 -> SUCCESS queueId=0 msgId=$first
send KEYS=$T P=2 UNIQ_KEY=$key -> SUCCESS queueOffset=1
send KEYS=$T P=1 UNIQ_KEY=$key flag=1 -> SUCCESS queueOffset=2
send KEYS=$T P=1 UNIQ_KEY=$key body=b -> SUCCESS queueOffset=3
send KEYS=$T P=1 UNIQ_KEY=$key CLUSTER=sim -> SUCCESS queueOffset=4
send KEYS=$T P=2 UNIQ_KEY=$key -> SUCCESS queueOffset=1
send KEYS=$T UNIQ_KEY= records=1 -> SUCCESS queueOffset=5
send KEYS=$T UNIQ_KEY= records=1 -> SUCCESS queueOffset=6
purge
send KEYS=$T P=1 UNIQ_KEY=$key -> SUCCESS queueOffset=7
)"},
      {"priorities and starts (BROKER-20, BROKER-93, POP-4, POP-6, CURSOR-6)", R"(
topic attributes=+message.type=PRIORITY queues=3
topic topic=$U
topic topic=$U at=other
group
group consumerGroup=$H
send _SYS_MSG_PRIORITY_=0 queueId=2 -> SUCCESS queueId=0
send _SYS_MSG_PRIORITY_=3 body=c -> SUCCESS queueId=2
send _SYS_MSG_PRIORITY_=1 body=b -> SUCCESS queueId=1
pop -> SUCCESS got=cba
set priorityOrderAsc=false
pop consumerGroup=$H -> SUCCESS got=abc
pop topic=$U at=other pollTime=300 -> POLLING_TIMEOUT
send topic=$U _SYS_MSG_PRIORITY_=1 __SHARDINGKEY=k -> SUCCESS queueId=0
send topic=$U _SYS_MSG_PRIORITY_=-1 body=b -> SUCCESS queueId=0
send topic=$U _SYS_MSG_PRIORITY_=1x body=c -> SUCCESS queueId=0
set accessMessageInMemoryMaxRatio=0
offset topic=$U consumerGroup=$H setZeroIfNotFound=true -> QUERY_NOT_FOUND
offset topic=$U setZeroIfNotFound=true -> SUCCESS offset=0
pop topic=$U initMode=1 maxMsgNums=1 -> SUCCESS got=a
pop topic=$U initMode=1 consumerGroup=$H queueId=-2 -> SUCCESS got=c
)",
       /*calls_other_broker=*/true},
      {"retries (BROKER-13, BROKER-14, POP-20)", R"(
topic
group with="retryMaxTimes":2
send topic=%RETRY%$G reconsumeTimes=2 RETRY_TOPIC=$T TIMER_DELAY_SEC=9 TRAN_MSG=true
send topic=%RETRY%$G reconsumeTimes=3 maxReconsumeTimes=3 RETRY_TOPIC=$U body=b
send topic=%RETRY%$G reconsumeTimes=3 DELAY=3 body=c
pull topic=%RETRY%$G within=1000 -> SUCCESS got=ab
pull topic=%DLQ%$G within=1000 -> SUCCESS got=c
pop -> SUCCESS got=a times=2
ack queueId=1000000
offset topic=%RETRY%$G -> SUCCESS offset=1
send body=d reconsumeTimes=2 -> SUCCESS msgId=$origin
back offset=1 -> SYSTEM_ERROR
back
send body=e
back delayLevel=-1
pull topic=%DLQ%$G queueOffset=1 maxMsgNums=1 -> SUCCESS got=d times=3 ORIGIN_MESSAGE_ID=$origin
pull topic=%DLQ%$G queueOffset=2 -> SUCCESS got=e RETRY_TOPIC=$T
topic topic=%RETRY%$G queues=1 perm=4
back -> NO_PERMISSION
group with="retryQueueNums":0
back delayLevel=-1
pull topic=%DLQ%$G queueOffset=3 -> PULL_NOT_FOUND
)"},
      {"retry policies (BROKER-18)", R"(
topic
group with="groupRetryPolicy":{"customizedRetryPolicy":{"next":[9000,9000,0,2000]}}
send
back
pull topic=%RETRY%$G within=1000 -> SUCCESS got=a times=1
back
pull topic=%RETRY%$G queueOffset=1 after=1900 -> SUCCESS times=2 RETRY_TOPIC=$T
group with="groupRetryPolicy":{"type":"EXPONENTIAL","exponentialRetryPolicy":{"initial":10,"multiplier":30,"max":2000}}
back
pull topic=%RETRY%$G queueOffset=2 after=1900 -> SUCCESS times=3
)"},
      {"the retry topics of Apache's POP (POP-17, POP-21)", R"(
topic
group
topic topic=%RETRY%$G_$T queues=1
commit topic=%RETRY%$G_$T
send topic=%RETRY%$G_$T
send topic=%RETRY%$G_$T body=b
pop -> SUCCESS got=ab
ack topic=%RETRY%$G_$T
send topic=%RETRY%$G_$T body=c
beat
pull sysFlag=0 -> PULL_NOT_FOUND
offset topic=%RETRY%$G_$T within=21000 -> SUCCESS offset=3
pull topic=%RETRY%$G -> SUCCESS got=ac RETRY_TOPIC=$T
)"},
      {"timers (BROKER-5, BROKER-75, BROKER-77)", R"(
topic
topic topic=$U
topic at=other
set timerMaxDelaySec=3
send TIMER_DELAY_MS=3001 -> MESSAGE_ILLEGAL
send TIMER_DELAY_SEC=1s -> MESSAGE_ILLEGAL
send TIMER_DELIVER_MS=1 -> SUCCESS recallHandle=
send TIMER_DELAY_SEC=3 TIMER_DELAY_MS=1 DELAY=0 body=b -> SUCCESS recallHandle=$kept
send TIMER_DELAY_MS=2500 body=c -> SUCCESS recallHandle=$timer
timers
recall topic=$H -> TOPIC_NOT_EXIST
recall topic=$U recallHandle=$kept -> ILLEGAL_OPERATION
recall at=other recallHandle=$kept -> ILLEGAL_OPERATION
recall producerGroup=$separator recallHandle=$kept -> ILLEGAL_OPERATION
recall recallHandle=none -> ILLEGAL_OPERATION
recall
set recallMessageEnable=false
recall recallHandle=$kept -> NO_PERMISSION
set recallMessageEnable=true
pull after=2000 within=2700 -> SUCCESS got=ab
recall recallHandle=$kept -> ILLEGAL_OPERATION
)"},
      {"transactions (BROKER-80 to BROKER-82, BROKER-108)", R"(
topic
send TRAN_MSG=true producerGroup=$separator -> MESSAGE_ILLEGAL
send -> SUCCESS place=$plain
send sysFlag=4 body=b -> SUCCESS queueOffset=$half transactionId=$key place=$record
end commitOrRollback=0
end producerGroup=$H -> SYSTEM_ERROR
end tranStateTableOffset=-1 -> SYSTEM_ERROR
end msgId=$id -> SYSTEM_ERROR
end commitLogOffset=$plain -> SYSTEM_ERROR
end commitLogOffset=9000000000000 -> SYSTEM_ERROR
pull -> SUCCESS got=a
end commitOrRollback=8 commitLogOffset=$record
end commitOrRollback=8 commitLogOffset=$record
end commitLogOffset=$record
send TRAN_MSG=true body=c
end tranStateTableOffset=$queueOffset msgId=$transactionId
end tranStateTableOffset=$queueOffset msgId=$transactionId commitOrRollback=8
pull -> SUCCESS got=ab maxOffset=2 PGROUP=
send TRAN_MSG=true sysFlag=8 MIN_OFFSET=0 body=d -> SUCCESS queueOffset=2
)"},
      {"lite subscriptions (LITE-2 to LITE-7)", R"(
topic attributes=+message.type=LITE
group with="attributes":{"+lite.bind.topic":"$T","+lite.sub.client.quota":"2","+lite.sub.reset.offset.unsubscribe":"true"}
send __LITE_TOPIC=a/b -> MESSAGE_ILLEGAL
send __LITE_TOPIC=x TIMER_DELAY_SEC=1s -> MESSAGE_ILLEGAL
send __LITE_TOPIC=x
send __LITE_TOPIC=x body=b queueId=1
send __LITE_TOPIC=x body=c
pull liteTopic=x queueId=1 maxMsgNums=2 -> SUCCESS got=ab
lite clientId= -> INVALID_PARAMETER
lite consumerGroup=$H -> SUBSCRIPTION_GROUP_NOT_EXIST
lite topic=$U -> INVALID_PARAMETER
lite names="a/b" -> INVALID_PARAMETER
lite names="x","y","z" -> LITE_SUBSCRIPTION_QUOTA_EXCEEDED
lite names="x","y" value=2
litepop -> POLLING_TIMEOUT
lite option=TAIL_N value=2
litepop -> SUCCESS got=b
lite
litepop -> POLLING_TIMEOUT
lite option=OFFSET value=2
litepop -> SUCCESS got=c
lite value=1
litepop -> SUCCESS got=a
lite option=TIMESTAMP value=1
litepop -> SUCCESS got=a
ack liteTopic=x
lite do=PARTIAL_REMOVE
litepop -> POLLING_TIMEOUT
lite with=
litepop -> SUCCESS got=a
group with="consumeEnable":false
lite -> ILLEGAL_OPERATION
lite do=COMPLETE_REMOVE
)"},
      {"exclusive lite topics (LITE-3, LITE-5, LITE-7, LITE-20)", R"(
topic attributes=+message.type=LITE
group with="attributes":{"+lite.bind.topic":"$T","+lite.sub.model":"Exclusive","+lite.sub.reset.offset.exclusive":"true"}
group consumerGroup=$H with="attributes":{"+lite.bind.topic":"$T","+lite.sub.wildcard":"true"}
lite consumerGroup=$H -> ILLEGAL_OPERATION
send __LITE_TOPIC=x
beat
lite with= -> SUCCESS displaced=
litepop -> SUCCESS got=a
lite with= clientId=d -> SUCCESS displaced=c
lite do=COMPLETE_ADD -> SUCCESS displaced=c
litepop -> POLLING_TIMEOUT
lite do=COMPLETE_ADD clientId=e -> SUCCESS displaced=
lite do=COMPLETE_ADD clientId=e -> SUCCESS displaced=
lite do=COMPLETE_ADD clientId=d -> SUCCESS displaced=
lite do=COMPLETE_ADD clientId=e -> SUCCESS displaced=e
litepop clientId=d -> SUCCESS got=a times=0
lite do=COMPLETE_ADD clientId=d names=
change liteTopic=x
lite do=COMPLETE_ADD clientId=e -> SUCCESS displaced=
litepop clientId=e -> SUCCESS got=a times=1
set maxLiteSubscriptionCount=1
lite names="y" -> LITE_SUBSCRIPTION_QUOTA_EXCEEDED
set enableLmqQuota=true
set maxLmqConsumeQueueNum=1
send __LITE_TOPIC=y -> LMQ_QUOTA_EXCEEDED
send __LITE_TOPIC=x
lite do=COMPLETE_REMOVE clientId=e
)"},
  });
  return kScripts;
}

}  // namespace rmq::simtest
