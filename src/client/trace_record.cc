#include "client/trace_record.h"

#include <optional>

#include "base/parse_integer.h"
#include "base/text.h"

namespace rmq::client {
namespace {

// Reads the fields of one record in their order; those behind its end are empty.
class TraceFields {
 public:
  explicit TraceFields(std::string_view record) : rest_(record) {}

  std::string Text() {
    const std::string_view field = TakePart(rest_, '\x01');
    return std::string(field == "null" ? "" : field);  // Java's word for an absent one
  }
  int64_t Number() {
    const std::string field = Text();
    const auto number = ParseInteger(field);
    broken_ = broken_ || (!field.empty() && !number.has_value());
    return number.value_or(0);
  }
  bool Flag() { return IsTrue(Text()); }
  bool at_last() const { return !rest_.contains('\x01'); }
  bool broken() const { return broken_; }

 private:
  std::string_view rest_;
  bool broken_ = false;
};

void ReadTimeAndGroup(TraceFields& fields, TraceRecord& record) {
  record.time = WallTime{fields.Number()};
  fields.Text();  // the region
  record.group = fields.Text();
}

void ReadSent(TraceFields& fields, TraceRecord& record) {
  ReadTimeAndGroup(fields, record);
  record.topic = fields.Text();
  record.msg_id = fields.Text();
  if (record.type == TraceType::kRecall) {
    record.success = fields.Flag();
    return;
  }
  record.tags = fields.Text();
  record.keys = fields.Text();
  record.store_host = fields.Text();
  if (record.type == TraceType::kEndTransaction) {
    record.message_type = fields.Number();
    fields.Text();  // the transaction's id, which is the uniq id
    record.transaction_state = fields.Text();
    record.from_transaction_check = fields.Flag();
    return;
  }
  record.body_bytes = fields.Number();
  record.cost_ms = fields.Number();
  record.message_type = fields.Number();
  if (!fields.at_last()) record.offset_msg_id = fields.Text();
  record.success = fields.Flag();
  record.client_host = fields.Text();
}

void ReadConsumed(TraceFields& fields, TraceRecord& record) {
  if (record.type == TraceType::kSubBefore) ReadTimeAndGroup(fields, record);
  record.request_id = fields.Text();
  record.msg_id = fields.Text();
  if (record.type == TraceType::kSubBefore) {
    record.retry_times = fields.Number();
    record.keys = fields.Text();
    record.client_host = fields.Text();
    return;
  }
  record.cost_ms = fields.Number();
  record.success = fields.Flag();
  record.keys = fields.Text();
  record.context_code = fields.Number();
  record.time = WallTime{fields.Number()};
  record.group = fields.Text();
}

std::optional<TraceRecord> DecodeTraceRecord(std::string_view text) {
  TraceFields fields(text);
  constexpr auto kNames = JsonNames(TraceType{});
  const auto* name = std::ranges::find(kNames, fields.Text());
  if (name == kNames.end()) return std::nullopt;
  TraceRecord record{.type = static_cast<TraceType>(name - kNames.begin())};
  record.type >= TraceType::kSubBefore ? ReadConsumed(fields, record) : ReadSent(fields, record);
  if (fields.broken() || record.msg_id.empty()) return std::nullopt;
  return record;
}

}  // namespace

std::vector<TraceRecord> DecodeTraceRecords(std::string_view body) {
  std::vector<TraceRecord> records;
  while (!body.empty()) {
    if (auto record = DecodeTraceRecord(TakePart(body, '\x02'))) {
      records.push_back(*std::move(record));
    }
  }
  return records;
}

}  // namespace rmq::client
