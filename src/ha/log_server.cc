#include "ha/log_server.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"
#include "base/sim_assert.h"
#include "ha/extract_copier.h"
#include "ha/java_wire.h"
#include "ha/safety_net.h"
#include "runtime/acceptor.h"
#include "runtime/log_event.h"
#include "runtime/secure_network.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"

namespace rmq::ha {
namespace {

constexpr size_t kMaxConnections = 256;
// HA-39. A spare replica gets bytes at most so often, unless a large reply is waiting.
constexpr milliseconds kSpareReplyInterval{1};
constexpr int64_t kLargeReplyBytes = kMaxFetchBytes / 4;

}  // namespace

Result<uint32_t> ChecksumOf(Context& ctx, store::ReplicatedLog& log, int64_t from, int64_t until) {
  uint32_t crc = 0;
  while (from < until) {
    RMQ_TRY(const Bytes bytes,
            log.Read(ctx, CommitLogOffset{from}, std::min(until - from, kMaxFetchBytes)));
    crc = wire::Crc32(crc, bytes.view());
    from += static_cast<int64_t>(bytes.size());
  }
  return crc;
}

Result<int64_t> Throttle::Admit(Context& ctx, int64_t wanted) {
  if (!options_.flow_control) return wanted;
  if (next_ > ctx.Now()) RMQ_TRY(ctx.SleepUntil(next_));
  // Sends at most 100 ms worth of bytes at a time, so that the pauses don't time out the peer.
  return std::clamp<int64_t>(options_.max_bytes_in_second / 10, 1, wanted);
}

void Throttle::Sent(Tick now, size_t size) {
  const int64_t rate = std::max<int64_t>(options_.max_bytes_in_second, 1);
  next_ = now + nanoseconds(seconds(size)) / rate;
}

Result<Endpoint> LogServer::Listen(Context& ctx, Endpoint at) {
  RMQ_TRY(listener_,
          runtime::ListenFor(ctx, node_.runtime.network(), runtime::Protocol::kReplication, at));
  ctx.executor().Spawn(gate_, "ha accept", [this](Context& own) {
    runtime::AcceptAll(own, *listener_, node_.runtime.log(),
                       {.area = "ha", .admit = std::bind_front(&LogServer::TakeConnection, this)});
  });
  return listener_->local();
}

void LogServer::Close(Context& ctx) {
  gate_.Close(ctx);
  listener_.reset();
}

bool LogServer::TakeConnection(std::unique_ptr<runtime::Stream> stream) {
  if (gate_.fiber_count() > kMaxConnections) return false;
  Connection connection{
      .link = Link(std::move(stream), milliseconds(node_.options.housekeeping_interval_ms)),
      .number = ++last_number_,
      .throttle = Throttle(node_.options)};
  return node_.runtime.executor().Spawn(
      gate_, "ha connection", [this, connection = std::move(connection)](Context& own) mutable {
        const Result<void> ended = Serve(own, connection);
        RMQ_LOG(node_.runtime.log(), kDebug, "ha", "{}: {}", connection.link.peer().ToString(),
                ended.error().ToString());
        EndConnection(connection);
      });
}

void LogServer::EndConnection(const Connection& connection) {
  node_.NoteCommits();
  for (const auto& [name, replica] : node_.replicas.all()) {
    if (replica.link == connection.number) node_.NoteSeen(replica.member.id, replica.end.value);
  }
  node_.replicas.LinkClosed(connection.number);
}

// Always returns an error.
Result<void> LogServer::Serve(Context& ctx, Connection& connection) {
  RMQ_TRY(LinkAuthenticator::Arrival arrival, node_.authenticator.Accept(ctx, connection.link));
  if (arrival.java_offset.has_value()) {
    return ServeJavaSlave(ctx, node_, connection.link, connection.number, *arrival.java_offset);
  }
  runtime::Gate replier;
  const Result<void> ended =
      ReceiveRequests(ctx, connection, std::move(arrival.first_request), replier);
  replier.Close(ctx);
  return ended;
}

// HA-34: a fetch counts as an acknowledgement as soon as it arrives, even while earlier fetches
// still wait for bytes. Always returns an error.
Result<void> LogServer::ReceiveRequests(Context& ctx, Connection& connection,
                                        std::optional<Request> received, runtime::Gate& replier) {
  for (;;) {
    PendingRequest pending;
    if (received.has_value()) {
      pending.request = *std::exchange(received, std::nullopt);
    } else {
      RMQ_TRY(pending.request, connection.link.ReceiveRequest(ctx));
    }
    const Request& request = pending.request;
    const bool pipelined = request.pipelined && request.type == RequestType::kFetch;
    if (connection.pipelined.size() > (pipelined ? kMaxPipelinedFetches : 1)) {
      return Fail(ErrorCode::kInvalidArgument, "too many requests are in flight");
    }
    pending.admitted = Admit(ctx, connection, request, pending.reply);
    if (!pipelined && connection.pipelined.empty()) {
      RMQ_TRY(ReplyTo(ctx, connection, pending));
      continue;
    }
    connection.pipelined.push_back(std::move(pending));
    if (connection.pipelined.size() > 1) continue;
    ctx.executor().Spawn(replier, "ha replies", [this, &connection](Context& own) {
      while (!connection.pipelined.empty() &&
             ReplyTo(own, connection, connection.pipelined.front()).has_value()) {
        connection.pipelined.pop_front();
      }
    });
  }
}

Result<void> LogServer::Admit(Context& ctx, Connection& connection, const Request& request,
                              Reply& reply) {
  if (const auto known = AgreeOnLinkVersion(request.version, request.newest_version);
      !known.has_value()) {
    node_.WarnOfPeer(fmt::format("{}: {}", request.member, known.error().message()));
    return Fail(known.error());
  }
  RMQ_TRY(CheckSameGroup(request));
  if (request.term > kMaxTerm) return Fail(ErrorCode::kInvalidArgument, "there is no such term");
  if (request.sender.has_value()) connection.member = request.sender->member;
  if (!connection.member.has_value()) {
    return Fail(ErrorCode::kInvalidArgument, "the first request must name its sender");
  }
  LookForTwin(*connection.member, request, ctx.Now());
  if (request.sender.has_value()) node_.Hear(*request.sender);
  if (request.type == RequestType::kVote || request.type == RequestType::kSaved) {
    reply.sender = node_.Introduce();
  }
  RMQ_BUGGIFY_PAUSE(ctx, "ha: a member's request is examined late");
  RMQ_TRY(mode_.OnRequest(ctx, request, reply));
  if (request.from_replica && !node_.leads) return Fail(ErrorCode::kUnavailable, "it is no master");
  if (request.type == RequestType::kDescribe) {
    // CONTROLLER-21: the follower takes this id before it fetches.
    if (reply.broker_id > 0) {
      connection.member->broker_id = reply.broker_id;
      connection.member->id = fmt::to_string(reply.broker_id);
    }
    return Describe(reply);
  }
  if (request.type != RequestType::kFetch || mode_.HasNewEpoch(request)) return {};
  RMQ_TRY(CheckSameLog(request));
  const int64_t offered = node_.log.offered().value;
  if (request.end < 0 || request.end > request.from || request.from > offered ||
      request.until < request.from) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its log ends at {}, before {}", offered, request.from));
  }
  if (request.from_replica) ReportReplica(connection, request, ctx.Now());
  return {};
}

