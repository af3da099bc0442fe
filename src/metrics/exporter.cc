#include "metrics/exporter.h"

#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "base/text.h"
#include "base/trim.h"
#include "base/version.h"
#include "config/host_address.h"
#include "http/accept_encoding.h"
#include "http/gzip.h"
#include "http/server.h"
#include "runtime/secure_network.h"

namespace rmq::metrics {
namespace {

constexpr seconds kResolveTimeout{5};
// Each may hold a page of many megabytes.
constexpr size_t kMaxConnections = 32;
// One peer that reads no answers must not keep the probes out.
constexpr size_t kMaxConnectionsPerAddress = 16;

// Labels of our own series. One that a series has twice makes Prometheus drop the whole page.
constexpr std::string_view kOwnLabels[] = {
    "broker_id",     "broker_set",      "broker_site",
    "catalog_state", "client_type",     "cluster",
    "consume_mode",  "consumer_group",  "election_result",
    "far_site",      "is_long_polling", "is_retry",
    "is_system",     "language",        "le",
    "message_type",  "node_id",         "node_type",
    "processor",     "protocol_type",   "reason",
    "replica",       "request_code",    "request_handle_status",
    "request_type",  "response_code",   "result",
    "role",          "storage_medium",  "storage_type",
    "timer_bound_s", "topic",           "version"};

// As OpenTelemetry does it: "k8s.pod" is k8s_pod.
std::string LabelName(std::string_view text) {
  std::string name(text);
  for (size_t i = 0; i < name.size(); ++i) {
    const char c = name[i];
    const bool letter = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z');
    if (!letter && (c < '0' || c > '9' || i == 0)) name[i] = '_';
  }
  return name;
}

// METRICS-3.
std::string CommonLabels(runtime::Log& log, const Node& node, std::string_view wanted) {
  std::string labels = node.cluster.empty() ? "" : Labels({{"cluster", node.cluster}}) + ",";
  labels += Labels({{"node_id", node.id}, {"node_type", node.type}});
  std::set<std::string, std::less<>> taken(std::begin(kOwnLabels), std::end(kOwnLabels));
  while (!wanted.empty()) {
    const std::string_view item = Trim(TakePart(wanted, ','), kSpaceAndTab);
    if (item.empty()) continue;
    std::string_view value = item;
    const std::string name = LabelName(Trim(TakePart(value, ':'), kSpaceAndTab));
    if (name.empty() || value.empty()) {
      RMQ_LOG(log, kWarn, "metrics", "metricsLabel: '{}' is left out: it is not name:value", item);
    } else if (name.starts_with("__") || !taken.insert(name).second) {
      RMQ_LOG(log, kWarn, "metrics", "metricsLabel: '{}' is left out: its name is taken", item);
    } else {
      labels += "," + Labels({{name, Trim(value, kSpaceAndTab)}});
    }
  }
  return labels;
}

// METRICS-16.
void MeasureProcess(const ProcessUsage& usage, Page& page) {
  page.Counter("process_cpu_seconds_total", "Processor time in user and kernel mode.")
      .AddSeconds(usage.processor_time);
  page.Gauge("process_start_time_seconds", "When the process was started, in Unix time.")
      .Add(usage.started.ms / 1000);
  page.Gauge("process_resident_memory_bytes", "Resident memory.").Add(usage.resident_bytes);
  page.Gauge("process_virtual_memory_bytes", "Virtual memory.").Add(usage.virtual_bytes);
  page.Gauge("process_threads", "Threads of the process.").Add(usage.thread_count);
  page.Gauge("process_open_fds", "Open file descriptors.").Add(usage.open_descriptor_count);
  page.Gauge("process_max_fds", "The limit of open file descriptors.")
      .Add(usage.max_descriptor_count);
}

// METRICS-21.
void MeasureCertificate(runtime::Network& network, Page& page) {
  Family& family = page.Gauge("rocketmq_tls_certificate_expiry_time_seconds",
                              "When the first configured certificate expires, in Unix time.");
  const runtime::SecureNetwork* secure = runtime::SecureNetwork::Of(network);
  if (secure == nullptr) return;
  if (const auto expiry = secure->CertificateExpiry()) family.Add(expiry->ms / 1000);
}

}  // namespace

Exporter::Exporter(runtime::Runtime& runtime, Source& source)
    : runtime_(runtime), source_(source), started_(runtime.clock().WallNow()) {}

Exporter::~Exporter() = default;

Result<void> Exporter::Start(Context& ctx, const Options& options, std::string_view bind_address,
                             const access::Trust& trust, const Node& node) {
  runtime::Log& log = runtime_.log();
  const ExporterType type = TypeOf(options);
  if (type == ExporterType::kDisable) return {};
  if (type != ExporterType::kProm) {
    RMQ_LOG(log, kWarn, "metrics",
            "metricsExporterType={}: no metrics are exported; only PROM is supported",
            options.type);
    return {};
  }
  labels_ = CommonLabels(log, node, options.labels);
  read_process_usage_ = options.read_process_usage;
  protected_mode_.emplace(runtime_, "metrics", trust);

  const std::string_view host = options.host.empty() ? bind_address : options.host;
  Context timed = ctx.WithTimeout(kResolveTimeout);
  const auto ips = runtime_.network().Resolve(timed, host);
  if (!ips.has_value() || ips->empty()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("metricsPromExporterHost {}: no such address", host));
  }
  auto server = http::Server::Listen(
      ctx, runtime_, {config::PreferIpv4(*ips), static_cast<uint16_t>(options.port)},
      [this](Context& own, const http::Request& request) { return Answer(own, request); },
      {.limits = {.body_bytes = 0},
       .max_connections = kMaxConnections,
       .max_connections_per_address = kMaxConnectionsPerAddress,
       .probe_paths = {"/livez", "/readyz", "/-/healthy"}});
  if (!server.has_value()) {
    return Fail(WithContext(server.error(), "metricsPromExporterHost, metricsPromExporterPort"));
  }
  server_ = *std::move(server);
  RMQ_LOG(log, kInfo, "metrics", "serving on {}://{}/metrics",
          runtime::HttpScheme(runtime_.network()), server_->local().ToString());
  return {};
}

