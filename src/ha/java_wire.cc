#include "ha/java_wire.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "base/marks.h"
#include "ha/log_copier.h"
#include "ha/log_server.h"
#include "runtime/gate.h"

namespace rmq::ha {
namespace {

constexpr size_t kFrameHeadSize = 12;
// Java's slaves read into a buffer of 4 MiB.
constexpr int64_t kLargestFrame = (4 << 20) - kFrameHeadSize;

// One connection of a slave: a fiber sends, another takes the reports.
class JavaSlave {
 public:
  JavaSlave(Node& node, Link& link, uint64_t number, int64_t next)
      : node_(node), link_(link), number_(number), next_(next), cut_count_(node.cut_count) {}

  Result<void> Send(Context& ctx) {
    Throttle throttle(node_.options);
    for (;;) {
      {
        Context idle = ctx.WithTimeout(milliseconds(node_.options.heartbeat_interval_ms));
        static_cast<void>(node_.log.WaitBeyond(idle, CommitLogOffset{next_}));
      }
      const int64_t batch =
          std::clamp<int64_t>(node_.options.transfer_batch_size, 1, kLargestFrame);
      RMQ_TRY(const int64_t most, throttle.Admit(ctx, batch));
      Bytes bytes;
      if (node_.log.held().value > next_) {
        RMQ_TRY(bytes, node_.log.Read(ctx, CommitLogOffset{next_}, most));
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

  Result<void> TakeReports(Context& ctx, int64_t report) {
    for (;;) {
      RMQ_TRY(CheckMaster());
      if (report < 0 || report > next_) {
        return Fail(ErrorCode::kInvalidArgument,
                    fmt::format("it reports {}, and was sent the log up to {}", report, next_));
      }
      // It has no name. Two slaves at one address count as one.
      node_.replicas.Report(link_.peer().ip.ToString(), {.link = number_,
                                                         .peer = link_.peer(),
                                                         .end = CommitLogOffset{report},
                                                         .heard = ctx.Now()});
      RMQ_TRY(report, link_.ReadOffset(ctx));
    }
  }

 private:
  Result<void> CheckMaster() const {
    if (node_.leads && node_.cut_count == cut_count_) return {};
    return Fail(ErrorCode::kUnavailable, "this broker is no master");
  }

  Node& node_;
  Link& link_;
  const uint64_t number_;
  int64_t next_;
  const uint64_t cut_count_;
};

}  // namespace

Result<void> ServeJavaSlave(Context& ctx, Node& node, Link& link, uint64_t number, int64_t first) {
  if (node.options.dledger) return Fail(ErrorCode::kInvalidArgument, "no member of the group");
  const History own = node.history();
  if (first != 0 && (first < own.begin || first > own.end)) {
    RMQ_REACHED("ha: a Java slave names a place outside of the log");
    node.Complain(fmt::format(
        "the log of the slave at {} ends at {}, outside of this one, {} to {}: it is not served; "
        "start it with an empty store",
        link.peer().ip.ToString(), first, own.begin, own.end));
    return Fail(ErrorCode::kInvalidArgument, "its log is another one");
  }
  JavaSlave slave(node, link, number, std::max(first, own.begin));
  runtime::Cancellation ended;
  Context both = ctx.WithCancellation(ended);
  runtime::TaskGroup group(both);
  group.Spawn("ha send", [&](Context& sending) {
    static_cast<void>(slave.Send(sending));
    ended.Cancel();
  });
  const Result<void> taken = slave.TakeReports(both, first);
  ended.Cancel();
  group.Wait();
  return taken;
}

Result<void> FollowJavaMaster(Context& ctx, Node& node, runtime::Cancellation& stop,
                              const Member& master) {
  RMQ_TRY(node.log.Settle(ctx));
  if (node.log.written().value > master.java_log.end) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("its log ends at {}, before this one; make this broker the master, or "
                            "start it with an empty store",
                            master.java_log.end));
  }
  node.note.epochs.clear();  // Java's master keeps none.
  RMQ_TRY(node.Save(ctx));
  RMQ_TRY(ReachBegin(ctx, node, master.java_log.begin));
  Inflow inflow(node.log);
  // HA-31: to 0 Java answers with its last file. The first byte of a log is the top byte of a size.
  if (inflow.next() == 0 && master.java_log.end > 0) {
    RMQ_TRY(inflow.Add(ctx, std::array{std::byte{0}}));
  }
  Context net = ctx.WithCancellation(stop);
  RMQ_TRY(Link link,
          Link::Connect(net, node.runtime.network(), master.ha_address,
                        milliseconds(node.options.housekeeping_interval_ms), inflow.next()));
  node.source_begin = CommitLogOffset{INT64_MAX};
  std::vector<std::byte> body;
  for (;;) {
    std::array<std::byte, kFrameHeadSize> head{};
    RMQ_TRY(link.Read(net, head));
    const auto offset = LoadBigEndian<int64_t>(head.data());
    const auto size = LoadBigEndian<int32_t>(head.data() + sizeof offset);
    if (offset != inflow.next() || size < 0 || size > kLargestFrame) {
      return Fail(ErrorCode::kCorruption,
                  fmt::format("it sends {} bytes at {}, and this log goes on at {}", size, offset,
                              inflow.next()));
    }
    body.resize(static_cast<size_t>(size));
    RMQ_TRY(link.Read(net, body));
    RMQ_TRY(inflow.Add(ctx, body));
    node.source = {.address = master.ha_address, .end = node.log.written(), .heard = ctx.Now()};
    node.copying.Note(ctx.Now(), node.log.written());
    RMQ_TRY(link.WriteOffset(net, node.log.held().value));
  }
}

}  // namespace rmq::ha
