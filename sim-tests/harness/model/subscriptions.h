// Subscriptions knows the filters by which a broker may serve a pull or a pop. BROKER-11.
#pragma once

#include <map>
#include <set>
#include <string>
#include <vector>

#include "harness/checkers/parsed_filter.h"
#include "harness/model/rule.h"

namespace rmq::simtest {

// The filters that may be in effect for one request.
class PossibleFilters {
 public:
  // Null is left out.
  void Add(const ParsedFilter* filter) {
    if (filter != nullptr) filters_.push_back(filter);
  }
  // Both are false if no filter is known.
  [[nodiscard]] bool AllSelect(std::string_view properties) const;
  [[nodiscard]] bool AllReject(std::string_view properties) const;

 private:
  std::vector<const ParsedFilter*> filters_;
};

class Subscriptions {
 public:
  void Requested(const Exchange& call);
  // Whether the members of `group` have named two filters for `topic`. For a retry topic: two
  // filters for any topic, or two sets of topics.
  [[nodiscard]] bool HaveDiffered(const std::string& group, const std::string& topic) const;
  PossibleFilters OfPull(const wire::RemotingCommand& pull);
  PossibleFilters OfPop(const wire::RemotingCommand& pop);

 private:
  struct Variety {
    std::set<std::set<std::string>> topic_sets;
    std::map<std::string, std::set<const ParsedFilter*>> filters;  // by topic
  };

  void HeartbeatRequested(const Exchange& call);

  ParsedFilters parsed_;
  std::map<std::string, Variety> varieties_;  // by group
  // By group and topic: each filter that a heartbeat has named, and its highest version.
  std::map<std::pair<std::string, std::string>,
           std::map<std::pair<std::string, std::string>, int64_t>>
      named_;
};

}  // namespace rmq::simtest
