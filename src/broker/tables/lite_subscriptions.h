// LiteSubscriptions says which client of a group consumes which lite topics. It is in the log, so a
// new master serves the clients before they repeat their subscriptions. The parent topic is the one
// that the group is bound to. One executor. Rules: LITE-4, LITE-5.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/tables/state_machine.h"

namespace rmq::broker {

// A change of one client's subscriptions. In a snapshot `add` has them all.
struct LiteSubscriber {
  std::string group;
  std::string client_id;
  std::vector<std::string> add;
  std::vector<std::string> remove;
  bool displaces = false;  // The group's other clients lose what it adds.
  bool leaves = false;     // It loses all.

  template <typename V>
  void Fields(V& v) {
    v.Field("add", add);
    v.Field("clientId", client_id);
    v.Field("displaces", displaces);
    v.Field("group", group);
    v.Field("leaves", leaves);
    v.Field("remove", remove);
  }
};

struct LiteSubscribers {
  std::vector<LiteSubscriber> clients;

  template <typename V>
  void Fields(V& v) {
    v.Field("clients", clients);
  }
};

class LiteSubscriptions final : public Table<LiteSubscriber, LiteSubscribers> {
 public:
  using Names = std::set<std::string, std::less<>>;
  // No set is empty.
  struct Group {
    std::map<std::string, Names, std::less<>> topics;   // by client id
    std::map<std::string, Names, std::less<>> clients;  // by lite topic
  };
  using Groups = std::map<std::string, Group, std::less<>>;

  LiteSubscriptions() : Table("liteSubscriptions") {}

  // `added` is called for each new subscription. It may be empty.
  using Added = std::function<void(const std::string& group, const std::string& lite_topic)>;
  void OnAdded(Added added) { added_ = std::move(added); }

  [[nodiscard]] const Groups& all() const { return groups_; }
  [[nodiscard]] int64_t count() const { return count_; }
  // Valid until the caller suspends.
  [[nodiscard]] const Names& TopicsOf(std::string_view group, std::string_view client_id) const;
  [[nodiscard]] const Names& ClientsOf(std::string_view group, std::string_view lite_topic) const;

 private:
  void ApplyChange(LiteSubscriber change, const RecordInfo& record) override;
  Result<LiteSubscribers> CopyState(Context& ctx) const override;
  void ReplaceState(LiteSubscribers state) override;
  void Remove(Group& group, const std::string& client_id, const std::string& lite_topic);

  Groups groups_;
  int64_t count_ = 0;
  const Names none_;
  Added added_;
};

}  // namespace rmq::broker
