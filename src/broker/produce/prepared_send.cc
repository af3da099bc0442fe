#include "broker/produce/prepared_send.h"

#include <memory>
#include <span>

#include "base/text.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/name_rules.h"

namespace rmq::broker {

SentProperties::SentProperties(std::string_view properties) {
  for (const auto [name, value] : wire::PropertiesView(properties)) {
    if (name == wire::kPropertyUniqKey) {
      uniq_id = value;
    } else if (name == wire::kPropertyWaitStoreMsgOk) {
      waits_for_store = IsTrue(value);
    } else if (name == wire::kPropertyTransactionPrepared) {
      prepared = IsTrue(value);
    } else if (name == wire::kPropertyDelayTimeLevel || name.starts_with("TIMER_") ||
               name.starts_with('_')) {
      ordinary = false;
    }
  }
}

// WAIT=true is what an absent property means: dropping it saves 10 bytes in every message.
void AppendKeptProperties(std::string& text, std::string_view sent) {
  static constexpr std::string_view kWaitTrue = "WAIT\x01true\x02";
  const size_t begin = text.size();
  const size_t at = sent.find(kWaitTrue);
  const bool whole_pair = at != std::string_view::npos && (at == 0 || sent[at - 1] == '\x02');
  if (whole_pair) {
    text.append(sent.substr(0, at)).append(sent.substr(at + kWaitTrue.size()));
  } else {
    text.append(sent);
  }
  if (text.size() > begin && text.back() != wire::kPropertySeparator)
    text += wire::kPropertySeparator;
}

void AddBrokerFields(wire::ExtFields& fields, std::string_view region_id, bool trace_on) {
  fields.Set(wire::kPropertyMsgRegion, region_id);
  fields.Set(wire::kPropertyTraceSwitch, trace_on);
}

PreparedSend::PreparedSend(const wire::RemotingCommand& request)
    : header(wire::DecodeSendMessageHeader(request)), sent(std::string_view()) {
  // MessageIntake refuses such properties unread (BROKER-8).
  if (!header.has_value() || header->properties.size() > wire::kMaxPropertiesSize) return;
  sent = SentProperties(header->properties);
  batch = header->batch || request.request_code() == wire::RequestCode::kSendBatchMessage;
  const bool is_stored_as_sent =
      !batch && sent.ordinary && !sent.prepared && !sent.uniq_id.empty() &&
      wire::EntersConsumeQueue(header->sys_flag) && !wire::IsRetryTopic(header->topic) &&
      !wire::IsDlqTopic(header->topic);
  if (!is_stored_as_sent) return;
  digest = store::DigestOf(header->topic, header->properties, request.body.view());
  if (!digest.has_value()) return;
  kept_properties.reserve(header->properties.size() + kUsualBrokerPropertiesSize);
  AppendKeptProperties(kept_properties, header->properties);
}

// No batchUniqId: with it, clients take a batch for one message.
void PreparedSend::AddResponseFields(wire::ExtFields& fields) {
  wire::SendMessageResponseHeader answer{.queue_id = header->queue_id,
                                         .queue_offset = response.stored.queue_offset.value,
                                         .transaction_id = std::string(batch ? "" : sent.uniq_id),
                                         .recall_handle = std::move(response.recall_handle)};
  std::span<const CommitLogOffset> offsets = response.stored.batch_offsets;
  if (offsets.empty()) offsets = {&response.stored.offset, 1};
  for (const CommitLogOffset offset : offsets) {
    if (!answer.msg_id.empty()) answer.msg_id += ',';
    wire::OffsetMessageId{response.store_host, offset}.AppendTo(answer.msg_id);
  }
  AddBrokerFields(fields, response.region_id, response.trace_on);
  wire::EncodeHeader(answer, fields);
}

void PrepareIfSend(wire::RemotingCommand& request) {
  using enum wire::RequestCode;
  const wire::RequestCode code = request.request_code();
  if (code != kSendMessage && code != kSendMessageV2 && code != kSendBatchMessage) return;
  request.attachment.value = std::make_unique<PreparedSend>(request);
}

}  // namespace rmq::broker
