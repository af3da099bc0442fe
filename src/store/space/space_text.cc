#include "store/space/space_text.h"

#include <fmt/format.h>

#include <string_view>

#include "base/assert.h"
#include "base/parse_integer.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"

namespace rmq::store {
namespace {

std::string HolderOf(const Pin& pin) {
  const std::string name = pin.name.empty() ? "" : fmt::format(" ({})", pin.name);
  switch (pin.holder) {
    case Pin::Holder::kTimer:
      return "a timed message that waits for its delivery" + name;
    case Pin::Holder::kDelay:
      return "a delayed message that waits for its delivery" + name;
    case Pin::Holder::kTransaction:
      return "an open transaction" + name;
    case Pin::Holder::kReplica:
      return fmt::format("the replica {}, which has not copied it yet", pin.name);
    case Pin::Holder::kMaster:
      return "the master, which has not deleted it yet";
    case Pin::Holder::kTables:
      return "changes of topics, consumer groups or offsets that are not yet saved in config/";
    case Pin::Holder::kRecovery:
      return "a running recovery of messages";
    case Pin::Holder::kKept:
      return "messages that must be kept, and that can't be moved into an extract yet" + name;
    case Pin::Holder::kStart:
      return "the broker's start, until it knows which messages wait";
  }
  return {};
}

// Empty: the pin ends by itself.
std::string_view HowToRelease(Pin::Holder holder) {
  switch (holder) {
    case Pin::Holder::kTimer:
    case Pin::Holder::kDelay:
      return ", or wait until that message is delivered";
    case Pin::Holder::kTransaction:
      return ", or start a producer that ends the transaction";
    case Pin::Holder::kReplica:
      return ", or let that replica catch up";
    case Pin::Holder::kMaster:
      return ", or lower fileReservedTime at the master";
    case Pin::Holder::kRecovery:
      return ", or let the recovery finish (mqadmin listRecoverable)";
    case Pin::Holder::kKept:
      return ", or let the consumer groups catch up (mqadmin diskUsage names them)";
    case Pin::Holder::kTables:
    case Pin::Holder::kStart:
      break;
  }
  return {};
}

}  // namespace

std::string ExplainRefusal(const SpaceState& state, const SpacePlan& plan, const std::string& use) {
  RMQ_ASSERT(plan.refusal != Refusal::kNone);
  if (plan.refusal == Refusal::kFollowersAreFull) {
    return "the disks of the broker's replicas are full, so it could not commit a message";
  }
  if (plan.refusal == Refusal::kAboveLimit) {
    return fmt::format("the broker's disk is full: {}, the limit is {}", use, state.limits.refuse);
  }
  return fmt::format(
      "the broker's disk is full: {}, the limit is {}, and the next log file needs {} bytes more",
      use, state.limits.refuse, state.log.file_size);
}

std::string ExplainOldestFile(const SpaceState& state, const SpacePlan& plan, const Pin& pin,
                              milliseconds retention_time) {
  if (plan.deletes()) return "The oldest log file is about to be deleted.";
  if (plan.deletion == Deletion::kStillWritten) {
    return "The oldest log file is still being written, so it can't be deleted.";
  }
  if (plan.deletion == Deletion::kNotTimeYet) {
    return "The oldest log file has expired, and is kept until the hour of deleteWhen.";
  }
  const std::string for_age =
      fmt::format("for fileReservedTime ({} hours)", retention_time / hours(1));
  if (plan.deletion == Deletion::kNotExpired) {
    return fmt::format("The oldest log file is kept {}.", for_age);
  }
  return fmt::format("The oldest log file is held by {}{}.", HolderOf(pin),
                     state.oldest.is_expired ? "" : ", and is also kept " + for_age);
}

std::string AdviseOnSpace(const SpaceState& state, const SpacePlan& plan, const Pin& pin) {
  if (plan.refusal == Refusal::kFollowersAreFull) {
    return "Add space at the replicas; mqadmin haStatus names them.";
  }
  std::string advice = "Add space to the disk";
  if (plan.deletion == Deletion::kStillWritten) {
    const bool keeps_much = state.disk.own_bytes > 3 * state.log.file_size;
    return advice + (keeps_much ? ", or release kept messages (mqadmin diskUsage lists them)."
                                : ", or remove other files from it.");
  }
  advice +=
      plan.deletion == Deletion::kPinned ? HowToRelease(pin.holder) : ", or lower fileReservedTime";
  if (state.limits.deletes_early) return advice + ".";
  return advice + ". cleanFileForciblyEnable=true would delete the file, with all its messages.";
}

std::string DescribeWaitingMessage(const wire::StoredMessage& message, WallTime now) {
  const wire::PropertiesView properties(message.properties);
  const auto topic = properties.Find(wire::kPropertyRealTopic);
  if (!topic.has_value()) return {};
  std::string words =
      fmt::format("topic {}, offset message id {}", *topic,
                  wire::OffsetMessageId{message.store_host, message.physical_offset}.ToString());
  if (const auto due = properties.Find(wire::kPropertyTimerOutMs)) {
    const int64_t due_ms = ParseLeadingInteger(*due).value_or(0);
    if (due_ms > now.ms)
      words += fmt::format(", due in {} minutes", ((due_ms - now.ms) / 60'000) + 1);
  }
  return words;
}

}  // namespace rmq::store
