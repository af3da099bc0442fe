#include "wire/send_headers.h"

namespace rmq::wire {
namespace {

using SendFieldNames = decltype(kLongSendFields);
constexpr SendFieldNames kShortSendFields = {"a", "b", "c", "d", "e", "f", "g",
                                             "h", "i", "j", "k", "l", "m", "n"};

template <typename V, typename Header>
void VisitFields(V& v, const SendFieldNames& names, Header& header) {
  const auto* name = names.begin();
  v.Optional(*name++, header.producer_group);
  v.Required(*name++, header.topic);
  v.Optional(*name++, header.default_topic);
  v.Optional(*name++, header.default_topic_queue_nums);
  v.Required(*name++, header.queue_id);
  v.Required(*name++, header.sys_flag);
  v.Required(*name++, header.born_timestamp);
  v.Required(*name++, header.flag);
  v.Optional(*name++, header.properties);
  v.Optional(*name++, header.reconsume_times);
  v.Optional(*name++, header.unit_mode);
  v.Optional(*name++, header.max_reconsume_times);
  v.Optional(*name++, header.batch);
  v.Optional(*name, header.broker_name);
}

template <typename Header>
Result<Header> DecodeSendHeader(const RemotingCommand& command) {
  const RequestCode code = command.request_code();
  const bool is_long = code == RequestCode::kSendMessage || code == RequestCode::kSendReplyMessage;
  Header header;
  HeaderReader reader(command.ext_fields);
  VisitFields(reader, is_long ? kLongSendFields : kShortSendFields, header);
  if (reader.ok()) return header;
  return Fail(
      reader.TakeError(is_long ? "SendMessageRequestHeader" : "SendMessageRequestHeaderV2"));
}

}  // namespace

Result<SendMessageRequestHeader> DecodeSendMessageHeader(const RemotingCommand& command) {
  return DecodeSendHeader<SendMessageRequestHeader>(command);
}

Result<SendHeaderView> ViewSendMessageHeader(const RemotingCommand& command) {
  return DecodeSendHeader<SendHeaderView>(command);
}

void EncodeSendMessageHeader(const SendMessageRequestHeader& header, ExtFields& out) {
  HeaderWriter writer(out);
  VisitFields(writer, kShortSendFields, header);
}

}  // namespace rmq::wire
