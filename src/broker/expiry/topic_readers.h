// TopicReaders says who reads a topic and how far, as the rule for kept messages needs it. It has
// the bindings of lite topics of the moment in which it was made. Nothing here suspends. One
// executor. Rules: KEPT-1 to KEPT-3.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "broker/expiry/keep_rule.h"
#include "broker/tables/backlog.h"
#include "broker/tables/metadata.h"

namespace rmq::broker {

class TopicReaders {
 public:
  // `metadata` outlives it.
  explicit TopicReaders(Metadata& metadata) : metadata_(metadata), consumers_(metadata) {}

  struct Readers {
    KeepKind kind = KeepKind::kOrdinary;
    milliseconds age{};  // at which a message expires that no consumer group holds
    std::vector<KeepReader> groups;
    std::vector<std::string> departed;  // These have cursors, and have dropped the topic (KEPT-2).
  };
  // Empty for the topics that the broker itself consumes. Their messages pin the log instead.
  [[nodiscard]] std::optional<Readers> Of(const std::string& topic) const;
  // `readers` are those of the queue's topic. It sets their positions.
  [[nodiscard]] KeepDemand DemandIn(const store::QueueInfo& queue, Readers& readers) const;

 private:
  [[nodiscard]] bool HasCommitted(const std::string& group, const std::string& topic) const;
  [[nodiscard]] bool OptsOut(const std::string& group) const;

  Metadata& metadata_;
  Consumers consumers_;
};

}  // namespace rmq::broker
