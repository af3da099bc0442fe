// LiteReaders knows which lite topics have messages for which client, so that a pop looks at no
// idle one. A reader is one client of a group, or all clients of a wildcard group. It begins with
// its first pop at this master, and has a line of its own in the PopHold.
//
//   arrival, ack, subscription, end of a lease ─► Examine ─► ready at each subscriber ─► Take
//
// A lite topic that waits for the end of a lease has an entry in one schedule, and no timer.
// Only a master uses it. One executor. Rules: LITE-6 to LITE-8.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/pop/pop_batch.h"
#include "broker/pop/pop_hold.h"
#include "broker/pop/pop_picker.h"

namespace rmq::broker {

class LiteReaders {
 public:
  // The clients' last requests at this master.
  struct Visit {
    Tick seen;
    WallTime accessed;
    WallTime consumed;
    std::weak_ptr<remoting::Connection> connection;
  };

  // All outlive it.
  LiteReaders(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
              PopPicker& picker, PopHold& hold);
  ~LiteReaders() { metadata_.lite_subscriptions().OnAdded(nullptr); }

  // --- pops ---
  // The name under which the pops of a client wait.
  static std::string LineOf(const wire::LiteGroup& settings, std::string_view client_id);
  // Lite topics that have messages for `pop`. No other pop gets them until Return.
  std::vector<PopTarget> Take(const PopRequest& pop);
  // `delivered` are the messages that the pop has got. Returns whether its reader has more.
  bool Return(const PopRequest& pop, const std::vector<PopTarget>& targets,
              const std::vector<PopBatch::Item>& delivered);

  // --- events ---
  void Arrived(std::string_view queue);
  // The lite topic of "queue@group" may have messages for that group.
  void Examine(std::string_view key);
  // The readers of `group`, or of all groups if that is empty, look at all their lite topics again.
  void Rescan(std::string_view group);

  // --- clients ---
  void NoteVisit(const std::string& group, const std::string& client_id,
                 const ConnectionPtr& connection);
  // Null: it has not been here.
  [[nodiscard]] const Visit* FindVisit(const std::string& group,
                                       const std::string& client_id) const;
  // Forgets readers and visits that are older than `since`.
  void ForgetSilent(Tick since);
  [[nodiscard]] size_t reader_count() const;

 private:
  struct Reader {
    std::deque<std::string> order;  // of `ready`
    std::set<std::string, std::less<>> ready;
    // POP-9: the lite topics of its last answers, by the hash of their attempt id.
    std::deque<std::pair<uint32_t, std::vector<std::string>>> attempts;
    bool is_scanned = false;
    Tick seen;

    void Add(std::string_view lite_topic);
  };
  using Readers = std::map<std::string, Reader, std::less<>>;  // by line

  Reader& ReaderOf(const PopRequest& pop);
  void Scan(const PopRequest& pop, const wire::LiteGroup& settings, Reader& reader);
  void Examine(const std::string& group, std::string_view lite_topic, std::string_view awake_line);
  void Schedule(const std::string& key, int64_t due);
  void ExamineDue();

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  PopPicker& picker_;
  PopHold& hold_;
  std::map<std::string, Readers, std::less<>> readers_;               // by group
  std::map<std::string, std::set<std::string>, std::less<>> groups_;  // with readers, by parent
  std::map<std::pair<std::string, std::string>, Visit> visits_;       // by group and client id
  std::set<std::string, std::less<>> taken_;                          // keys
  std::map<std::string, int64_t, std::less<>> due_;                   // by key
  std::set<std::pair<int64_t, std::string>> schedule_;                // the same, by time
  runtime::Timer next_due_;
};

}  // namespace rmq::broker
