#include "harness/checkers/lease_ledger.h"

#include <fmt/format.h>

#include <algorithm>

namespace rmq::simtest {
namespace {

// A broker's clock may run faster than the simulator's, by a few ms in the longest lease.
constexpr milliseconds kLeaseClockDrift{10};

}  // namespace

void LeaseLedger::Report(const char* invariant, const Group& group, const MessageId& id,
                         const std::string& what) {
  oracle_.Report(invariant, fmt::format("{} pops {} at {} {}", group.name, id, name_, what));
}

// --- excuses ---

// A log that has kept a message has kept all records that were answered before its send began.
// A group that lacks one record of its leases loses them all (META-7).
bool LeaseLedger::MayBeUndone(const Group& group, const Fact& fact) const {
  if (oracle_.IsMetadataDamaged(name_, group.name)) return true;
  if (oracle_.MayBeUndone(name_, {fact.began.at, fact.answered})) return true;
  if (!oracle_.WasCutSince(name_, fact.began.cuts)) return false;
  const auto later = std::ranges::find_if(sent_, [&](const Sent& sent) {
    return sent.acked.has_value() && sent.acked->began.at >= fact.answered;
  });
  return later == sent_.end() || MayBeLost({.id = later->id, .acked = Fact{fact.began, {}}}) ||
         oracle_.MayBeUndone(name_, {fact.began.at, later->acked->answered}) ||
         later->acked->began.cuts != fact.began.cuts;
}

bool LeaseLedger::MayBeLost(const Sent& sent) const {
  return !sent.acked.has_value() ||
         oracle_.MayHaveLostSince(name_, sent.acked->began.cuts, sent.id);
}

// A group whose settings a failover has undone is made again with the defaults. Nobody pops before
// the settings are first written.
bool LeaseLedger::MayHaveDefaults(const Group& group, Tick since) const {
  if (oracle_.IsMetadataDamaged(name_, group.name)) return true;
  const std::vector<Interval>& configured = groups_.at(group.name).configured;
  return std::ranges::none_of(configured, [&](const Interval& request) {
    return request.until <= std::max(since, configured.front().until) &&
           !oracle_.MayBeUndone(name_, request);
  });
}

// --- what clients tell ---

void LeaseLedger::Configured(const Group& group, Moment began) {
  groups_[group.name].configured.push_back({began.at, cluster_.sim().Now()});
}

void LeaseLedger::SendBegan(const MessageId& id, const std::string& message_group, bool for_all) {
  numbers_[id] = sent_.size();
  sent_.push_back(
      {.id = id, .message_group = message_group, .for_all = for_all, .began = Now().at});
}

void LeaseLedger::SendAcked(const MessageId& id, Moment began) {
  sent_[numbers_.at(id)].acked = AnsweredNow(began);
}

void LeaseLedger::Popped(const Group& group, const std::vector<Delivery>& batch, Moment began,
                         nanoseconds invisible) {
  for (const Delivery& delivery : batch) {
    const auto number = numbers_.find(delivery.id);
    if (number == numbers_.end()) {
      Report("I2", group, delivery.id, "which was never sent there");
      continue;
    }
    if (!group.in_order && !sent_[number->second].for_all) {
      Report("I6", group, delivery.id, "though its filter rejects it");
    }
    if (delivery.earlier_attempts >= group.attempt_limit && !oracle_.IsDamaged(delivery.id) &&
        !MayHaveDefaults(group, sent_[number->second].began)) {
      Report("I6", group, delivery.id, "though it has used up its attempts");
    }
    CheckAgain(group, delivery, began);
    // A proxy pops in order if the group's settings say so, and it keeps those that it has read.
    if (group.in_order && !(delivery.through_proxy && MayHaveDefaults(group, Tick{}))) {
      CheckOrder(group, number->second, delivery.earlier_attempts == 0);
    }
    Seen& seen = groups_[group.name].messages[delivery.id];
    seen.last_delivered = cluster_.sim().Now();
    seen.attempts_before_last = delivery.earlier_attempts;
    seen.cuts_before_last_pop = began.cuts;
    seen.copies[delivery.offset].leases[delivery.pop_time] = {
        AnsweredNow(began), began.at + invisible, delivery.earlier_attempts + 1};
  }
}

// ORACLE-61, ORACLE-62.
void LeaseLedger::CheckAgain(const Group& group, const Delivery& delivery, Moment began) {
  OfGroup& of_group = groups_[group.name];
  const Copy& copy = of_group.messages[delivery.id].copies[delivery.offset];
  const auto may_be_reset = [&](Tick pop_began) {
    return of_group.reset.has_value() && pop_began <= of_group.reset->until;
  };
  if (copy.acked.has_value() && copy.acked->answered <= began.at &&
      !may_be_reset(copy.acked_pop_began) && !MayBeUndone(group, *copy.acked)) {
    Report("I7", group, delivery.id, "after it was acknowledged");
  }
  for (const auto& [pop_time, lease] : copy.leases) {
    if (pop_time > delivery.pop_time || may_be_reset(lease.fact.began.at)) continue;
    const nanoseconds early = lease.not_before - cluster_.sim().Now();
    // The count in a record has no checksum.
    const bool miscounts =
        delivery.earlier_attempts < lease.attempts && !oracle_.IsDamaged(delivery.id);
    if ((early <= kLeaseClockDrift && !miscounts) || MayBeUndone(group, lease.fact)) continue;
    Report("I7", group, delivery.id,
           early > kLeaseClockDrift
               ? fmt::format("{} ms before its lease ends", early / milliseconds(1))
               : fmt::format("as attempt {}, after attempt {}", delivery.earlier_attempts + 1,
                             lease.attempts));
  }
}

// ORACLE-63.
void LeaseLedger::CheckOrder(const Group& group, size_t number, bool is_first_attempt) {
  std::map<MessageId, Seen>& messages = groups_[group.name].messages;
  for (size_t i = 0; i < number; ++i) {
    const Sent& earlier = sent_[i];
    if (earlier.message_group != sent_[number].message_group) continue;
    const Seen& seen = messages[earlier.id];
    const bool is_in_this_batch = seen.last_delivered == cluster_.sim().Now();
    // The count in a record has no checksum.
    const bool has_failed = seen.attempts_before_last > 0 && !oracle_.IsDamaged(earlier.id);
    const bool may_come_together = is_in_this_batch && !(has_failed && is_first_attempt);
    if (seen.ack_began || may_come_together || MayBeLost(earlier)) continue;
    if (oracle_.HasExpired(earlier.id, topic_)) continue;
    Report("I8", group, sent_[number].id, fmt::format("before {} is acknowledged", earlier.id));
    return;
  }
}

LeaseLedger::Leased& LeaseLedger::LeaseOf(const Group& group, const Delivery& delivery) {
  return groups_[group.name]
      .messages[delivery.id]
      .copies[delivery.offset]
      .leases[delivery.pop_time];
}

void LeaseLedger::AckBegan(const Group& group, const Delivery& delivery) {
  groups_[group.name].messages[delivery.id].ack_began = true;
}

void LeaseLedger::Acked(const Group& group, const Delivery& delivery, Moment began) {
  Copy& copy = groups_[group.name].messages[delivery.id].copies[delivery.offset];
  const Fact& pop = LeaseOf(group, delivery).fact;
  // After a loss the handle may name another message, which is done.
  copy.acked = AnsweredNow({began.at, pop.began.cuts});
  copy.acked_pop_began = pop.began.at;
}

void LeaseLedger::ChangeBegan(const Group& group, const Delivery& delivery, nanoseconds invisible,
                              bool suspend) {
  Leased& lease = LeaseOf(group, delivery);
  lease.not_before = std::min(lease.not_before, cluster_.sim().Now() + invisible);
  if (suspend) lease.attempts = delivery.earlier_attempts;
}

void LeaseLedger::Changed(const Group& group, const Delivery& delivery, Moment began,
                          nanoseconds invisible) {
  Leased& lease = LeaseOf(group, delivery);
  lease.not_before = began.at + invisible;
  lease.fact.answered = cluster_.sim().Now();
}

// A renewal that comes too late is answered with success, too.
void LeaseLedger::Renewed(const Group& group, const Delivery& delivery, Moment began,
                          nanoseconds period) {
  Leased& lease = LeaseOf(group, delivery);
  if (cluster_.sim().Now() + kLeaseClockDrift >= lease.not_before) return;
  lease.not_before = began.at + period;
  lease.fact.answered = cluster_.sim().Now();
}

void LeaseLedger::ResetBegan(const Group& group) {
  groups_[group.name].reset = Interval{cluster_.sim().Now(), kNever};
}

void LeaseLedger::ResetAcked(const Group& group, Moment began) {
  OfGroup& of_group = groups_[group.name];
  of_group.reset->until = cluster_.sim().Now();
  of_group.reset_fact = AnsweredNow(began);
}

// ORACLE-64.
std::string LeaseLedger::Unfinished(const Group& group, const RecordNames& names) const {
  static const OfGroup kNothing;
  const auto found = groups_.find(group.name);
  const OfGroup& of_group = found == groups_.end() ? kNothing : found->second;
  const bool was_reset =
      of_group.reset_fact.has_value() && !MayBeUndone(group, *of_group.reset_fact);
  const Tick owed_since = was_reset ? of_group.reset->from : Tick{};
  for (const Sent& sent : sent_) {
    if ((!sent.for_all && !group.in_order) || MayBeLost(sent)) continue;
    if (oracle_.HasExpired(sent.id, topic_)) continue;
    if (names.contains(DeadLetterName(sent.id, group.name))) continue;
    const auto seen = of_group.messages.find(sent.id);
    if (seen == of_group.messages.end() || seen->second.last_delivered < owed_since) {
      return fmt::format("{} has not got {} from {}", group.name, sent.id, name_);
    }
    // The snapshot of the leases may have outlasted the dead letter.
    const bool dead_letter_may_be_lost =
        !group.in_order && (oracle_.WasCutSince(name_, seen->second.cuts_before_last_pop) ||
                            oracle_.IsDamaged(DeadLetterName(sent.id, group.name)));
    if (!seen->second.ack_began && !dead_letter_may_be_lost) {
      return fmt::format(
          "{} has not acknowledged {} of {}, which neither comes again nor is a "
          "dead letter",
          group.name, sent.id, name_);
    }
  }
  return {};
}

}  // namespace rmq::simtest
