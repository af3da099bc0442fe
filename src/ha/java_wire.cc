#include "ha/java_wire.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/marks.h"
#include "ha/log_copier.h"
#include "ha/log_server.h"
#include "ha/mode.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

constexpr size_t kFrameHeadSize = 12;
// Java's slaves read into a buffer of 4 MiB.
constexpr int64_t kMaxFrameBytes = (4 << 20) - kFrameHeadSize;

// The connection of one Java slave. One fiber sends the log, and another receives the slave's
// reports.
class JavaSlave {
 public:
  JavaSlave(Node& node, Link& link, uint64_t number, int64_t next)
      : node_(node),
        link_(link),
        number_(number),
        next_(next),
        truncation_count_(node.truncation_count),
        // A Java slave sends no name, so two slaves at one IP address count as one.
        member_{.id = link.peer().ip.ToString()} {}

  Result<void> Send(Context& ctx) {
    Throttle throttle(node_.options);
    for (;;) {
      {
        Context idle = ctx.WithTimeout(milliseconds(node_.options.heartbeat_interval_ms));
        static_cast<void>(node_.log.WaitBeyond(idle, CommitLogOffset{next_}));
      }
      const int64_t batch =
          std::clamp<int64_t>(node_.options.transfer_batch_size, 1, kMaxFrameBytes);
      RMQ_TRY(const int64_t max_bytes, throttle.Admit(ctx, batch));
      Bytes bytes;
      if (node_.log.held().value > next_) {
        RMQ_TRY(bytes, node_.log.Read(ctx, CommitLogOffset{next_}, max_bytes));
      }
      RMQ_TRY(CheckMaster());
      std::string head;
      AppendBigEndian(head, next_);
      AppendBigEndian(head, static_cast<int32_t>(bytes.size()));
      next_ += static_cast<int64_t>(bytes.size());
      throttle.Sent(ctx.Now(), bytes.size());
      RMQ_TRY(link_.Write(ctx, AsBytes(head), bytes.view()));
    }
  }

  Result<void> ReceiveReports(Context& ctx, int64_t report) {
    for (bool is_first = true;; is_first = false) {
      RMQ_TRY(CheckMaster());
      if (report < 0 || report > next_) {
        return Fail(
            ErrorCode::kInvalidArgument,
            fmt::format("it reports offset {}, but was only sent the log up to {}", report, next_));
      }
      // A port scanner sends 8 bytes, too, but never a second report.
      if (!is_first) AddToRoster(node_.state.roster, member_);
      node_.replicas.Report(member_.id, {.link = number_,
                                         .peer = link_.peer(),
                                         .member = member_,
                                         .java = true,
                                         .end = CommitLogOffset{report},
                                         .heard = ctx.Now()});
      RMQ_TRY(report, link_.ReadOffset(ctx));
    }
  }

 private:
  Result<void> CheckMaster() const {
    if (node_.leads && node_.truncation_count == truncation_count_) return {};
    return Fail(ErrorCode::kUnavailable, "this broker is not the master");
  }

  Node& node_;
  Link& link_;
  const uint64_t number_;
  int64_t next_;
  const uint64_t truncation_count_;
  const RosterEntry member_;
};

}  // namespace

Result<void> ServeJavaSlave(Context& ctx, Node& node, Link& link, uint64_t number, int64_t first) {
  RMQ_TRY(node.mode->AdmitJavaSlave());
  const History own = node.history();
  if (first != 0 && (first < own.begin || first > own.end)) {
    RMQ_REACHED("ha: a Java slave reports an offset outside of the log");
    node.WarnOfPeer(fmt::format(
        "{} is refused: it is no broker, or an Apache slave whose log ends at {}, outside of this "
        "log ({} to {}); {}",
        link.peer().ip.ToString(), first, own.begin, own.end, kKeepBothStoresAdvice));
    return Fail(ErrorCode::kInvalidArgument, "its log is unrelated to this one");
  }
  JavaSlave slave(node, link, number, std::max(first, own.begin));
  runtime::Cancellation ended;
  Context both = ctx.WithCancellation(ended);
  runtime::TaskGroup group(both);
  group.Spawn("ha send", [&](Context& sending) {
    static_cast<void>(slave.Send(sending));
    ended.Cancel();
  });
  const Result<void> taken = slave.ReceiveReports(both, first);
  ended.Cancel();
  group.Wait();
  return taken;
}

Result<void> FollowJavaMaster(Context& ctx, Node& node, runtime::Cancellation& stop,
                              const Member& master) {
  RMQ_TRY(node.log.Settle(ctx));
  if (node.log.written().value > master.java_log.end) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its log ends at {}, before this one; {}", master.java_log.end,
                            kKeepBothStoresAdvice));
  }
  node.state.epochs.clear();  // A Java master has no epochs.
  RMQ_TRY(node.Save(ctx));
  RMQ_TRY(SkipToSourceBegin(ctx, node, master.java_log.begin));
  RecordAssembler assembler(node.log);
  // HA-31: a Java master answers offset 0 with its last file only, so this slave asks for offset 1.
  // The skipped byte is the top byte of a record's size, which is 0.
  if (assembler.next() == 0 && master.java_log.end > 0) {
    RMQ_TRY(assembler.Add(ctx, std::array{std::byte{0}}));
  }
  Context net = ctx.WithCancellation(stop);
  RMQ_TRY(Link link,
          Link::Connect(net, node.runtime.network(), master.ha_address,
                        milliseconds(node.options.housekeeping_interval_ms), assembler.next()));
  node.source_begin = CommitLogOffset{INT64_MAX};
  std::vector<std::byte> body;
  for (;;) {
    std::array<std::byte, kFrameHeadSize> head{};
    RMQ_TRY(link.Read(net, head));
    const auto offset = LoadBigEndian<int64_t>(head.data());
    const auto size = LoadBigEndian<int32_t>(head.data() + sizeof offset);
    if (offset != assembler.next() || size < 0 || size > kMaxFrameBytes) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("it sent {} bytes at offset {}, but offset {} was expected", size,
                              offset, assembler.next()));
    }
    body.resize(static_cast<size_t>(size));
    RMQ_TRY(link.Read(net, body));
    RMQ_TRY(assembler.Add(ctx, body));
    if (!node.source.has_value()) {
      node.WarnOnce({});
      RMQ_LOG(node.runtime.log(), kInfo, "ha", "copying the log of Apache's master {}",
              master.ha_address);
    }
    node.source = {.address = master.ha_address, .end = node.log.written(), .heard = ctx.Now()};
    node.copy_rate.Record(ctx.Now(), node.log.written());
    RMQ_TRY(link.WriteOffset(net, node.log.held().value));
  }
}

}  // namespace rmq::ha
