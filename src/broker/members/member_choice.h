// MemberChoice decides, for one pull or pop of a consumer group that differs, whom each message is
// for. It has its own references to the filters, so it outlasts changes of the group, and the store
// may call it on another thread. Rules: MEMBERS-4, MEMBERS-5 and MEMBERS-11.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "broker/tables/member_filters.h"
#include "store/message_store.h"

namespace rmq::broker {

// Unlike the store's filter, it compares the tag itself. False for a null `selector`.
bool SelectsExactly(const filter::MessageSelector* selector, std::string_view properties);
bool AnySelects(const std::vector<SelectorPtr>& selectors, std::string_view properties);
// The topic that a message of `topic` was sent to: a retry names it in a property.
std::string_view OriginOf(std::string_view topic, std::string_view properties);
// The selectors of the known filters. `topic` may be null.
std::vector<SelectorPtr> SelectorsOf(const TopicFilters* topic, bool with_idle = true);
// Null: the member does not subscribe to `topic`.
SelectorPtr SelectorOfMember(const GroupFilters& group, const MemberSubscriptions& member,
                             std::string_view topic);

class MemberChoice final : public store::MessageFilter {
 public:
  enum class Verdict : uint8_t { kForCaller, kOwed, kUnwanted };

  // A null `own` stands for a caller whose filter is not known.
  static MemberChoice ForTopic(SelectorPtr own, std::vector<SelectorPtr> known);
  // `group` is null if it has no known filters, and `member` if the caller is not known.
  static MemberChoice ForRetries(const GroupFilters* group, const MemberSubscriptions* member);

  [[nodiscard]] Verdict Judge(std::string_view properties) const;
  // Lets the store return the messages that these select, too.
  void AlsoRead(const std::vector<SelectorPtr>& selectors) { also_read_ = selectors; }

  // The store leaves out the unwanted messages.
  [[nodiscard]] bool MatchesTagsCode(int64_t tags_code) const override;
  [[nodiscard]] bool looks_at_properties() const override { return !is_for_retries_; }
  [[nodiscard]] bool MatchesProperties(std::string_view properties) const override;

 private:
  // The caller gets a message if all of `own` select it, and there is one.
  struct Filters {
    std::vector<SelectorPtr> own;
    std::vector<SelectorPtr> known;

    [[nodiscard]] Verdict Judge(std::string_view properties) const;
  };

  bool is_for_retries_ = false;
  Filters of_topic_;
  std::map<std::string, Filters, std::less<>> by_origin_;  // for retries
  std::vector<SelectorPtr> also_read_;
};

}  // namespace rmq::broker