// HA-62.
Result<void> LogServer::CheckSameGroup(const Request& request) {
  const Identity& own = node_.identity;
  if (request.group != own.group) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("this is {}, not {}", own.group, request.group));
  }
  if (!request.sender.has_value() || request.sender->cluster == own.place.cluster) return {};
  RMQ_REACHED("ha: a broker of another cluster is refused");
  const std::string why =
      fmt::format("brokerClusterName is {} at {}, and {} at {}", request.sender->cluster,
                  request.sender->member.address, own.place.cluster, own.place.address);
  node_.WarnOfPeer("a broker of another cluster is refused: " + why);
  return Fail(ErrorCode::kInvalidArgument, why);
}

// ROLE-12. OperatorMode reports two masters.
void LogServer::LookForTwin(const RosterEntry& member, const Request& request, Tick now) {
  std::optional<std::string> twins;
  if (request.member == node_.identity.member) {
    twins = node_.twins.HearOwnIdentity(member, node_.identity.place.address, now);
  } else if (member.broker_id != 0) {
    twins = node_.twins.Hear(member, now);
  }
  if (!twins.has_value() || !node_.IsNewWarning(*twins)) return;
  RMQ_REACHED("ha: two brokers have one identity");
  RMQ_LOG_EVENT(node_.runtime.log(), kWarn, "ha", "cluster.duplicate-identity", "{}", *twins);
}

