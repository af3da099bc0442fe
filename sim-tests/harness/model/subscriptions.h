// Subscriptions knows the filters by which a broker may serve a pull or a pop. BROKER-11.
#pragma once

#include <map>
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
  // Whether the heartbeats of `group` have named two sets of filters (MEMBERS-6).
  [[nodiscard]] bool HaveDiffered(const std::string& group) const;
  // How many of those sets select a message of `topic`.
  [[nodiscard]] int64_t CountSelecting(const std::string& group, const std::string& topic,
                                       std::string_view properties) const;
  PossibleFilters OfPull(const wire::RemotingCommand& pull);
  PossibleFilters OfPop(const wire::RemotingCommand& pop);

 private:
  using SetOfFilters = std::map<std::string, const ParsedFilter*>;  // by topic

  ParsedFilters parsed_;
  std::map<std::string, std::vector<SetOfFilters>> sets_;  // by group
  // By group and topic: each filter that a heartbeat has named, and its highest version.
  std::map<std::pair<std::string, std::string>,
           std::map<std::pair<std::string, std::string>, int64_t>>
      named_;
};

}  // namespace rmq::simtest
