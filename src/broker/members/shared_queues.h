// SharedQueues keeps the shares of each cursor in step with the sets of its consumer group, and
// knows which member has read how far. A master changes shares, and a slave only reads them.
// Belongs to BrokerService. Nothing here suspends. One executor. Rules: MEMBERS-6 to MEMBERS-9.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/tables/metadata.h"
#include "store/message_store.h"

namespace rmq::broker {

class SharedQueues {
 public:
  using Queue = Cursors::QueueKey;
  // Who pulls or commits. A member may commit over another connection than it pulls.
  struct Reader {
    std::string name;  // its client id, or else its connection
    int64_t set = kWholeGroup;
  };
  // MEMBERS-8: how a set stands in one queue.
  enum class Presence : uint8_t {
    kPresent,
    kUnknown,  // A new master has not heard of it yet.
    kAway,     // The others get its messages, as far as they select them.
    kEnded,    // The rest of its messages is dropped.
  };

  // All outlive it.
  SharedQueues(const LocalBroker& self, const store::MessageStore& store, Metadata& metadata)
      : self_(self),
        store_(store),
        metadata_(metadata),
        cursors_(metadata.cursors()),
        filters_(metadata.clients().filters()) {}

  // Null: the cursor has none. Valid until the next change of a cursor.
  [[nodiscard]] const Shares* SharesOf(const Queue& queue) const;
  // The same after a master has brought them up to date. Call it before a pull passes a message.
  const Shares* Review(const Queue& queue);
  // Empty: no heartbeat has said which set is on that connection.
  [[nodiscard]] std::optional<Reader> ReaderOver(const Queue& queue, uint64_t connection) const;
  // False: the cursor has no shares, and the commit is for all of it.
  bool TakeCommit(const Queue& queue, uint64_t connection, int64_t offset);

  // These require that the cursor has shares.
  // MEMBERS-9: false if the reader may have passed messages of its set on its way to `from`.
  bool Follows(const Queue& queue, const Reader& reader, int64_t from);
  // The reader has got all messages of its set before `next`.
  void NoteRead(const Queue& queue, const Reader& reader, int64_t next);
  // The reader has learnt its set's position, which says nothing about the set that it has read
  // for.
  void NoteQuery(const Queue& queue, uint64_t connection);
  // Whether an operator has moved the cursor since it has had these shares.
  bool WasMoved(const Queue& queue) { return ActivityOf(queue).was_moved; }
  // Another number after each change of owners. It is that of the change in the cursors' backlog.
  uint64_t VersionOf(const Queue& queue) { return ActivityOf(queue).version; }
  Presence PresenceOf(const Queue& queue, int64_t set);
  // No set is present, so none ends.
  void NoteUnattended(const Queue& queue) { ActivityOf(queue).attended_since.reset(); }
  // As Shares::Demote.
  void Demote(const Queue& queue, int64_t set);

  // Whether the filters of `share` select a message of `queue`.
  bool Selects(const Queue& queue, const Share& share, std::string_view properties);
  // As Shares::OwnerOf. In a retry queue the first set owns what no set selects (MEMBERS-11).
  std::optional<int64_t> OwnerOf(const Queue& queue, const Shares& shares, int64_t offset,
                                 std::string_view properties);
  [[nodiscard]] bool ReadsRetries(const Queue& queue, int64_t set) const;

  // From Cursors::OnMove.
  void Moved(const Queue& queue);
  // Call it periodically.
  Result<void> ForgetUnused(Context& ctx);

 private:
  struct Reading {
    Reader reader;
    int64_t next = 0;
  };
  struct Sighting {
    int64_t set = 0;
    Tick at;
    bool has_read = false;
  };
  // What this broker has seen of one cursor with shares, in its present role.
  struct Activity {
    std::vector<Reading> readings;  // the latest last
    std::vector<Sighting> sightings;
    // A reader without a reading may be this far, because it came there before there were shares.
    int64_t trusted_until = -1;
    std::optional<Tick> attended_since;  // A set has been present since then.
    Tick used_at;
    uint64_t version = 0;
    bool was_moved = false;
  };

  Activity& ActivityOf(const Queue& queue);
  Sighting& SightingOf(const Queue& queue, int64_t set);
  [[nodiscard]] const KnownSet* FindSet(const Queue& queue, int64_t set) const;
  [[nodiscard]] bool ReadsAsWholeGroup(const Queue& queue) const;
  [[nodiscard]] std::vector<Share> KnownShares(const Queue& queue) const;
  [[nodiscard]] int64_t EndOf(const Queue& queue) const;
  void Split(const Queue& queue);
  void Update(const Queue& queue, Shares shares);
  std::vector<int64_t> WantedOrder(const Queue& queue, const Shares& shares);
  [[nodiscard]] int64_t PreferredSet(const Queue& queue, std::vector<int64_t> sets) const;
  void Submit(const Queue& queue, Shares shares);
  void ForgetReaders(const Queue& queue);

  const LocalBroker& self_;
  const store::MessageStore& store_;
  Metadata& metadata_;
  Cursors& cursors_;
  const MemberFilters& filters_;
  std::map<Queue, Activity> activities_;
  std::map<FilterKey, SelectorPtr> selectors_;
};

}  // namespace rmq::broker
