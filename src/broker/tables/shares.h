// Shares says how the sets of a consumer group divide one queue. A set is the members that have the
// same filters. Each set reads the whole queue from a position of its own, and gets the messages
// that it owns. The owner of a message is the first set in its turn that selects it:
//
//   turns       old, new        │ new, old           │ new
//   queue   ────┬────────┬──────┴────────────────────┴──────►
//             old       new                                      positions
//
// A set must never gain a message that it has passed. Pure. Rules: MEMBERS-6 to MEMBERS-9.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace rmq::broker {

// The set of a consumer group that has one reader for each queue, as an ordered one does.
inline constexpr int64_t kWholeGroup = 0;

struct SetFilter {
  std::string topic;
  bool is_sql = false;
  std::string expression;
  bool operator==(const SetFilter&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("expression", expression);
    v.Field("sql", is_sql);
    v.Field("topic", topic);
  }
};

struct Share {
  int64_t set = kWholeGroup;
  int64_t position = 0;  // The set has consumed all of its messages before this offset.
  // For the queue's topic. In a retry queue there is one for each topic of the set.
  std::vector<SetFilter> filters;
  bool operator==(const Share&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("filters", filters);
    v.Field("position", position);
    v.Field("set", set);
  }
};

// It holds up to the next turn. The first one also holds before `from`.
struct Turn {
  int64_t from = 0;
  std::vector<int64_t> order;  // of sets
  bool operator==(const Turn&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("from", from);
    v.Field("order", order);
  }
};

struct Shares {
  std::vector<Share> shares;  // one for each set that a turn names
  std::vector<Turn> turns;    // by offset
  bool operator==(const Shares&) const = default;

  // One reader gets all messages from `floor` on. Readers may have passed messages up to `until`,
  // so the shares last that long.
  static Shares OfWholeGroup(int64_t floor, int64_t until);

  // The other functions require this. A file may have shares that are not.
  [[nodiscard]] bool IsWellFormed() const;
  [[nodiscard]] int64_t floor() const;
  // True if one set owns all messages that are left, so that one offset says as much.
  [[nodiscard]] bool is_over() const { return turns.size() == 1 && shares.size() == 1; }
  [[nodiscard]] const Share* Find(int64_t set) const;
  [[nodiscard]] const std::vector<int64_t>& OrderAt(int64_t offset) const;
  // Empty: no set in the turn of `offset` selects that message.
  [[nodiscard]] std::optional<int64_t> OwnerOf(
      int64_t offset, const std::function<bool(const Share&)>& selects) const;

  // Adds a set at the floor. In each turn it comes before the first set that `yields`, or last. It
  // takes the place of kWholeGroup.
  void Join(int64_t set, std::vector<SetFilter> filters,
            const std::function<bool(int64_t set)>& yields);
  // Begins a turn. REQUIRES: no set has read `from`, and `order` names only sets that are here.
  void Reorder(int64_t from, std::vector<int64_t> order);
  // Puts `set` last from its position on. The other sets go back to there, because they gain.
  void Demote(int64_t set);
  // These two never move a position back.
  void Advance(int64_t set, int64_t position);
  void AdvanceAll(int64_t position);
  void MoveAll(int64_t position);
  // The queue ends at `end`.
  void ClampTo(int64_t end);

  template <typename V>
  void Fields(V& v) {
    v.Field("shares", shares);
    v.Field("turns", turns);
  }

 private:
  void Prune();
};

}  // namespace rmq::broker
