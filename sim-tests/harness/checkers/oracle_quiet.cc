// What the Oracle checks when nobody sends: that what was promised is there and has arrived.
#include <fmt/format.h>

#include <algorithm>

#include "harness/checkers/oracle.h"
#include "harness/cluster/cluster.h"

namespace rmq::simtest {
namespace {

bool IsInLog(const Cluster& cluster, const std::string& broker_name, int64_t offset,
             std::string_view id) {
  const LogOnDisk log = cluster.LogOf(cluster.MasterOf(Cluster::BrokerNamed(broker_name)));
  return std::ranges::any_of(log.Records(), [&](const LogOnDisk::Record& record) {
    return record.offset == offset && record.id == id;
  });
}

}  // namespace

void Oracle::CheckDurable(const std::map<MessageQueue, QueueContents>& contents) {
  if (messages_expire_) CheckExpired(contents);
  bool has_new_loss = false;
  for (Number i = 0; i < sends_.size(); ++i) {
    Send& send = sends_[i];
    if (send.outcome != Outcome::kOk || send.lost) continue;
    const auto queue = contents.find(send.queue->first);
    const bool known = queue != contents.end();
    const auto found = known ? queue->second.messages.find(send.queue_offset)
                             : decltype(queue->second.messages.find(0)){};
    send.missing = !known || found == queue->second.messages.end() || found->second != names_[i];
    if (!send.missing) continue;
    const MessageQueue& place = send.queue->first;
    if (HasExpiredAtMember(place.broker_name, send.commit_log_offset))
      Expires(names_[i], place.topic);
    const bool is_hidden = known && send.queue_offset < queue->second.min;
    if (is_hidden || send.damaged || HasExpired(names_[i], place.topic) ||
        WasDeleted(place.broker_name, place.topic)) {
      send.first_cut = 0;  // No power cut need have taken it.
    }
    if (known) QueueShowsMinimum(place, queue->second.min);
    if (!ExcuseLoss(i)) {
      Report("I1", fmt::format("'{}' was acked at {} offset {}, CommitLog offset {}, and is not "
                               "there (the queue holds {} to {}; there is {})",
                               names_[i], ToString(send.queue->first), send.queue_offset,
                               send.commit_log_offset, known ? queue->second.min : -1,
                               known ? queue->second.max : -1,
                               known && found != queue->second.messages.end()
                                   ? fmt::format("'{}'", found->second)
                                   : "nothing"));
      continue;
    }
    has_new_loss = true;
  }
  if (has_new_loss) CheckLossIsASuffix();
  PromiseAgain(contents);
}

bool Oracle::ExcuseLoss(Number message) {
  Send& send = sends_[message];
  const Excuse* const excuse =
      UseExcuse(Promise::kKept, SubjectOf(message, send.queue->first, send.queue_offset));
  send.lost = excuse != nullptr;
  send.removed = send.lost && excuse->kind != Excuse::Kind::kFault;
  return send.lost;
}

size_t Oracle::lost() const {
  return std::ranges::count_if(sends_,
                               [](const Send& send) { return send.missing && !send.removed; });
}

size_t Oracle::lost_within_promise() const {
  return std::ranges::count_if(
      sends_, [](const Send& send) { return send.missing && send.lost && !send.removed; });
}

size_t Oracle::removed() const {
  return std::ranges::count_if(sends_, &Send::removed);
}

std::vector<Oracle::Owed> Oracle::UnreadSince(Tick since) const {
  std::vector<Owed> unread;
  for (Number i = 0; i < sends_.size(); ++i) {
    const Send& send = sends_[i];
    if (!send.will_come || send.last_read >= since) continue;
    unread.push_back(
        {.id = MessageId(names_[i]),
         .topic = send.topic,
         .send = {send.began.at, send.acked_at},
         .waits = send.outcome != Outcome::kOk || send.queue->first.topic != send.topic});
  }
  return unread;
}

bool Oracle::IsAcknowledged(std::string_view id) const {
  const std::optional<Number> number = names_.Find(id);
  return number.has_value() && sends_[*number].acked_at != kNever;
}

bool Oracle::HidesMessages(const MessageQueue& queue) const {
  return WasDeleted(queue.broker_name, queue.topic) || WasPurged(queue.broker_name, queue.topic) ||
         HasReserveTime(queue.broker_name, queue.topic);
}

// I17. Of what a power cut made doubtful nobody knows who took it.
void Oracle::CheckExpired(const std::map<MessageQueue, QueueContents>& contents) {
  messages_expire_ = false;
  std::map<std::string, int64_t> last_gone;  // by broker, the offset in its CommitLog
  for (Number i = 0; i < sends_.size(); ++i) {
    Send& send = sends_[i];
    if (send.outcome != Outcome::kOk || send.lost) continue;
    const MessageQueue& place = send.queue->first;
    const auto held = contents.find(place);
    if (held == contents.end() || send.queue_offset >= held->second.min || HidesMessages(place))
      continue;
    Expires(names_[i], place.topic);
    ExcuseLoss(i);
    send.first_cut = 0;
    if (!send.promised || send.damaged) continue;  // Of the latter nobody knows either.
    int64_t& last = last_gone[send.queue->first.broker_name];
    last = std::max(last, send.commit_log_offset);
  }
  for (const auto& [queue, held] : contents) QueueOf(queue).second.begin = held.min;
  // ORACLE-52: a group may have passed these at a master that had them no more.
  for (Number i = 0; i < sends_.size(); ++i) {
    const Send& send = sends_[i];
    if (send.outcome != Outcome::kOk) continue;
    const bool has_expired =
        HasExpiredAtMember(send.queue->first.broker_name, send.commit_log_offset) ||
        expired_offsets_.contains({MessageId(names_[i]), send.commit_log_offset});
    if (has_expired) Expires(names_[i], send.topic.empty() ? send.queue->first.topic : send.topic);
  }
  for (Number i = 0; i < sends_.size(); ++i) {
    const Send& send = sends_[i];
    if (send.outcome != Outcome::kOk || send.lost || !send.promised ||
        HidesMessages(send.queue->first))
      continue;
    const auto last = last_gone.find(send.queue->first.broker_name);
    if (last == last_gone.end() || send.commit_log_offset > last->second) continue;
    if (keeps_unread_ && HasExpired(names_[i], send.queue->first.topic)) continue;  // It is kept.
    return Report("I17", fmt::format("'{}' at CommitLog offset {} of {} has not expired, but one "
                                     "behind it at {} has",
                                     names_[i], send.commit_log_offset, last->first, last->second));
  }
}

// What survived a power cut was on the disk, or a recovery has put it there: it stays.
void Oracle::PromiseAgain(const std::map<MessageQueue, QueueContents>& contents) {
  for (Send& send : sends_) {
    if (send.outcome != Outcome::kOk || send.lost) continue;
    send.promised = true;
    send.first_cut = 0;
  }
  for (const auto& [queue, held] : contents) {
    Queue& seen = QueueOf(queue).second;
    for (const auto& [offset, id] : held.messages) {
      Slot* slot = seen.Find(offset);
      if (slot != nullptr && slot->message != kNobody && names_[slot->message] == id)
        slot->promised = !sends_[slot->message].damaged;
    }
  }
}

// I1: what a power cut takes from an asynchronous broker is a suffix of its log, not a hole.
// Compared are messages that lay in the log together: those that met the same cut first.
void Oracle::CheckLossIsASuffix() {
  using Epoch = std::pair<std::string, int>;  // broker, cut
  std::map<Epoch, std::pair<int64_t, MessageId>> first_lost;
  for (Number i = 0; i < sends_.size(); ++i) {
    const Send& send = sends_[i];
    if (!send.lost || send.first_cut == 0) continue;
    const auto [first, is_new] = first_lost.try_emplace(
        {send.queue->first.broker_name, send.first_cut}, send.commit_log_offset, names_[i]);
    if (!is_new && send.commit_log_offset < first->second.first) {
      first->second = {send.commit_log_offset, names_[i]};
    }
  }
  for (Number i = 0; i < sends_.size(); ++i) {
    const Send& send = sends_[i];
    if (send.outcome != Outcome::kOk || send.lost || send.first_cut == 0) continue;
    const auto lost = first_lost.find({send.queue->first.broker_name, send.first_cut});
    if (lost == first_lost.end() || send.commit_log_offset < lost->second.first) continue;
    if (cluster_ != nullptr &&
        !IsInLog(*cluster_, lost->first.first, send.commit_log_offset, names_[i])) {
      continue;  // A repeated send has got the queue offset that the lost one had.
    }
    return Report(
        "I1", fmt::format("'{}' at CommitLog offset {} of {} was lost, but '{}' behind "
                          "it at {} was kept: a hole, not a suffix",
                          lost->second.second, lost->second.first, send.queue->first.broker_name,
                          names_[i], send.commit_log_offset));
  }
}

std::set<std::pair<std::string, std::string>> Oracle::AckedPlaces(bool doubtful_too) const {
  std::vector<bool> seen(queues_.size());
  std::set<std::pair<std::string, std::string>> places;
  for (const Send& send : sends_) {
    if (send.outcome != Outcome::kOk || send.lost || !(doubtful_too || send.promised)) continue;
    if (seen[send.queue->second.number]) continue;
    seen[send.queue->second.number] = true;
    places.emplace(send.queue->first.topic, send.queue->first.broker_name);
  }
  return places;
}

bool Oracle::IsOwed(const std::string& group, Number message) {
  const Send& send = sends_[message];
  const bool is_stored = send.was_read || (send.outcome == Outcome::kOk && !send.lost);
  if (!is_stored || groups_[group].IsDoneWith(message)) return false;
  MessageQueue home = send.queue->first;  // A delayed message was acknowledged where it waited.
  if (!send.topic.empty()) home.topic = send.topic;
  // After a cut or a deletion its offset may mean another message.
  if (send.home == nullptr || send.home->first.broker_name != home.broker_name ||
      !IsOfThisLife(send, home)) {
    return !IsExcused(Promise::kDelivered, group, message, home);
  }
  return !IsExcused(Promise::kDelivered, group, message, send.home->first, send.home_offset);
}

size_t Oracle::MissingOf(const std::string& group) {
  size_t missing = 0;
  for (Number i = 0; i < sends_.size(); ++i) missing += IsOwed(group, i) ? 1 : 0;
  return missing;
}

void Oracle::CheckDeliveredToAll(const std::string& group) {
  for (Number i = 0; i < sends_.size(); ++i) {
    if (!IsOwed(group, i)) continue;
    Report("I6", fmt::format("'{}', stored at {} offset {}, never reached group {}", names_[i],
                             ToString(sends_[i].queue->first), sends_[i].queue_offset, group));
  }
}

// ORACLE-59.
std::string Oracle::DeadLetterFault(const RecordNames& names) {
  for (const auto& [group, own] : groups_) {
    for (const auto& [number, retry] : own.open_retries) {
      const Send& send = sends_[number];
      if (retry.times != kGivenUp || send.queue == nullptr || send.lost ||
          IsSet(own.not_for, number) || names.contains(retry.name))
        continue;
      if (IsExcused(Promise::kDelivered, group, number,
                    {.topic = send.topic, .broker_name = send.queue->first.broker_name}))
        continue;
      return fmt::format("group {} has given '{}' up, and it is no dead letter", group,
                         names_[number]);
    }
    for (Number i = 0; i < own.handed_back.size(); ++i) {
      if (!own.handed_back[i] || IsSet(own.given_up, i) || sends_[i].damaged) continue;
      if (!names.contains(DeadLetterName(names_[i], group))) continue;
      return fmt::format("'{}' is a dead letter of group {} before its last try", names_[i], group);
    }
  }
  return {};
}

void Oracle::CheckCommitted(const std::string& group, const MessageQueue& queue, int64_t committed,
                            int64_t max) {
  if (committed < 0 || committed > max) {
    Report("I5", fmt::format("group {} has committed offset {} of {}, which holds up to {}", group,
                             committed, ToString(queue), max));
  }
  CheckHandled(group, queue, 0, committed);
}

void Oracle::CheckCommitsKept(const CommittedOffsets& before, const CommittedOffsets& after,
                              const std::vector<CommittedOffsets>& at_slaves) {
  for (const auto& [place, offset] : before) {
    const auto found = after.find(place);
    const int64_t now = found == after.end() ? -1 : found->second;
    const auto has_it = [&](const CommittedOffsets& slave) {
      return slave.contains(place) && slave.at(place) == now;
    };
    if (now == offset || (now > offset && std::ranges::any_of(at_slaves, has_it))) continue;
    Report("I5", fmt::format("group {} had committed offset {} of {}, and after a stop that loses "
                             "nothing {}",
                             place.first, offset, ToString(place.second), now));
  }
}

}  // namespace rmq::simtest
