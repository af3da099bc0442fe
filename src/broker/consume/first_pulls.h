// FirstPulls finds the consumers that bring an offset from another log, such as the one before a
// restore. A consumer that this master has not served yet can't be further than the queue was when
// the master began. Belongs to BrokerService, and keeps all in memory. One executor.
// Rules: CURSOR-7, SITE-16.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "broker/consume/queue_reader.h"
#include "broker/tables/metadata.h"
#include "broker/tables/rewinder.h"
#include "store/message_store.h"

namespace rmq::broker {

class FirstPulls {
 public:
  // All outlive it.
  FirstPulls(const runtime::Clock& clock, const store::MessageStore& store, Metadata& metadata,
             const Rewinder& rewinder)
      : clock_(clock), store_(store), metadata_(metadata), rewinder_(rewinder) {}

  // A master calls it before it stores a message. At a slave no reader has a limit.
  Result<void> NoteEnds(Context& ctx);

  // The offset beyond which `reader` can't have come by this log, unless its consumer group has
  // committed more. Empty: any offset may be right.
  [[nodiscard]] std::optional<QueueOffset> LimitOf(const QueueReader& reader,
                                                   bool has_committed) const;
  // The reader has pulled within its limit, or has learnt here where it begins.
  void NoteServed(const QueueReader& reader);

  // A client has asked for the end of the queue or for a time, so it may seek there.
  void NoteSeek(const IpAddress& host, std::string_view topic, int32_t queue_id);
  void ConnectionClosed(uint64_t connection) { open_connections_.erase(connection); }

 private:
  // Who has been served of one consumer group. Members that broadcast each have their own offsets.
  struct Served {
    bool is_whole_group = false;
    std::set<std::pair<uint64_t, IpAddress>> connections;  // with their machines
    std::set<std::string> client_ids;
  };
  struct Queue {
    QueueOffset end;

    std::map<std::string, Served, std::less<>> served;  // by consumer group
    std::set<IpAddress> seeking;
  };

  [[nodiscard]] bool is_early() const;
  [[nodiscard]] bool is_watching() const;
  [[nodiscard]] const Queue* Find(std::string_view topic, int32_t queue_id) const;
  // Null: the queue is not watched.
  Queue* FindOrAdd(std::string_view topic, int32_t queue_id);
  [[nodiscard]] bool WasServed(const Queue& queue, const QueueReader& reader) const;

  const runtime::Clock& clock_;
  const store::MessageStore& store_;
  Metadata& metadata_;
  const Rewinder& rewinder_;
  std::optional<Tick> began_at_;  // as the master
  bool had_messages_ = false;
  std::map<std::string, std::map<int32_t, Queue>, std::less<>> queues_;  // by topic
  std::set<uint64_t> open_connections_;  // of those that were served
};

}  // namespace rmq::broker
