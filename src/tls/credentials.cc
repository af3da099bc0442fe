#include "tls/credentials.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "runtime/replace_file.h"

namespace rmq::tls {
namespace {

constexpr uint64_t kLargestPemFile = 4 << 20;

Result<std::string> ReadPem(Context& ctx, runtime::FileSystem& files, const PemFile& file,
                            bool needed) {
  if (file.path.empty() && !needed) return "";
  if (file.path.empty()) {
    return Fail(ErrorCode::kInvalidArgument, fmt::format("{} is not set", file.key));
  }
  Result<std::string> text = runtime::ReadWholeFile(ctx, files, file.path, kLargestPemFile);
  if (text.has_value() && !text->empty()) return text;
  // An empty text would mean the system's authorities, or a self-made certificate.
  return Fail(ErrorCode::kInvalidArgument,
              fmt::format("{}: {}: {}", file.key, file.path,
                          text.has_value() ? "the file is empty" : text.error().ToString()));
}

std::string NamesOfFiles(const EndpointSettings& settings) {
  std::vector<std::string> names;
  for (const PemFile* file : {&settings.certificate, &settings.key, &settings.authorities}) {
    if (!file->path.empty()) names.push_back(fmt::format("{}={}", file->key, file->path));
  }
  return names.empty() ? "TLS" : fmt::format("{}", fmt::join(names, ", "));
}

std::string FaultOfDates(const PemFile& file, const Validity& validity, WallTime now) {
  if (validity.Covers(now)) return "";
  return fmt::format("{}: {}: a certificate {}: {}", file.key, file.path,
                     now < validity.begin ? "is not valid yet" : "has expired",
                     validity.description);
}

}  // namespace

bool Credentials::has_files() const {
  return !settings_.certificate.path.empty() || !settings_.key.path.empty() ||
         !settings_.authorities.path.empty();
}

std::optional<WallTime> Credentials::expiry() const {
  std::optional<WallTime> earliest;
  for (const std::vector<Validity>* file : {&dates_.chain, &dates_.authorities}) {
    for (const Validity& each : *file) earliest = std::min(each.end, earliest.value_or(each.end));
  }
  return earliest;
}

std::string Credentials::Describe() const {
  if (settings_.certificate.path.empty()) return "a self-made certificate";
  return fmt::format("{}: {}", settings_.certificate.path,
                     context_.has_value() ? context_->description() : "not read yet");
}

Result<EndpointContext> Credentials::Get(Context& ctx) {
  if (context_.has_value()) return *context_;
  RMQ_TRY(const auto guard, loading_.Lock(ctx));
  if (!context_.has_value()) {
    RMQ_TRY(Texts texts, ReadFiles(ctx));
    RMQ_TRY(Use(ctx, std::move(texts)));
  }
  return *context_;
}

void Credentials::Refresh(Context& ctx) {
  if (!context_.has_value() || !has_files()) return;
  Result<Texts> texts = ReadFiles(ctx);
  if (texts.has_value() && *texts == texts_) return last_fault_.clear();
  const Result<void> used = texts.has_value() ? Use(ctx, *std::move(texts)) : Fail(texts.error());
  const std::string fault = used.has_value() ? "" : used.error().message();
  const bool is_new = std::exchange(last_fault_, fault) != fault;
  if (used.has_value()) {
    RMQ_LOG(runtime_.log(), kInfo, "tls", "loaded anew: {}; {}", NamesOfFiles(settings_),
            context_->description().empty() ? "no certificate" : context_->description());
  } else if (is_new && ctx.Check().has_value()) {
    RMQ_LOG(runtime_.log(), kWarn, "tls", "TLS keeps its old certificate: {}", fault);
  }
}

std::array<std::string, 3> Credentials::FaultsOf(const Dates& dates, WallTime now) const {
  const auto is_valid = [now](const Validity& each) { return each.Covers(now); };
  std::array<std::string, 3> faults;
  if (!dates.chain.empty()) faults[0] = FaultOfDates(settings_.certificate, dates.chain[0], now);
  if (const auto bad = std::ranges::find_if_not(dates.chain, is_valid); bad != dates.chain.end()) {
    faults[1] = FaultOfDates(settings_.certificate, *bad, now);
  }
  if (!dates.authorities.empty() && std::ranges::none_of(dates.authorities, is_valid)) {
    faults[2] = FaultOfDates(settings_.authorities, dates.authorities[0], now);
  }
  return faults;
}

Result<Credentials::Texts> Credentials::ReadFiles(Context& ctx) {
  const Policy& policy = settings_.policy;
  const bool has_identity = !settings_.certificate.path.empty() || !settings_.key.path.empty();
  // The system's authorities would admit every owner of a public certificate.
  const bool checks_clients = policy.client_auth != ClientAuth::kNone && policy.checks_certificate;
  runtime::FileSystem& files = runtime_.files();
  Texts texts{.identity = {.key_password = settings_.key_password}};
  RMQ_TRY(texts.identity.certificates, ReadPem(ctx, files, settings_.certificate, has_identity));
  RMQ_TRY(texts.identity.key, ReadPem(ctx, files, settings_.key, has_identity));
  if (policy.role == Role::kClient ? policy.checks_certificate : checks_clients) {
    RMQ_TRY(texts.authorities, ReadPem(ctx, files, settings_.authorities, checks_clients));
  }
  return texts;
}

Result<void> Credentials::Use(Context& ctx, Texts texts) {
  const WallTime now = runtime_.clock().WallNow();
  Dates dates;
  const auto make = [&]() -> Result<EndpointContext> {
    Identity identity = texts.identity;
    if (settings_.policy.role == Role::kServer && identity.certificates.empty()) {
      RMQ_TRY(identity, MakeIdentity("localhost", now));
    }
    RMQ_TRY(EndpointContext created,
            EndpointContext::Create(settings_.policy, identity, texts.authorities));
    RMQ_TRY(dates.chain, ReadValidities(texts.identity.certificates));
    RMQ_TRY(dates.authorities, ReadValidities(texts.authorities));
    return created;
  };
  Result<EndpointContext> made = Fail(ErrorCode::kCancelled);
  ctx.executor().Offload(ctx, [&] { made = make(); });
  if (!made.has_value()) return Fail(WithContext(made.error(), NamesOfFiles(settings_)));
  // TLS-14.
  const auto faults = FaultsOf(dates, now);
  const auto old_faults = FaultsOf(dates_, now);
  for (size_t i = 0; i < faults.size() && context_.has_value(); ++i) {
    if (faults[i].empty() || !old_faults[i].empty()) continue;
    return Fail(ErrorCode::kInvalidArgument, faults[i]);
  }
  const auto fault = std::ranges::find_if(faults, [](const auto& text) { return !text.empty(); });
  if (fault != faults.end()) RMQ_LOG(runtime_.log(), kWarn, "tls", "{}", *fault);
  texts_ = std::move(texts);
  dates_ = std::move(dates);
  context_ = *std::move(made);
  return {};
}

}  // namespace rmq::tls
