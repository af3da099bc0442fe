// The commands of producers.

#include <fmt/format.h>

#include <algorithm>

#include "rigs/broker/stage.h"
#include "wire/client_headers.h"
#include "wire/header_codec.h"
#include "wire/message_batch.h"
#include "wire/message_id.h"
#include "wire/message_properties.h"
#include "wire/message_sys_flag.h"
#include "wire/send_headers.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RemotingCommand;
using wire::RequestCode;

// The messages of one topic fit into one pop, whose choice is then the whole offer.
constexpr size_t kMostMessagesOfATopic = 24;

ContentPtr DrawContent(Stage& stage, const std::string& topic, size_t body_size) {
  History& history = stage.history;
  Content content{.id = fmt::format("m{}", stage.contents.size())};
  for (size_t i = 0; content.body.size() < body_size; ++i) {
    content.body += fmt::format("{}.{} ", content.id, i);
  }
  content.body.resize(body_size);
  content.tag = history.Pick("command: tag", {"a", "b", "c", ""});
  content.key = history.Pick("command: key", {"k0", "k1", ""});
  content.number = history.Draw("command: number", 4);
  if (stage.setup.has_message_groups) {
    content.message_group = history.Pick("command: message group", {"g0", "g1", "g2"});
  }
  if (topic == Stage::kLiteParent) {
    content.lite_topic = history.PickOf("command: lite topic", Stage::kLiteTopics);
  }
  ++history.tally().sent_count;
  return stage.contents[content.id] = std::make_shared<const Content>(content);
}

std::optional<Send> DrawPlainSend(Stage& stage, int count) {
  History& history = stage.history;
  const std::string& topic = count == 1 && history.OneIn("command: lite", 5)
                                 ? Stage::kLiteParent
                                 : history.PickOf("command: topic", Stage::kPlainTopics);
  size_t stored_count = 0;
  for (const auto& [name, queue] : stage.reference().queues) {
    if (name.topic == topic) stored_count += queue.max() - queue.min;
  }
  if (stored_count >= kMostMessagesOfATopic) return std::nullopt;
  Send send{.to = stage.DrawQueue(topic)};
  for (int i = 0; i < count; ++i) {
    const auto size = history.Pick<size_t>("command: size", {20, 1, 200, 3000 / size_t(count)});
    send.contents.push_back(DrawContent(stage, topic, size));
  }
  return send;
}

std::string PropertiesOf(const Content& content, const Send& send) {
  wire::Properties properties;
  properties.Set(wire::kPropertyUniqKey, content.id);
  properties.Set(wire::kPropertyTags, content.tag);
  properties.Set(wire::kPropertyKeys, content.key);
  properties.Set(wire::kPropertyShardingKey, content.message_group);
  properties.Set(wire::kPropertyLiteTopic, content.lite_topic);
  properties.Set("n", fmt::to_string(content.number));
  // It must have no effect (BROKER-8).
  properties.Set(wire::kPropertyWaitStoreMsgOk, content.number == 0 ? "false" : "true");
  if (send.level > 0) properties.Set(wire::kPropertyDelayTimeLevel, fmt::to_string(send.level));
  if (send.delay > 0) properties.Set(wire::kPropertyTimerDelayMs, fmt::to_string(send.delay));
  if (send.kind == Send::Kind::kHalf) {
    properties.Set(wire::kPropertyTransactionPrepared, "true");
    properties.Set(wire::kPropertyProducerGroup, kProducerGroup);
  }
  return properties.ToString();
}

RemotingCommand RequestOf(const Send& send) {
  const Content& first = *send.contents.front();
  wire::SendMessageRequestHeader header{.producer_group = std::string(kProducerGroup),
                                        .topic = send.to.topic,
                                        .queue_id = send.to.id,
                                        .born_timestamp = 1,
                                        .flag = first.number,
                                        .batch = send.contents.size() > 1};
  RemotingCommand request = wire::MakeRequest(header.batch ? RequestCode::kSendBatchMessage
                                                           : RequestCode::kSendMessageV2);
  std::vector<std::string> properties;
  properties.reserve(send.contents.size());
  std::vector<wire::BatchRecord> records;
  for (const ContentPtr& content : send.contents) {
    properties.push_back(PropertiesOf(*content, send));
    records.push_back({content->number, AsBytes(content->body), properties.back()});
  }
  if (!header.batch) header.properties = properties.front();
  request.body = header.batch ? wire::EncodeBatch(records).value() : Bytes::Copy(first.body);
  wire::EncodeSendMessageHeader(header, request.ext_fields);
  return request;
}