void LogServer::ReportReplica(Connection& connection, const Request& request, Tick now) {
  RMQ_ASSERT(node_.leads);
  mode_.AssertAdmitted(request);
  RMQ_ASSERT(!node_.reconfiguring_since.has_value());
  if (!std::exchange(connection.in_roster, true)) {
    // One of our brokers may have taken the place of a Java slave.
    const std::string ip = connection.link.peer().ip.ToString();
    if (!node_.replicas.all().contains(ip)) {
      std::erase_if(node_.state.roster, [&](const RosterEntry& entry) { return entry.id == ip; });
    }
    AddToRoster(node_.state.roster, *connection.member);
    AddToRoster(node_.state.roster, node_.OwnEntry());
  }
  if (request.notes.has_value()) connection.notes = std::make_shared<MemberNotes>(*request.notes);
  // In controller mode, elections and operators know a member by different names.
  node_.NoteDiskOf(request.member, request.disk_full.value_or(false), now);
  node_.NoteDiskOf(connection.member->id, request.disk_full.value_or(false), now);
  node_.replicas.Report(request.member, {.link = connection.number,
                                         .peer = connection.link.peer(),
                                         .member = *connection.member,
                                         .end = CommitLogOffset{request.end},
                                         .in_epoch = request.in_epoch,
                                         .log_intact = request.log_intact,
                                         .headroom = request.headroom,
                                         .is_stopping = request.stopping.value_or(false),
                                         .is_registered = request.registered,
                                         .notes = connection.notes,
                                         .heard = now});
  connection.is_spare = node_.replicas.IsSpare(request.member) &&
                        !RMQ_BUGGIFY("ha: a spare replica is served at once");
}

Result<void> LogServer::Describe(Reply& reply) const {
  if (node_.truncation_count % 2 == 1) return Fail(ErrorCode::kUnavailable, "its log is being cut");
  reply.log = node_.history();
  reply.deletions = node_.log.last_deletions();
  reply.log_intact = !node_.integrity.is_suspect();
  reply.has_messages = node_.log.has_messages();
  reply.file_size = node_.log.file_size();
  reply.sender = node_.Introduce();
  reply.loss_is_recent = node_.host.LossIsRecent();
  return {};
}

Result<void> LogServer::ReplyTo(Context& ctx, Connection& connection, PendingRequest& pending) {
  Result<void> answered = pending.admitted;
  if (answered.has_value()) answered = Answer(ctx, connection, pending.request, pending.reply);
  if (!answered.has_value()) pending.reply = {.refusal = answered.error().ToString()};
  return connection.link.SendReply(ctx, std::move(pending.reply));
}

Result<void> LogServer::Answer(Context& ctx, Connection& connection, const Request& request,
                               Reply& reply) {
  if (request.type != RequestType::kVote) reply.term = node_.state.term;
  reply.master |= node_.leads;
  if (!request.pipelined) connection.sent_until = 0;
  if (request.type == RequestType::kChecksum) {
    if (request.from < 0 || request.until < 0 || request.until - request.from > kMaxFetchBytes) {
      return Fail(ErrorCode::kInvalidArgument, "no checksum is made of such a range");
    }
    RMQ_TRY(reply.checksum, ChecksumOf(ctx, node_.log, request.from, request.until));
  } else if (request.type == RequestType::kFetch) {
    return Fetch(ctx, connection, request, reply);
  } else if (request.type == RequestType::kCheck) {
    RMQ_TRY(CheckSameLog(request));
    return node_.log.Check(ctx, CommitLogOffset{request.end});
  } else if (request.type == RequestType::kSnapshot) {
    RMQ_TRY(reply.body, TakeSnapshot(ctx, request));
  } else if (request.type == RequestType::kSaved) {
    return AnswerSaved(ctx, node_, request, reply);
  } else if (request.type == RequestType::kExtract) {
    return AnswerExtract(ctx, node_, request, reply);
  } else if (request.type == RequestType::kOffsets) {
    reply.body = node_.host.UnloggedOffsets();
  } else if (request.type == RequestType::kQueueEnds) {
    RMQ_TRY(CheckSameLog(request));
    reply.log.begin = node_.log.begin().value;
    reply.body = Bytes::Copy(wire::ToJson(ExpiredQueues{node_.log.ExpiredQueues()}));
  }
  return {};
}

// META-8. A new leader may know of fewer commits than its follower, where their records may have
// expired.
Result<Bytes> LogServer::TakeSnapshot(Context& ctx, const Request& request) {
  RMQ_TRY(CheckSameLog(request));
  RMQ_TRY(node_.host.CheckTables());
  if (request.from_replica) {
    if (node_.log.writing() == store::Writing::kRefused) {
      node_.log.Commit(CommitLogOffset{request.until});
    }
    RMQ_BUGGIFY_PAUSE(ctx, "ha: a snapshot is taken late");
    RMQ_TRY(node_.host.ApplyCommitted(ctx));
    RMQ_TRY(CheckSameLog(request));
  }
  return node_.host.TakeSnapshot(ctx);
}

