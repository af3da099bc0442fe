// The requests with which a cluster grows and shrinks. Not Apache's. Beans: see json_bean.h.
// Rules: spec/client/scaling.md.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

// Inspections of GET_BROKER_RUNTIME_INFO (inspection.h): a Placement, and a DrainStatus.
inline constexpr std::string_view kInspectPlacement = "placement";
inline constexpr std::string_view kInspectDrain = "drain";

// The body of UPDATE_DRAIN.
struct DrainSwitch {
  bool draining = false;
  std::set<std::string> open_topics;  // They stay writable in the routes.
  bool operator==(const DrainSwitch&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("draining", draining);
    v.Field("openTopics", open_topics);
  }
};

struct Placement {
  DrainSwitch drain;
  std::set<std::string> locking_groups;  // They hold locks of queues, so they consume in order.
  // By topic, without broadcasting groups. A group may have no offset before its first message.
  std::map<std::string, std::set<std::string>> subscribers;

  template <typename V>
  void Fields(V& v) {
    v.Field("drain", drain);
    v.Field("lockingGroups", locking_groups);
    v.Field("subscribers", subscribers);
  }
};

// One thing that would be lost if the broker group went now.
struct Leftover {
  std::string kind;  // client::kLeftoverKinds has them all
  std::string group;
  std::string topic;
  int64_t count = 0;
  auto operator<=>(const Leftover&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("count", count);
    v.Field("group", group);
    v.Field("kind", kind);
    v.Field("topic", topic);
  }
};

struct DrainStatus {
  // False: the broker has not read all of its timers yet. Each request continues that.
  bool complete = true;
  // Since the last send, the last stop of a topic's sends, or the last change of the master.
  int64_t quiet_ms = 0;
  std::string last_sent_topic;
  std::vector<Leftover> left;
  std::map<std::string, int64_t> stored;  // the number of messages, of each topic that has any

  template <typename V>
  void Fields(V& v) {
    v.Field("complete", complete);
    v.Field("lastSentTopic", last_sent_topic);
    v.Field("left", left);
    v.Field("quietMs", quiet_ms);
    v.Field("stored", stored);
  }
};

// The body of SEED_CONSUMER_OFFSETS.
struct OffsetSeeds {
  struct Seed {
    std::string topic;  // It need not exist yet.
    std::string group;
    int32_t queue_count = 0;

    template <typename V>
    void Fields(V& v) {
      v.Field("group", group);
      v.Field("queueCount", queue_count);
      v.Field("topic", topic);
    }
  };
  std::vector<Seed> seeds;

  template <typename V>
  void Fields(V& v) {
    v.Field("seeds", seeds);
  }
};

// A timed or delayed message, or a dead letter.
struct MovableMessage {
  int64_t offset = 0;  // in the CommitLog of its source
  std::string topic;   // where it belongs
  int64_t due_ms = 0;  // 0: a dead letter
  std::string record;  // in Base64

  template <typename V>
  void Fields(V& v) {
    v.Field("dueMs", due_ms);
    v.Field("offset", offset);
    v.Field("record", record);
    v.Field("topic", topic);
  }
};

// The answer to LIST_MOVABLE_MESSAGES, and the body of ADOPT_MESSAGES. Without the records, it is
// the body of DROP_MOVED_MESSAGES.
struct MovableMessages {
  std::vector<MovableMessage> messages;
  bool more = false;  // The next request may find some, even if this one has not.

  template <typename V>
  void Fields(V& v) {
    v.Field("messages", messages);
    v.Field("more", more);
  }
};

}  // namespace rmq::wire
