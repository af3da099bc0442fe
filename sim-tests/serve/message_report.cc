#include "serve/message_report.h"

#include <algorithm>

namespace rmq::simtest {
namespace {

// A fault that comes later is not taken for the cause of a missing answer.
constexpr seconds kTimeToAnswer{3};
// Work that began with an ack may still be unfinished after this time.
constexpr seconds kJustBeforeKill{1};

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

// The first kill of the application that follows an ack closely; 0: none.
int KillAfter(const FaultLog& faults, Tick acknowledged_at) {
  const auto kill = std::ranges::find_if(faults.all(), [=](const Fault& fault) {
    return fault.kind == FaultKind::kKillApplication &&
           acknowledged_at >= fault.at + -kJustBeforeKill &&
           acknowledged_at < fault.at + fault.lasts;
  });
  return kill == faults.all().end() ? 0 : kill->number;
}

// Adds the findings of one message to a report.
class MessageFindings {
 public:
  MessageFindings(const TrackedMessage& message, const MessageLedger::Copies& copies,
                  const FaultLog& faults, MessageReport& report)
      : message_(message), copies_(copies), faults_(faults), report_(report) {}

  void AddOfSends(bool is_lost) {
    const int count = copies_.count;
    const Tick sent = message_.first_sent_at;
    if (count > 1) {
      Add(report_.stored_twice, message_.duplicated_by != 0
                                    ? Reason{message_.duplicated_by, "its send was repeated"}
                                    : message_.resent_because);
    }
    const bool has_failed = !message_.is_acknowledged && !message_.is_oneway;
    if (has_failed && count > 0) {
      Add(report_.stored_without_answer, {FaultOfSend(), "its send failed or timed out"});
    }
    if (has_failed && message_.refused_at != kNever && count == 0 && !copies_.has_timer &&
        !copies_.has_half) {
      Add(report_.dropped, {message_.refused_by != 0 ? message_.refused_by : FaultOfSend(),
                            "its send was refused, and the application did not send it again"});
    }
    if (count > 0 && message_.consumption.empty()) {
      Add(report_.never_delivered, {0, "no consumer group has read it"});
    }
    if (count == 0 && copies_.has_timer && !message_.is_recalled) {
      Add(report_.waiting_timers, {0, "its delivery time has not come"});
    }
    if (is_lost) {
      Add(report_.lost, {FirstPowerCutSince(faults_, sent), "it is not at its place in the log"});
    }
  }

  void AddOfTransaction() {
    using enum wire::TransactionType;
    const bool has_arrived = copies_.count > 0 || copies_.has_timer;
    const Half* unended = nullptr;
    for (const Half* const half : message_.halves) {
      if (half->heard != kRollback) unended = half;
      if (half->decided == kCommit && half->heard == kRollback && !has_arrived) {
        return Add(
            report_.rolled_back_after_commit,
            {FaultOfOutcome(*half), half->outcome_lost_by != 0
                                        ? "its commit was lost, and the checker said rollback"
                                        : "the checker said rollback before its commit came"});
      }
      if (half->decided == kRollback && half->heard == kCommit && has_arrived) {
        return Add(
            report_.committed_after_rollback,
            {FaultOfOutcome(*half), half->outcome_lost_by != 0
                                        ? "its rollback was lost, and the checker said commit"
                                        : "the checker said commit before its rollback came"});
      }
    }
    if (has_arrived || !copies_.has_half || unended == nullptr) return;
    if (copies_.is_given_up) {
      Add(report_.dropped,
          {FaultOfOutcome(*unended), "the broker gave its transaction up after the last check"});
    } else {
      Add(report_.open_transactions, {FaultOfOutcome(*unended), "the broker has no outcome of it"});
    }
  }

  void AddOfGroup(const std::string& group, const Consumption& consumption) {
    const auto add = [&](FindingList& list, Reason reason) {
      list.findings.push_back(
          {message_.id, message_.topic, message_.keys, group, consumption.deliveries, reason});
    };
    if (consumption.deliveries > 1) add(report_.delivered_twice, consumption.repeated_because);
    if (consumption.reordered_by != 0) {
      add(report_.reordered, {consumption.reordered_by, "no order is promised for it"});
    }
    if (copies_.dead_letters.contains(group)) {
      // A duplicate has attempts of its own, and uses up none of the original's.
      const int fault = consumption.repeated_because.fault;
      add(report_.dead, {fault == message_.duplicated_by ? 0 : fault, "it has no retry left"});
    } else if (!consumption.is_acknowledged) {
      add(report_.never_acknowledged, WhyNotAcknowledged(consumption));
    }
    const int kill = KillAfter(faults_, consumption.acknowledged_at);
    if (kill == 0) return;
    add(report_.acknowledged_before_kill, {kill, "its work is lost unless it was done by then"});
    // The text shows the first few, and the work on this one had the least time.
    std::vector<Finding>& all = report_.acknowledged_before_kill.findings;
    if (consumption.has_set_off_kill) std::rotate(all.begin(), all.end() - 1, all.end());
  }

 private:
  void Add(FindingList& list, Reason reason) {
    list.findings.push_back(
        {message_.id, message_.topic, message_.keys, {}, copies_.count, reason});
  }

  [[nodiscard]] int FaultOfSend() const {
    const Tick sent = message_.first_sent_at;
    return message_.lost_answer != 0
               ? message_.lost_answer
               : faults_.LastBetween(message_.path, sent,
                                     std::min(sent + kTimeToAnswer, message_.refused_at));
  }

  [[nodiscard]] int FaultOfOutcome(const Half& half) const {
    return half.outcome_lost_by != 0 ? half.outcome_lost_by : FaultOfSend();
  }

  const TrackedMessage& message_;
  const MessageLedger::Copies& copies_;
  const FaultLog& faults_;
  MessageReport& report_;
};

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
    MessageFindings findings(message, copies, faults, report);
    findings.AddOfSends(stored.lost.contains(&message));
    findings.AddOfTransaction();
    for (const auto& [group, consumption] : message.consumption) {
      report.delivered += static_cast<size_t>(consumption.deliveries);
      findings.AddOfGroup(group, consumption);
    }
  }
  return report;
}

}  // namespace rmq::simtest
