// Rewinds is the table of the places at which queues gave their offsets a second time: where they
// ended at the last loss of messages, and which topics were deleted lately. The Rewinder sends
// readers back by it. BROKER-130 to BROKER-132. One executor.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/state_machine.h"

namespace rmq::broker {

// By topic and queue id. A queue that is missing ended at 0.
using QueueEnds = std::map<std::string, std::map<int32_t, int64_t>>;
// By topic: the store time of the record that has deleted it.
using DeletionTimes = std::map<std::string, int64_t>;

// One of the records of a loss. They take effect together, with the last one.
struct LossPart {
  int64_t at = 0;  // where the log ended when they were proposed
  int32_t number = 0;
  bool is_last = false;
  QueueEnds ends;

  template <typename V>
  void Fields(V& v) {
    v.Field("at", at);
    v.Field("ends", ends);
    v.Field("last", is_last);
    v.Field("number", number);
  }
};

// The parts for `ends`. The JSON of each has about `max_size` bytes at most.
std::vector<LossPart> SplitLoss(const QueueEnds& ends, CommitLogOffset at, size_t max_size);

struct RewindsChange {
  std::optional<LossPart> loss;
  bool forget_loss = false;
  DeletionTimes forget_deletions;  // unless the topic was deleted again

  template <typename V>
  void Fields(V& v) {
    v.Field("forgetDeletions", forget_deletions);
    v.Field("forgetLoss", forget_loss);
    v.Field("loss", loss);
  }
};

struct RewindsState {
  int64_t loss_at = -1;                // LossPart::at of the last loss, also once it is forgotten
  std::optional<QueueEnds> ends;       // empty: no loss, or it is forgotten
  std::optional<LossPart> incomplete;  // the parts of the next loss so far, joined
  DeletionTimes deleted;

  template <typename V>
  void Fields(V& v) {
    v.Field("deleted", deleted);
    v.Field("ends", ends);
    v.Field("incomplete", incomplete);
    v.Field("lossAt", loss_at);
  }
};

class Rewinds final : public Table<RewindsChange, RewindsState> {
 public:
  // Is called after each change of the table.
  class Listener {
   public:
    virtual ~Listener() = default;
    // `own`: as in RecordInfo.
    virtual void LossChanged(bool own) = 0;
    virtual void DeletionAdded(const std::string& topic) = 0;
    // Any deletion may have come or gone.
    virtual void DeletionsChanged() = 0;
  };

  Rewinds() : Table("rewinds") {}

  [[nodiscard]] const RewindsState& state() const { return state_; }
  // `listener` outlives the last change.
  void SetListener(Listener& listener) { listener_ = &listener; }
  // Takes what the file of an earlier release says, without a record. Before SetListener.
  void Adopt(std::optional<QueueEnds> ends, DeletionTimes deleted);

  // A deletion is read from the line of the table of topics, which all releases write.
  void Observe(std::string_view table, std::string_view change, const RecordInfo& record) override;

 private:
  void ApplyChange(RewindsChange change, const RecordInfo& record) override;
  Result<RewindsState> CopyState(Context& /*ctx*/) const override { return state_; }
  void ReplaceState(RewindsState state) override;
  // True if the loss is complete.
  bool AddPart(LossPart part);

  RewindsState state_;
  Listener* listener_ = nullptr;
};

}  // namespace rmq::broker