// BROKER-87: the wait after a check, for a transaction that was given up `age` before that check.
Ms WaitAfter(Ms age) {
  return kTransactionCheckInterval + std::clamp<Ms>(age, 0, 63 * kTransactionCheckInterval);
}

Ms LongestSilence(const Stage& stage, const Stage::Half& half) {
  const Ms age = stage.setup.gives_transactions_up ? half.last_asked - half.backoff_from : 0;
  return kTransactionTimeout + kTransactionCheckInterval + WaitAfter(age) + kLatency;
}

void NoteCheck(Stage& stage, Stage::Half& half, const Judge::Check& check, bool was_connected) {
  if (stage.setup.gives_transactions_up && check.number > kChecksBeforeGivingUp) {
    if (was_connected && half.first_given_up.has_value() &&
        check.time <
            half.last_asked + WaitAfter(half.last_asked - *half.first_given_up) - 2 * kLatency) {
      stage.history.Violate("I10", fmt::format("the checks of {} do not slow down", half.id));
    }
    half.given_up = check;
    half.first_given_up = half.first_given_up.value_or(check.time);
  } else {
    half.first_given_up.reset();
  }
  half.last_asked = std::max(half.last_asked, check.time);
}

// What the producer keeps of a successful response, which it may read only after a fault.
void NoteStored(Stage& stage, const Send& send, Ms sent_at,
                const wire::SendMessageResponseHeader& stored) {
  const std::string& id = send.contents.front()->id;
  stage.history.tally().acknowledged_count += send.contents.size();
  if (send.kind == Send::Kind::kHalf) {
    const auto place = wire::OffsetMessageId::Parse(stored.msg_id).value_or({});
    stage.unanswered_halves.erase(id);
    const Ms now = stage.history.now();
    stage.halves.push_back(
        {.id = id,
         .topic = send.to.topic,
         .queue_offset = stored.queue_offset,
         .log_offset = place.physical_offset.value,
         .last_asked = now,
         .backoff_from = sent_at + (kChecksBeforeGivingUp - 1) * kTransactionCheckInterval});
  } else if (send.kind == Send::Kind::kTimed) {
    stage.timers.push_back({id, send.to.topic, stored.recall_handle});
  }
}

Command CommandOf(Stage& stage, const Send& send) {
  Command command{
      .text = fmt::format("send {} to {}/{}", send.contents.front()->id, send.to.topic, send.to.id),
      .invariant = "I2",
      .request = RequestOf(send),
      .predict = [send](Reference& state) { return state.Store(send); },
      .read = [&stage, send,
               sent_at = stage.history.now()](const RemotingCommand& response) -> std::string {
        const auto stored = wire::DecodeHeader<wire::SendMessageResponseHeader>(response);
        if (response.response_code() != wire::ResponseCode::kSuccess || !stored) return "";
        NoteStored(stage, send, sent_at, *stored);
        if (send.kind != Send::Kind::kPlain) return "";
        return fmt::format("at {}{}", stored->queue_offset,
                           stored->queue_id == send.to.id ? "" : " of another queue");
      },
      .may_be_cut_off = true};
  if (send.contents.size() > 1) command.text += fmt::format(", {} in all", send.contents.size());
  if (send.level > 0) command.text += fmt::format(", level {}", send.level);
  if (send.delay > 0) command.text += fmt::format(", in {} ms", send.delay);
  if (send.kind == Send::Kind::kHalf) command.text += ", half";
  if (send.kind == Send::Kind::kPlain) command.sends_to = send.to;
  for (Send part = send; part.contents.pop_back(), !part.contents.empty();) {
    command.parts.emplace_back([part](Reference& state) { state.Store(part); });
  }
  return stage.From(std::move(command), {{"Topic:" + send.to.topic, Action::kPub}});
}

}  // namespace