void Exporter::Close(Context& ctx) {
  if (server_ != nullptr) server_->Close(ctx);
}

http::Response Exporter::Answer(Context& ctx, const http::Request& request) {
  if (request.method != "GET") {
    http::Response response = http::TextResponse(405, "GET or HEAD\n");
    response.headers.emplace_back("Allow", "GET, HEAD");
    return response;
  }
  // The second name of each is Apache's.
  if (request.path == "/livez" || request.path == "/-/healthy") {
    return http::TextResponse(200, "alive\n");
  }
  if (request.path == "/readyz") {
    const Readiness readiness = CheckReadiness();
    return http::TextResponse(
        readiness.ready ? 200 : 503,
        fmt::format("{}: {}\n", readiness.ready ? "ready" : "not ready", readiness.state));
  }
  if (request.path != "/metrics" && request.path != "/") {
    return http::TextResponse(404, "there are /metrics, /livez and /readyz\n");
  }
  if (!protected_mode_->Serves({.caller = request.peer.ip, .dialed = request.local.ip})) {
    return http::TextResponse(403, protected_mode_->Refuse("GET /metrics", request.peer.ip) + "\n");
  }
  // Scanners take a compressed root page for open to BREACH.
  const bool gzip = request.path == "/metrics" && http::AcceptsGzip(request);
  Result<std::string> text = Scrape(ctx, gzip);
  if (!text.has_value()) return http::TextResponse(503, text.error().ToString() + "\n");
  http::Response response{.headers = {{"Content-Type", "text/plain; version=0.0.4; charset=utf-8"}},
                          .body = *std::move(text)};
  response.headers.emplace_back("X-Content-Type-Options", "nosniff");
  response.headers.emplace_back("Vary", "Accept-Encoding");
  if (gzip) response.headers.emplace_back("Content-Encoding", "gzip");
  return response;
}

Readiness Exporter::CheckReadiness() {
  return runtime_.stop().cancelled() ? Readiness{.state = "stops"} : source_.CheckReadiness();
}

Result<std::string> Exporter::Scrape(Context& ctx, bool gzip) {
  RMQ_TRY(const auto alone, scraping_.Lock(ctx));
  auto page = std::make_unique<Page>(labels_);
  page->Gauge("rocketmq_ready", "1 if /readyz responds with 200.")
      .Add(CheckReadiness().ready ? 1 : 0);
  page->Gauge("rocketmq_start_time_seconds", "When the server was started, in Unix time.")
      .Add(started_.ms / 1000);
  page->Gauge("rocketmq_build_info", "1, with the version of the server.")
      .Add(1, Labels({{"version", kVersion}}));
  MeasureCertificate(runtime_.network(), *page);
  const runtime::StepTimes& steps = runtime_.executor().step_times();
  page->Counter("rocketmq_long_steps_total", "Steps of the main thread over 100 ms of CPU.")
      .Add(steps.long_count);
  page->Gauge("rocketmq_longest_step_seconds", "The CPU time of its longest step since the start.")
      .AddSeconds(steps.longest);
  RMQ_TRY(source_.Measure(ctx, *page));
  Result<std::string> text;
  ctx.executor().Offload(ctx, [&] {
    const auto usage = read_process_usage_ ? read_process_usage_() : std::nullopt;
    if (usage.has_value()) MeasureProcess(*usage, *page);
    text = page->Text();
    page.reset();
    if (gzip) text = http::Gzip(*text, http::GzipFor::kSpeed);
  });
  return text;
}

}  // namespace rmq::metrics
