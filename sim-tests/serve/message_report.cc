#include "serve/message_report.h"

#include <algorithm>

namespace rmq::simtest {
namespace {

// A fault that comes later is not taken for the cause of a missing answer.
constexpr seconds kTimeToAnswer{3};

int FirstPowerCutSince(const FaultLog& faults, Tick since) {
  const auto cut = std::ranges::find_if(faults.all(), [since](const Fault& fault) {
    return fault.kind == FaultKind::kPowerCut && fault.at >= since;
  });
  return cut == faults.all().end() ? 0 : cut->number;
}

Reason WhyNotAcknowledged(const Consumption& consumption) {
  if (consumption.lost_ack != 0) return {consumption.lost_ack, "its ack was lost"};
  if (consumption.wants_retry) return {0, "it waits for the retry that the consumer asked for"};
  return {0, "no ack or commit of it has reached the broker"};
}

void AddFindings(const TrackedMessage& message, const MessageLedger::Copies& copies, bool is_lost,
                 const FaultLog& faults, MessageReport& report) {
  const auto add = [&](FindingList& list, const std::string& group, int count, Reason reason) {
    list.findings.push_back({message.id, message.topic, message.keys, group, count, reason});
  };
  const Tick sent = message.first_sent_at;
  if (copies.count > 1) add(report.stored_twice, {}, copies.count, message.resent_because);
  if (copies.count > 0 && !message.is_acknowledged && !message.is_oneway) {
    const int fault = message.lost_answer != 0
                          ? message.lost_answer
                          : faults.LastBetween(message.path, sent,
                                               std::min(sent + kTimeToAnswer, message.refused_at));
    add(report.stored_without_answer, {}, copies.count, {fault, "its send failed or timed out"});
  }
  if (copies.count > 0 && message.consumption.empty()) {
    add(report.never_delivered, {}, copies.count, {0, "no consumer group has read it"});
  }
  if (is_lost) {
    add(report.lost, {}, copies.count,
        {FirstPowerCutSince(faults, sent), "it is not at its place in the log"});
  }
  for (const auto& [group, consumption] : message.consumption) {
    const int count = consumption.deliveries;
    report.delivered += static_cast<size_t>(count);
    if (count > 1) add(report.delivered_twice, group, count, consumption.repeated_because);
    if (copies.dead_letters.contains(group)) {
      add(report.dead, group, count, {consumption.repeated_because.fault, "it has no retry left"});
    } else if (!consumption.is_acknowledged) {
      add(report.never_acknowledged, group, count, WhyNotAcknowledged(consumption));
    }
  }
}

}  // namespace

MessageReport ReportOn(const MessageLedger& ledger, const MessageLedger::Stored& stored,
                       const FaultLog& faults) {
  MessageReport report;
  const MessageLedger::Copies none;
  for (const TrackedMessage& message : ledger.messages()) {
    const auto found = stored.copies.find(&message);
    const MessageLedger::Copies& copies = found == stored.copies.end() ? none : found->second;
    ++report.sent;
    report.acknowledged += message.is_acknowledged ? 1 : 0;
    report.stored += static_cast<size_t>(copies.count);
    AddFindings(message, copies, stored.lost.contains(&message), faults, report);
  }
  return report;
}

}  // namespace rmq::simtest
