#include "ha/log_server.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/marks.h"
#include "ha/java_wire.h"
#include "wire/checksum.h"

namespace rmq::ha {
namespace {

constexpr int64_t kLargestFetch = 1 << 20;
constexpr int64_t kLastTerm = int64_t{1} << 53;  // Counting on from it can't overflow.
constexpr size_t kMostConnections = 256;
constexpr milliseconds kAcceptPause{100};

}  // namespace

Result<uint32_t> ChecksumOf(Context& ctx, store::ReplicatedLog& log, int64_t from, int64_t until) {
  uint32_t crc = 0;
  while (from < until) {
    RMQ_TRY(const Bytes bytes,
            log.Read(ctx, CommitLogOffset{from}, std::min(until - from, kLargestFetch)));
    crc = wire::Crc32(crc, bytes.view());
    from += static_cast<int64_t>(bytes.size());
  }
  return crc;
}

Result<int64_t> Throttle::Admit(Context& ctx, int64_t wanted) {
  if (!options_.flow_control) return wanted;
  if (next_ > ctx.Now()) RMQ_TRY(ctx.SleepUntil(next_));
  // Portions of a tenth of a second keep the peer from taking the pause for silence.
  return std::clamp<int64_t>(options_.max_bytes_in_second / 10, 1, wanted);
}

void Throttle::Sent(Tick now, size_t size) {
  const int64_t rate = std::max<int64_t>(options_.max_bytes_in_second, 1);
  next_ = now + nanoseconds(seconds(size)) / rate;
}

Result<Endpoint> LogServer::Listen(Context& ctx, Endpoint at) {
  RMQ_TRY(listener_, node_.runtime.network().Listen(ctx, at));
  ctx.executor().Spawn(gate_, "ha accept", [this](Context& own) { AcceptAll(own); });
  return listener_->local();
}

void LogServer::Close(Context& ctx) {
  gate_.Close(ctx);
  listener_.reset();
}

void LogServer::AcceptAll(Context& ctx) {
  while (ctx.Check().has_value()) {
    Result<std::unique_ptr<runtime::Stream>> stream = listener_->Accept(ctx);
    if (!stream.has_value()) {
      static_cast<void>(ctx.SleepFor(kAcceptPause));
      continue;
    }
    if (gate_.fiber_count() > kMostConnections) continue;
    Connection connection{
        .link = Link(*std::move(stream), milliseconds(node_.options.housekeeping_interval_ms)),
        .number = ++last_number_,
        .throttle = Throttle(node_.options)};
    ctx.executor().Spawn(gate_, "ha connection",
                         [this, connection = std::move(connection)](Context& own) mutable {
                           const Result<void> ended = Converse(own, connection);
                           RMQ_LOG(node_.runtime.log(), kDebug, "ha", "{}: {}",
                                   connection.link.peer().ToString(), ended.error().ToString());
                           node_.replicas.LinkClosed(connection.number);
                         });
  }
}

// Ends with an error.
Result<void> LogServer::Converse(Context& ctx, Connection& connection) {
  RMQ_TRY(const int64_t first, connection.link.ReadOffset(ctx));
  if (first != kLinkGreeting) {
    return ServeJavaSlave(ctx, node_, connection.link, connection.number, first);
  }
  RMQ_TRY(connection.link.WriteOffset(ctx, kLinkGreeting));
  runtime::Gate replier;
  const Result<void> ended = HearAll(ctx, connection, replier);
  replier.Close(ctx);
  return ended;
}

// HA-34: a fetch acknowledges when it comes, also while earlier ones wait for bytes. Ends with an
// error.
Result<void> LogServer::HearAll(Context& ctx, Connection& connection, runtime::Gate& replier) {
  for (;;) {
    Heard heard;
    RMQ_TRY(heard.question, connection.link.Receive(ctx));
    const Question& question = heard.question;
    const bool ahead = question.ahead && question.ask == Ask::kFetch;
    if (connection.ahead.size() > (ahead ? kMostFetchesAhead : 1)) {
      return Fail(ErrorCode::kInvalidArgument, "too many questions wait for their replies");
    }
    heard.admitted = Hear(ctx, connection, question, heard.reply);
    if (!ahead && connection.ahead.empty()) {
      RMQ_TRY(ReplyTo(ctx, connection, heard));
      continue;
    }
    connection.ahead.push_back(std::move(heard));
    if (connection.ahead.size() > 1) continue;
    ctx.executor().Spawn(replier, "ha replies", [this, &connection](Context& own) {
      while (!connection.ahead.empty() &&
             ReplyTo(own, connection, connection.ahead.front()).has_value()) {
        connection.ahead.pop_front();
      }
    });
  }
}

Result<void> LogServer::Hear(Context& ctx, Connection& connection, const Question& question,
                             Reply& reply) {
  if (const Result<void> known = CheckLinkVersion(question.version); !known.has_value()) {
    node_.Complain(fmt::format("{}: {}", question.member, known.error().message()));
    return known;
  }
  if (question.group != node_.identity.group) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("this is {}, not {}", node_.identity.group, question.group));
  }
  if (question.term > kLastTerm) return Fail(ErrorCode::kInvalidArgument, "there is no such term");
  RMQ_TRY(protocol_.OnQuestion(ctx, question, reply));
  if (question.follows && !node_.leads) return Fail(ErrorCode::kUnavailable, "it is no master");
  if (question.ask == Ask::kDescribe) return Describe(reply);
  if (question.ask != Ask::kFetch || HasNewEpoch(question)) return {};
  RMQ_TRY(CheckSameLog(question));
  const int64_t held = node_.log.held().value;
  if (question.end < 0 || question.end > question.from || question.from > held ||
      question.until < question.from) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its log ends at {}, before {}", held, question.from));
  }
  if (!question.follows) return {};
  node_.replicas.Report(question.member, {.link = connection.number,
                                          .peer = connection.link.peer(),
                                          .end = CommitLogOffset{question.end},
                                          .in_epoch = question.in_epoch,
                                          .whole = question.whole,
                                          .heard = ctx.Now()});
  return {};
}

