// FilterWatch does what time and changes ask of the known filters of consumer groups: it ends
// their grace times, and has waiting pops look again. One executor.
// Rules: MEMBERS-2, MEMBERS-3 and MEMBERS-15 in spec/wire/members.md.
#pragma once

#include <string_view>

#include "broker/common/local_broker.h"
#include "broker/consume/mixed_pulls.h"
#include "broker/pop/pop_processor.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

class FilterWatch {
 public:
  // All outlive it.
  FilterWatch(const LocalBroker& self, Metadata& metadata, MixedPulls& pulls, PopProcessor& pops)
      : self_(self),
        metadata_(metadata),
        filters_(metadata.clients().filters()),
        pulls_(pulls),
        pops_(pops) {}

  // In every role, until `ctx` ends.
  void Run(Context& ctx);

  // At a new master, before its first request.
  void ResumeGracePeriods();
  void ListGracePeriods(GracePeriods::List& list) const;

 private:
  void Changed(std::string_view group, std::string_view topic, MemberFilters::Change change);

  const LocalBroker& self_;
  Metadata& metadata_;
  MemberFilters& filters_;
  MixedPulls& pulls_;
  PopProcessor& pops_;
};

}  // namespace rmq::broker