std::optional<Command> DrawSend(Stage& stage) {
  std::optional<Send> send = DrawPlainSend(stage, 1);
  if (!send.has_value()) return std::nullopt;
  const int mistake = stage.history.Draw("command: mistake", 24);
  if (mistake == 22) send->to.id = stage.setup.topics.at(send->to.topic).queue_count;
  if (mistake == 23) send->contents = {DrawContent(stage, send->to.topic, kMaxBodySize + 1)};
  stage.repeatable_sends.push_back(*send);
  return CommandOf(stage, *send);
}

std::optional<Command> DrawBatch(Stage& stage) {
  return DrawPlainSend(stage, 2 + stage.history.Draw("command: batch size", 2))
      .transform([&](const Send& send) { return CommandOf(stage, send); });
}

std::optional<Command> DrawLaterSend(Stage& stage) {
  std::optional<Send> send = DrawPlainSend(stage, 1);
  if (!send.has_value()) return std::nullopt;
  if (stage.history.OneIn("command: timer", 2)) {
    send->kind = Send::Kind::kTimed;
    send->delay =
        stage.history.Pick<Ms>("command: delay", {1000, 1700, 6000, 12'000, 1'800'000, 10'800'000});
    stage.has_far_timer |= send->delay > 7'200'000;
  } else {
    send->kind = Send::Kind::kDelayed;
    send->level = stage.history.Pick("command: level", {1, 1, 2, 5, 6});
  }
  if (stage.setup.topics.at(send->to.topic).deduplicates) stage.repeatable_sends.push_back(*send);
  return CommandOf(stage, *send);
}

std::optional<Command> DrawHalf(Stage& stage) {
  std::optional<Send> send = DrawPlainSend(stage, 1);
  if (!send.has_value()) return std::nullopt;
  send->kind = Send::Kind::kHalf;
  send->level = stage.history.Pick("command: level", {0, 0, 0, 1});
  stage.unanswered_halves.insert(send->contents.front()->id);
  return CommandOf(stage, *send);
}

std::optional<Command> DrawRepeatedSend(Stage& stage) {
  if (stage.repeatable_sends.empty()) return std::nullopt;
  const Send send = stage.history.PickOf("command: which", stage.repeatable_sends);
  // A message that is stored twice has two recall handles.
  std::erase_if(stage.timers, [&](const auto& timer) { return timer.id == send.contents[0]->id; });
  Command command = CommandOf(stage, send);
  command.read = [&stage, read = command.read](const RemotingCommand& response) {
    const std::vector<Stage::Timer> timers = stage.timers;
    std::string facts = read(response);
    stage.timers = timers;
    return facts;
  };
  command.sends_to.reset();  // It waits for the first send.
  return command;
}

std::optional<Command> DrawEndOfTransaction(Stage& stage) {
  if (stage.halves.empty()) return std::nullopt;
  const Stage::Half half = stage.history.PickOf("command: which", stage.halves);
  // A producer's outcome is fixed. It may say it again, or be late with a rollback.
  const bool is_committed = std::ranges::all_of(stage.judge.candidates(), [&](const auto& state) {
    return state.transactions.at(half.id).state == Transaction::State::kCommitted;
  });
  const bool commits = stage.contents.at(half.id)->number > 0 &&
                       !(is_committed && stage.history.OneIn("command: late rollback", 2));
  const auto outcome = commits ? wire::TransactionType::kCommit : wire::TransactionType::kRollback;
  const bool follows_check = stage.history.OneIn("command: after a check", 2);
  const bool names_copy = half.given_up.has_value() && (follows_check || half.has_expired);
  const wire::EndTransactionRequestHeader header{
      .topic = half.topic,
      .producer_group = std::string(kProducerGroup),
      .tran_state_table_offset = names_copy ? half.given_up->queue_offset : half.queue_offset,
      .commit_log_offset = names_copy ? half.given_up->log_offset : half.log_offset,
      .commit_or_rollback = static_cast<int32_t>(outcome),
      .from_transaction_check = follows_check,
      .msg_id = half.id,
      .transaction_id = half.id};
  return stage.From(
      {.text = fmt::format("{} {}", commits ? "commit" : "roll back", half.id),
       .invariant = "I10",
       .request = wire::MakeRequest(RequestCode::kEndTransaction, header),
       .predict = [half,
                   commits](Reference& state) { return state.EndTransaction(half.id, commits); },
       .may_be_cut_off = true},
      {{"Topic:" + half.topic, Action::kPub}});
}

std::optional<Command> DrawRecall(Stage& stage) {
  if (stage.timers.empty()) return std::nullopt;
  const Stage::Timer timer = stage.history.PickOf("command: which", stage.timers);
  // BROKER-77: in its last moments, a message may be on its way.
  const auto is_near = [&](const Waiting& one) {
    return one.message.content->id == timer.id &&
           one.due.from < stage.history.now() + 2 * kTimerPrecision + kLongestBurst;
  };
  if (std::ranges::any_of(stage.reference().waiting, is_near)) return std::nullopt;
  std::erase_if(stage.timers, [&](const auto& other) { return other.id == timer.id; });
  std::erase_if(stage.repeatable_sends,
                [&](const Send& send) { return send.contents.front()->id == timer.id; });
  const wire::RecallMessageRequestHeader header{std::string(kProducerGroup), timer.topic,
                                                timer.recall_handle};
  return stage.From({.text = "recall " + timer.id,
                     .invariant = "I9",
                     .request = wire::MakeRequest(RequestCode::kRecallMessage, header),
                     .predict =
                         [timer](Reference& state) {
                           if (!state.topics.contains(timer.topic)) {
                             return Reply{wire::ResponseCode::kTopicNotExist};
                           }
                           return state.Recall(timer.id);
                         },
                     .may_be_cut_off = true},
                    {{"Topic:" + timer.topic, Action::kPub}});
}

// BROKER-83, BROKER-87: the broker asks about each open transaction, and about no other.
void CheckTransactionChecks(Stage& stage, bool was_connected) {
  const std::vector<Reference>& states = stage.judge.candidates();
  for (const Judge::Check& check : stage.judge.TakeChecks()) {
    const auto is_due = [&](const Reference& state) {
      const auto found = state.transactions.find(check.message_id);
      return found != state.transactions.end() && check.time <= found->second.may_check.until &&
             check.time >= found->second.may_check.from + kTransactionTimeout;
    };
    if (std::ranges::none_of(states, is_due) &&
        !stage.unanswered_halves.contains(check.message_id)) {
      stage.history.Violate("I10", fmt::format("the broker asks about the transaction of {}, "
                                               "which has ended or is too young",
                                               check.message_id));
    }
    stage.check_numbers[check.message_id] = check.number;
    const auto half = std::ranges::find(stage.halves, check.message_id, &Stage::Half::id);
    if (half != stage.halves.end()) NoteCheck(stage, *half, check, was_connected);
  }
  if (!was_connected) return;
  for (const Stage::Half& half : stage.halves) {
    const auto is_open = [&](const Reference& state) {
      return state.transactions.at(half.id).state == Transaction::State::kOpen;
    };
    if (stage.history.now() > half.last_asked + LongestSilence(stage, half) &&
        !stage.history.is_violated() && std::ranges::all_of(states, is_open)) {
      stage.history.Violate("I10", fmt::format("no producer is asked about {}", half.id));
    }
  }
}

bool MayGiveUpTransaction(const Stage& stage, Ms span) {
  const auto is_near = [&](const auto& last_check) {
    const auto& [id, number] = last_check;
    const auto is_checked = [&](const Reference& state) {
      const auto found = state.transactions.find(id);
      return found == state.transactions.end() || found->second.may_check.until == INT64_MAX;
    };
    const Ms left = (kChecksBeforeGivingUp - number) * kTransactionCheckInterval;
    return left >= 0 && left <= span && std::ranges::any_of(stage.judge.candidates(), is_checked);
  };
  return stage.setup.gives_transactions_up && std::ranges::any_of(stage.check_numbers, is_near);
}

}  // namespace rmq::simtest::rigs
