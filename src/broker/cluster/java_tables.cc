#include "broker/cluster/java_tables.h"

#include <algorithm>
#include <array>
#include <map>
#include <string>
#include <utility>

namespace rmq::broker {
namespace {

using wire::RequestCode;

constexpr seconds kJavaTablesInterval{2};
constexpr seconds kJavaTablesTimeout{5};

class JavaTables {
 public:
  JavaTables(ha::Node& node, remoting::Client& client, Metadata& metadata, const ha::Member& master)
      : node_(node), client_(client), metadata_(metadata), master_(master) {}

  Result<void> CopyOnce(Context& ctx) {
    const std::array<std::pair<RequestCode, StateMachine*>, 3> tables = {
        {{RequestCode::kGetAllTopicConfig, &metadata_.topics()},
         {RequestCode::kGetAllSubscriptionGroupConfig, &metadata_.groups()},
         {RequestCode::kGetAllConsumerOffset, &metadata_.cursors()}}};
    for (const auto& [code, table] : tables) {
      RMQ_TRY(const Bytes json, Ask(ctx, code));
      if (json.text() == taken_[code]) continue;
      // Its log may have our records from the time before it took the store over.
      const CommitLogOffset end =
          std::max(node_.log.written(), CommitLogOffset{master_.java_log.end});
      RMQ_TRY(table->Restore(ctx, json.text(), end));
      metadata_.log().ChangedOutsideLog();
      taken_[code] = json.text();
    }
    RMQ_TRY(const Bytes delays, Ask(ctx, RequestCode::kGetAllDelayOffset));
    // Brokers before 5.0 have no timers.
    const Result<Bytes> timers = Ask(ctx, RequestCode::kGetTimerCheckPoint);
    return metadata_.deliveries().TakeJavas(
        ctx, metadata_.directory(), delays.text(),
        timers.has_value() ? std::optional(timers->text()) : std::nullopt);
  }

 private:
  Result<Bytes> Ask(Context& ctx, RequestCode code) {
    Context timed = ctx.WithTimeout(kJavaTablesTimeout);
    RMQ_TRY(const auto answer, client_.Call(timed, master_.address, wire::MakeRequest(code)));
    if (answer.response_code() == wire::ResponseCode::kSuccess) return answer.body;
    return Fail(ErrorCode::kRejected, answer.remark);
  }

  ha::Node& node_;
  remoting::Client& client_;
  Metadata& metadata_;
  const ha::Member& master_;
  std::map<RequestCode, std::string> taken_;
};

}  // namespace

void FollowJavaTables(Context& ctx, ha::Node& node, remoting::Client& client, Metadata& metadata,
                      const ha::Member& master) {
  constexpr int kFailuresBeforeWarning = 10;
  JavaTables tables(node, client, metadata, master);
  for (int failures = 0;;) {
    const Result<void> copied = tables.CopyOnce(ctx);
    if (!ctx.SleepFor(kJavaTablesInterval).has_value()) return;
    failures = copied.has_value() ? 0 : failures + 1;
    if (failures != kFailuresBeforeWarning) continue;
    RMQ_LOG(node.runtime.log(), kWarn, "ha", "the tables of the master at {} are not copied: {}",
            master.address, copied.error().ToString());
  }
}

}  // namespace rmq::broker
