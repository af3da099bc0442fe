// FilterWatch does what time and changes ask of the known filters of consumer groups: it ends
// their grace times, has waiting pops look again, and gives unread queues an offset. One executor.
// Rules: MEMBERS-2, MEMBERS-3, MEMBERS-14 and MEMBERS-15 in spec/wire/members.md.
#pragma once

#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "broker/common/local_broker.h"
#include "broker/consume/mixed_pulls.h"
#include "broker/consume/offset_processor.h"
#include "broker/pop/pop_processor.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

class FilterWatch {
 public:
  // All outlive it.
  FilterWatch(const LocalBroker& self, Metadata& metadata, MixedPulls& pulls, PopProcessor& pops,
              OffsetProcessor& offsets)
      : self_(self),
        metadata_(metadata),
        filters_(metadata.clients().filters()),
        pulls_(pulls),
        pops_(pops),
        offsets_(offsets) {}

  // In every role, until `ctx` ends.
  void Run(Context& ctx);

  // At a new master, before its first request.
  void ResumeGracePeriods();
  void ListGracePeriods(GracePeriods::List& list) const;

 private:
  using GroupAndTopic = std::pair<std::string, std::string>;

  void Changed(std::string_view group, std::string_view topic, MemberFilters::Change change);
  [[nodiscard]] std::vector<GroupAndTopic> TopicsWithUnreadQueues() const;
  [[nodiscard]] bool BeginsAtTheEnd(const std::string& group, const std::string& topic) const;

  const LocalBroker& self_;
  Metadata& metadata_;
  MemberFilters& filters_;
  MixedPulls& pulls_;
  PopProcessor& pops_;
  OffsetProcessor& offsets_;
  runtime::Condition changed_;
};

}  // namespace rmq::broker
