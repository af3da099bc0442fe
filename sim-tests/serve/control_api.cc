#include "serve/control_api.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "arguments.h"

namespace rmq::simtest {
namespace {

constexpr std::string_view kFaultsPath = "/faults/";
constexpr auto kOtherPaths =
    std::to_array<std::string_view>({"/report", "/heal", "/advance", "/wait", "/reset"});
constexpr hours kLongestFault{1};
constexpr seconds kLongestPause{60};  // Heal can't end one.
// SERVE-19. A jump costs nothing, but ends each silent connection and each leadership.
constexpr seconds kLongestHurry{60};
// Followers apply all that is committed first. Else a new leader's leases would miss the jump.
constexpr seconds kHurryBeforeJump{5};
// The timeouts that a jump of time has made due take effect within this time.
constexpr milliseconds kTimeToNoticeJump{200};

http::Response JsonResponse(int status, std::string json) {
  return {.status = status, .headers = {{"Content-Type", "application/json"}}, .body = json + "\n"};
}

http::Response FieldResponse(int status, std::string_view field, std::string_view text) {
  Results results;
  results.Put(field, text);
  return JsonResponse(status, results.Finish());
}

http::Response ResponseOf(const Result<std::string>& done) {
  if (done.has_value()) return FieldResponse(200, "done", *done);
  const ErrorCode code = done.error().code();
  const bool is_wrong = code == ErrorCode::kInvalidArgument || code == ErrorCode::kNotFound;
  return FieldResponse(is_wrong ? 400 : 409, "error", done.error().message());
}

Result<void> CheckParameters(const http::Request& request,
                             const std::vector<std::string_view>& known) {
  if (!request.body.empty()) {
    return Fail(ErrorCode::kInvalidArgument, "parameters belong in the query, not in the body");
  }
  for (const auto& [name, value] : request.query) {
    if (std::ranges::count(known, name) > 0) continue;
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("{} has no parameter {:?}; it has [{}]", request.path, name,
                            fmt::join(known, ", ")));
  }
  return {};
}

Result<nanoseconds> SecondsOf(const http::Request& request, std::string_view otherwise,
                              nanoseconds most) {
  const std::string_view text = request.parameter("seconds").value_or(otherwise);
  const auto duration = ParseSeconds(text, most);
  if (duration.has_value() && duration->count() > 0) return *duration;
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("seconds={:?}: a number above 0, up to {}", text, most / seconds(1)));
}

}  // namespace

http::Response ControlApi::Handle(Context& ctx, const http::Request& request) {
  // Any page in a browser could send requests to loopback.
  if (request.header("Origin").has_value()) {
    return FieldResponse(403, "error", "requests of web pages are refused");
  }
  const std::string& path = request.path;
  const auto names = RandomFaultNames();
  const auto kind = path.starts_with(kFaultsPath)
                        ? std::ranges::find(names, path.substr(kFaultsPath.size()))
                        : names.end();
  if (kind == names.end() && std::ranges::count(kOtherPaths, path) == 0) {
    return FieldResponse(404, "error",
                         fmt::format("there are GET /report, POST /heal, POST /advance, POST "
                                     "/wait, POST /reset, and POST /faults/KIND with the kinds {}",
                                     fmt::join(names, ", ")));
  }
  if (const std::string method = path == "/report" ? "GET" : "POST"; request.method != method) {
    http::Response refusal = FieldResponse(405, "error", fmt::format("{} takes {}", path, method));
    refusal.headers.emplace_back("Allow", method);
    return refusal;
  }
  if (path == "/report") {
    Results results;
    parts_.report().PutInto(results);
    return JsonResponse(200, results.Finish());
  }
  if (path == "/wait") return ResponseOf(Wait(ctx, request));
  const auto alone = one_change_.Lock(ctx);
  if (!alone.has_value()) return ResponseOf(Fail(alone.error()));
  if (path == "/heal") return ResponseOf(Heal(ctx, request));
  if (path == "/reset") return ResponseOf(Reset(ctx, request));
  if (path == "/advance") return ResponseOf(Advance(ctx, request));
  return ResponseOf(InjectFault(ctx, static_cast<FaultKind>(kind - names.begin()), request));
}

Result<std::string> ControlApi::InjectFault(Context& ctx, FaultKind kind,
                                            const http::Request& request) {
  using enum FaultKind;
  using Names = std::vector<std::string_view>;
  const bool is_instant =
      kind == kLoseSendAnswer || kind == kLoseCommit || kind == kKillApplication;
  RMQ_TRY(CheckParameters(request, is_instant              ? Names{"topic"}
                                   : WaitsForRequest(kind) ? Names{"topic", "seconds"}
                                   : kind == kKillProxy    ? Names{"seconds"}
                                                           : Names{"on", "seconds"}));
  const bool hits_one = kind == kDeliverTwice || kind == kRefuseSends;
  nanoseconds lasts{0};
  if (!hits_one || request.parameter("seconds").has_value()) {
    RMQ_TRY(lasts, SecondsOf(request, WaitsForRequest(kind) ? "60" : "3",
                             kind == kPause ? kLongestPause : seconds(kLongestFault)));
  }
  return parts_.faults.Inject(ctx, {.kind = kind,
                                    .on = std::string(request.parameter("on").value_or("")),
                                    .lasts = lasts,
                                    .topic = std::string(request.parameter("topic").value_or(""))});
}

Result<std::string> ControlApi::Heal(Context& ctx, const http::Request& request) {
  RMQ_TRY(CheckParameters(request, {}));
  parts_.faults.Heal(ctx);
  RMQ_TRY(parts_.faults.AwaitLeaders(ctx));
  return "the cluster has settled";
}

Result<std::string> ControlApi::Wait(Context& ctx, const http::Request& request) {
  RMQ_TRY(CheckParameters(request, {"seconds"}));
  RMQ_TRY(const nanoseconds timeout, SecondsOf(request, "60", kLongestFault));
  RMQ_TRY(parts_.backlog.AwaitAll(ctx, timeout));
  return "no message waits";
}

// SERVE-27.
Result<std::string> ControlApi::Reset(Context& ctx, const http::Request& request) {
  RMQ_TRY(CheckParameters(request, {}));
  parts_.faults.HealQuickly(ctx);
  RMQ_TRY(parts_.faults.AwaitLeaders(ctx));
  RMQ_TRY(parts_.empty_cluster(ctx));
  parts_.faults.StartRandomFaults(ctx);
  return "the cluster is empty";
}

Result<std::string> ControlApi::Advance(Context& ctx, const http::Request& request) {
  RMQ_TRY(CheckParameters(request, {"seconds"}));
  RMQ_TRY(const nanoseconds duration, SecondsOf(request, "", kLongestAdvance - advanced_));
  advanced_ += duration;
  parts_.log.Add(FaultKind::kAdvance, "all clocks", duration);
  const nanoseconds hurried = duration <= kLongestHurry ? duration : kHurryBeforeJump;
  RMQ_TRY(parts_.gateway.Hurry(ctx, hurried));
  if (duration > hurried) {
    parts_.gateway.Skip(duration - hurried);
    parts_.faults.NoteJump();
    RMQ_TRY(ctx.SleepFor(kTimeToNoticeJump));
  }
  RMQ_TRY(parts_.faults.AwaitLeaders(ctx));
  return fmt::format("the cluster is {} s ahead", InSeconds(advanced_));
}

}  // namespace rmq::simtest
