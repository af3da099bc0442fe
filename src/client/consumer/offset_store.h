// Where a consumer's offsets are kept: on the brokers for a group that shares the queues, in a
// local file for one whose members each read everything (broadcasting). One executor.
#pragma once

#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>

#include "base/ids.h"
#include "client/client_instance.h"
#include "runtime/file_system.h"
#include "runtime/mutex.h"

namespace rmq::client {

class OffsetStore {
 public:
  virtual ~OffsetStore() = default;
  // Nothing: no offset was ever saved. An error is something else: try again later (CLIENT-46).
  virtual Result<std::optional<QueueOffset>> Load(Context& ctx, const MessageQueue& queue) = 0;
  // Saves what has changed since the last time, or was saved a while ago; an offset never goes back
  // (CLIENT-45), nor behind what others have committed while we were cut off (CLIENT-60). Failures
  // are logged, and made good by the next Save.
  virtual void Save(Context& ctx, const std::map<MessageQueue, QueueOffset>& offsets) = 0;
  // Whether others had `queue` while we were cut off, and have come further than `ours`. Asks only
  // if that may be.
  virtual Result<bool> OthersReadOn(Context& ctx, const MessageQueue& queue, QueueOffset ours) = 0;
  // `queue` was reset: what is saved next may be less, and counts whatever is there.
  virtual void AllowBack(const MessageQueue& queue) = 0;
  // Whether `offset` is what was last saved of `queue`, and is known to be there.
  virtual bool Saved(const MessageQueue& queue, QueueOffset offset) const = 0;
  // A connection was lost. What was saved may be forgotten, and so may we: the next Save saves what
  // has not changed, too.
  virtual void Doubt() = 0;
};

class RemoteOffsets final : public OffsetStore {
 public:
  RemoteOffsets(ClientInstance& client, const std::string& group)
      : client_(client), group_(group) {}

  Result<std::optional<QueueOffset>> Load(Context& ctx, const MessageQueue& queue) override;
  void Save(Context& ctx, const std::map<MessageQueue, QueueOffset>& offsets) override;
  Result<bool> OthersReadOn(Context& ctx, const MessageQueue& queue, QueueOffset ours) override;
  void AllowBack(const MessageQueue& queue) override { sent_[queue] = {.reset = true}; }
  bool Saved(const MessageQueue& queue, QueueOffset offset) const override {
    const auto sent = sent_.find(queue);
    return sent != sent_.end() && sent->second.offset == offset &&
           sent->second.confirmed.has_value();
  }
  void Doubt() override {
    for (auto& [queue, sent] : sent_) {
      sent.confirmed.reset();
      sent.heard.reset();
    }
  }

 private:
  struct Sent {
    std::optional<QueueOffset> offset;  // none since the reset
    std::optional<Tick> confirmed;      // when the broker had it
    std::optional<Tick> heard;          // when the broker last said something of the queue
    bool reset = false;                 // and nothing was confirmed since
  };
  void SaveAt(Context& ctx, const std::string& broker_name,
              const std::map<MessageQueue, QueueOffset>& offsets);
  void SaveOne(Context& ctx, const MessageQueue& queue, QueueOffset offset);
  Result<void> Update(Context& ctx, const MessageQueue& queue, QueueOffset offset);
  Result<void> AskAgain(Context& ctx, const MessageQueue& queue);
  bool BeingReset(const MessageQueue& queue) const;
  bool NeedsNoSave(Tick now, const MessageQueue& queue, QueueOffset offset) const;

  ClientInstance& client_;
  const std::string& group_;
  std::map<MessageQueue, Sent> sent_;
  std::map<std::string, runtime::Mutex> brokers_;  // one save at a time for each
};

class LocalOffsets final : public OffsetStore {
 public:
  // Reads `directory`/offsets.json if there is one.
  static Result<std::unique_ptr<LocalOffsets>> Open(Context& ctx, runtime::Runtime& runtime,
                                                    const std::string& directory);

  Result<std::optional<QueueOffset>> Load(Context& ctx, const MessageQueue& queue) override;
  void Save(Context& ctx, const std::map<MessageQueue, QueueOffset>& offsets) override;
  Result<bool> OthersReadOn(Context&, const MessageQueue&, QueueOffset) override { return false; }
  void AllowBack(const MessageQueue& queue) override { reset_.insert(queue); }
  bool Saved(const MessageQueue& queue, QueueOffset offset) const override {
    const auto saved = offsets_.find(queue);
    return saved_ && saved != offsets_.end() && saved->second == offset.value;
  }
  void Doubt() override {}  // A replaced file is durable.

 private:
  LocalOffsets(runtime::Runtime& runtime, std::unique_ptr<runtime::Directory> directory)
      : runtime_(runtime), directory_(std::move(directory)) {}

  runtime::Runtime& runtime_;
  std::unique_ptr<runtime::Directory> directory_;
  std::map<MessageQueue, int64_t> offsets_;
  std::set<MessageQueue> reset_;  // and not saved since
  bool saved_ = true;
  runtime::Mutex writing_;
};

}  // namespace rmq::client
