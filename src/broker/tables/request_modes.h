// RequestModes says which groups pop which topics when the broker assigns their queues;
// messageRequestMode.json, in Apache's format. One executor. Rule: POP-16.
#pragma once

#include <map>
#include <string>
#include <utility>

#include "broker/tables/state_machine.h"
#include "wire/assignment.h"

namespace rmq::broker {

using RequestMode = wire::SetMessageRequestModeRequestBody;

struct RequestModeTable {
  std::map<std::string, std::map<std::string, RequestMode>> modes;  // by topic and group

  template <typename V>
  void Fields(V& v) {
    v.Field("messageRequestModeMap", modes);
  }
};

class RequestModes final : public Table<RequestMode, RequestModeTable> {
 public:
  RequestModes() : Table("messageRequestMode") {}

  [[nodiscard]] const RequestModeTable& all() const { return table_; }
  // Null: no operator has chosen one.
  [[nodiscard]] const RequestMode* Find(const std::string& topic, const std::string& group) const {
    const auto groups = table_.modes.find(topic);
    if (groups == table_.modes.end()) return nullptr;
    const auto mode = groups->second.find(group);
    return mode == groups->second.end() ? nullptr : &mode->second;
  }

 private:
  void ApplyChange(RequestMode mode, const RecordInfo& /*record*/) override {
    table_.modes[mode.topic][mode.consumer_group] = mode;
    MarkChanged();
  }
  Result<RequestModeTable> CopyState(Context& ctx) const override {
    RequestModeTable table;
    RMQ_TRY(CopyInSteps(ctx, table_.modes, table.modes));
    return table;
  }
  void ReplaceState(RequestModeTable table) override { table_ = std::move(table); }
  [[nodiscard]] std::string_view rows_property() const override { return "messageRequestModeMap"; }

  RequestModeTable table_;
};

}  // namespace rmq::broker