// Fails unless this is still the log that the sender compared its own with.
Result<void> LogServer::CheckSameLog(const Request& request) const {
  const int64_t id = node_.state.epochs.empty() ? 0 : node_.state.epochs.back().id;
  if (id == request.epoch_id && node_.truncation_count % 2 == 0 &&
      (node_.leads || !request.from_replica)) {
    return {};
  }
  return Fail(ErrorCode::kUnavailable, "its role has changed");
}

// Each reply wakes a replica, and its acknowledgement wakes this broker. So a replica for which no
// commit waits gets fewer and larger replies.
void LogServer::AwaitBytes(Context& ctx, const Connection& connection, CommitLogOffset from) {
  Context held = ctx.WithTimeout(kMaxFetchWait);
  const Tick due = connection.last_bytes_sent + kSpareReplyInterval;
  if (connection.is_spare && ctx.Now() < due && node_.log.offered() - from < kLargeReplyBytes) {
    RMQ_REACHED("ha: bytes gather for a replica that no commit waits for");
    static_cast<void>(held.SleepUntil(due));
    if (!node_.leads) return;
  }
  static_cast<void>(node_.log.WaitBeyond(held, from));
}

Result<void> LogServer::Fetch(Context& ctx, Connection& connection, const Request& request,
                              Reply& reply) {
  reply.new_epoch = mode_.HasNewEpoch(request);
  if (reply.new_epoch) return {};
  RMQ_TRY(CheckSameLog(request));
  store::ReplicatedLog& log = node_.log;
  const CommitLogOffset from{std::max(request.from, connection.sent_until)};
  if (request.from_replica) AwaitBytes(ctx, connection, from);
  RMQ_TRY(const int64_t max_bytes, connection.throttle.Admit(ctx, kMaxFetchBytes));
  const uint64_t truncation_count = node_.truncation_count;
  store::ReplicatedLog::Deletions deletions = log.DeletionsAt(from);
  const int64_t until = std::min({request.until, deletions.next.value, log.offered().value});
  if (until > from.value) {
    const Result<Bytes> read = log.Read(ctx, from, std::min(max_bytes, until - from.value));
    if (!read.has_value() && read.error().code() == ErrorCode::kIoError) {
      static_cast<void>(log.Check(ctx, CommitLogOffset{request.end}));
    }
    RMQ_TRY(reply.body, read);
    connection.throttle.Sent(ctx.Now(), reply.body.size());
    connection.last_bytes_sent = ctx.Now();
  }
  RMQ_BUGGIFY_PAUSE(ctx, "ha: the log changes during a fetch");
  if (mode_.HasNewEpoch(request)) {
    reply = {.new_epoch = true};
    return {};
  }
  RMQ_TRY(CheckSameLog(request));
  if (truncation_count != node_.truncation_count) {
    return Fail(ErrorCode::kUnavailable, "its log was cut");
  }
  if (request.pipelined) connection.sent_until = from.value + std::ssize(reply.body.view());
  reply.deleted = std::move(deletions.topics);
  reply.log = {.epochs = {}, .begin = log.begin().value, .end = log.offered().value};
  reply.sync = log.NeedsSync(from);
  if (request.headroom.has_value()) reply.headroom = mode_.MajorityHeadroom(ctx.Now());
  if (node_.leads && log.disk().Plan().refuses()) reply.disk_full = true;
  reply.committed = log.committed().value;
  RMQ_ASSERT(reply.committed <= reply.log.end);
  RMQ_ASSERT(std::ssize(reply.body.view()) <= kMaxFetchBytes);
  RMQ_SIM_ASSERT(!request.from_replica || reply.body.size() == 0 ||
                 from.value + std::ssize(reply.body.view()) <= reply.log.end);
  // A reply ends with its epoch, and in front of the next deletion of a topic.
  RMQ_SIM_ASSERT(reply.body.size() == 0 || from.value + std::ssize(reply.body.view()) <=
                                               std::min(request.until, deletions.next.value));
  reply.state_id = node_.host.StateId();
  if (connection.roster_sent != node_.state.roster) {
    reply.roster = connection.roster_sent = node_.state.roster;
  }
  return {};
}

}  // namespace rmq::ha