Result<void> LogServer::Describe(Reply& reply) const {
  if (node_.cut_count % 2 == 1) return Fail(ErrorCode::kUnavailable, "its log is being cut");
  reply.log = node_.history();
  reply.deletions = node_.log.last_deletions();
  reply.has_messages = node_.log.has_messages();
  reply.file_size = node_.log.file_size();
  return {};
}

Result<void> LogServer::ReplyTo(Context& ctx, Connection& connection, Heard& heard) {
  Result<void> answered = heard.admitted;
  if (answered.has_value()) answered = Answer(ctx, connection, heard.question, heard.reply);
  if (!answered.has_value()) heard.reply = {.refusal = answered.error().ToString()};
  return connection.link.Send(ctx, std::move(heard.reply));
}

Result<void> LogServer::Answer(Context& ctx, Connection& connection, const Question& question,
                               Reply& reply) {
  if (question.ask != Ask::kVote) reply.term = node_.note.term;
  reply.master = node_.leads;
  if (!question.ahead) connection.sent_until = 0;
  if (question.ask == Ask::kChecksum) {
    if (question.from < 0 || question.until < 0 || question.until - question.from > kLargestFetch) {
      return Fail(ErrorCode::kInvalidArgument, "no checksum is made of such a range");
    }
    RMQ_TRY(reply.checksum, ChecksumOf(ctx, node_.log, question.from, question.until));
  } else if (question.ask == Ask::kFetch) {
    return Fetch(ctx, connection, question, reply);
  } else if (question.ask == Ask::kCheck) {
    RMQ_TRY(CheckSameLog(question));
    return node_.log.Check(ctx, CommitLogOffset{question.end});
  } else if (question.ask == Ask::kSnapshot) {
    RMQ_TRY(CheckSameLog(question));
    reply.body = node_.host.TakeSnapshot(ctx);
  } else if (question.ask == Ask::kOffsets) {
    reply.body = node_.host.UnloggedOffsets();
  }
  return {};
}

// Whether the log is still the one that the asker has compared its own with.
Result<void> LogServer::CheckSameLog(const Question& question) const {
  const int64_t id = node_.note.epochs.empty() ? 0 : node_.note.epochs.back().id;
  if (id == question.epoch_id && node_.cut_count % 2 == 0 && (node_.leads || !question.follows)) {
    return {};
  }
  return Fail(ErrorCode::kUnavailable, "its role has changed");
}

// DLEDGER-13: a leader's log is not cut within its term, so that the asker need not compare again.
bool LogServer::HasNewEpoch(const Question& question) const {
  return node_.options.dledger && question.follows && node_.leads &&
         question.term == node_.note.term &&
         (node_.changing_since.has_value() || node_.note.epochs.back().id != question.epoch_id);
}

Result<void> LogServer::Fetch(Context& ctx, Connection& connection, const Question& question,
                              Reply& reply) {
  reply.new_epoch = HasNewEpoch(question);
  if (reply.new_epoch) return {};
  RMQ_TRY(CheckSameLog(question));
  store::ReplicatedLog& log = node_.log;
  const CommitLogOffset from{std::max(question.from, connection.sent_until)};
  if (question.follows) {
    Context held = ctx.WithTimeout(kFetchHold);
    static_cast<void>(log.WaitBeyond(held, from));
  }
  RMQ_TRY(const int64_t most, connection.throttle.Admit(ctx, kLargestFetch));
  const uint64_t cut_count = node_.cut_count;
  store::ReplicatedLog::Deletions deletions = log.DeletionsAt(from);
  const int64_t until = std::min({question.until, deletions.next.value, log.held().value});
  if (until > from.value) {
    const Result<Bytes> read = log.Read(ctx, from, std::min(most, until - from.value));
    if (!read.has_value() && read.error().code() == ErrorCode::kIoError) {
      static_cast<void>(log.Check(ctx, CommitLogOffset{question.end}));
    }
    RMQ_TRY(reply.body, read);
    connection.throttle.Sent(ctx.Now(), reply.body.size());
  }
  if (HasNewEpoch(question)) {
    reply = {.new_epoch = true};
    return {};
  }
  RMQ_TRY(CheckSameLog(question));
  if (cut_count != node_.cut_count) return Fail(ErrorCode::kUnavailable, "its log was cut");
  if (question.ahead) connection.sent_until = from.value + std::ssize(reply.body.view());
  reply.deleted = std::move(deletions.topics);
  reply.log = {.epochs = {}, .begin = log.begin().value, .end = log.held().value};
  reply.sync = log.NeedsSync(from);
  reply.committed = log.committed().value;
  reply.state_id = node_.host.StateId();
  return {};
}

}  // namespace rmq::ha
