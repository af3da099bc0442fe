#include "config/safety_report.h"

#include <fmt/format.h>

#include <array>
#include <string_view>

#include "base/parse_integer.h"
#include "base/text.h"
#include "config/description.h"
#include "config/protected_start.h"

namespace rmq::config {
namespace {

// The settings as a row of the tables below sees them. Any daemon has only some of the keys.
class Values {
 public:
  Values(const ConfigSchema& schema, const ConfigKey& own) : schema_(schema), own_(own) {}

  [[nodiscard]] std::string_view own() const { return own_.text; }
  [[nodiscard]] bool Has(std::string_view key) const { return schema_.Find(key) != nullptr; }
  [[nodiscard]] bool IsOn(std::string_view key) const {
    return Has(key) && schema_.Find(key)->text == "true";
  }
  [[nodiscard]] bool elects() const {
    return IsOn("enableDLegerCommitLog") || IsOn("enableControllerMode");
  }

 private:
  const ConfigSchema& schema_;
  const ConfigKey& own_;
};

bool IsTurnedOn(const Values& values) {
  return values.own() == "true";
}
bool IsTurnedOff(const Values& values) {
  return values.own() == "false";
}
bool HasAnyValue(const Values& values) {
  return !values.own().empty();
}
bool NamesEveryAddress(const Values& values) {
  for (std::string_view rest = values.own(); !rest.empty();) {
    if (TakePart(rest, ",; \t").ends_with("/0")) return true;
  }
  return false;
}

struct SafetyRow {
  std::string_view key;
  bool (*applies)(const Values&);
  std::string_view consequence;
};

// They apply to a key that the settings name.
constexpr auto kUnsafeLines = std::to_array<SafetyRow>({
    {"flushDiskType", [](const Values& v) { return v.own() == "ASYNC_FLUSH"; },
     "A power cut can lose acknowledged messages."},
    {"brokerRole", [](const Values& v) { return v.own() == "ASYNC_MASTER" && !v.elects(); },
     "Sends do not wait for a slave, so its promotion can lose acknowledged messages."},
    {"inSyncReplicas", [](const Values& v) { return ParseInteger(v.own()).value_or(0) <= 1; },
     "Sends wait for no other replica."},
    {"minInSyncReplicas",
     [](const Values& v) { return v.own() == "1" && v.IsOn("enableControllerMode"); },
     "A replica group of three or more brokers goes on with a single copy."},
    {"enableAutoInSyncReplicas", IsTurnedOn,
     "Sends are acknowledged with fewer copies while slaves lag."},
    {"acceptDataLoss", IsTurnedOn, "The next start accepts the loss of acknowledged messages."},
    {"scrubBytesPerSecond", [](const Values& v) { return v.own() == "0"; },
     "Corrupt records are found only when they are read, perhaps after the intact copy is gone."},
    {"timerWheelEnable", IsTurnedOff, "Timed messages that are already stored are not delivered."},
    {"fileReservedTime", [](const Values& v) { return ParseInteger(v.own()).value_or(0) < 72; },
     "Messages are deleted sooner than after the default of 72 hours."},
    {"keepUnreadMessages", IsTurnedOff,
     "Unread messages and dead letters are deleted when they expire."},
    {"cleanFileForciblyEnable", IsTurnedOn,
     "Unread messages are deleted when the disk is nearly full."},
    {"enableElectUncleanMaster", IsTurnedOn,
     "A broker that lacks acknowledged messages may become the master."},
    {"trustedNetworks", NamesEveryAddress,
     "Without access control, every machine may use and administer this server."},
    {"trustedBalancers", NamesEveryAddress, "Any caller can claim any address."},
    {"haAdmittedAddresses", HasAnyValue,
     "Any program at these addresses may copy the log without the inner secret."},
    {"accessLogOnly", IsTurnedOn, "Requests that access control would refuse are served."},
    {"authenticationEnabled",
     [](const Values& v) {
       return IsTurnedOn(v) && v.Has("aclEnable") && !v.IsOn("aclEnable") &&
              !v.IsOn("authorizationEnabled");
     },
     "Without authorizationEnabled, every user may send to and consume from every topic."},
    {"migrateAuthFromV1Enabled",
     [](const Values& v) {
       return IsTurnedOn(v) && !v.IsOn("aclEnable") && !v.IsOn("authenticationEnabled");
     },
     "Without authenticationEnabled, the accounts of the ACL files are not enforced."},
    {"formerInnerSecretKey", HasAnyValue, "A second secret has all rights."},
});

// They apply to a key that the settings do not name, and whose default is safer than Apache's.
constexpr auto kSaferDefaults = std::to_array<SafetyRow>({
    {"flushDiskType", [](const Values&) { return true; },
     "Each send waits for the disk. Apache's default is flushDiskType=ASYNC_FLUSH."},
    {"brokerRole", [](const Values& v) { return !v.elects(); },
     "Each send waits for a slave that is in sync. Apache's default is brokerRole=ASYNC_MASTER."},
    {"minInSyncReplicas", [](const Values& v) { return v.IsOn("enableControllerMode"); },
     "A replica group of three or more brokers refuses sends while it has a single copy. Apache's "
     "default is minInSyncReplicas=1."},
});

// A line for scripts and for the eye, and its explanation.
std::string Finding(std::string_view line, std::string_view explanation) {
  return fmt::format("# {}\n#   {}\n", line, explanation);
}

std::string SafetyReport(const ConfigSchema& schema, const access::Trust& trust,
                         const IpAddress& own) {
  std::string findings;
  if (trust.is_only_own_machine()) {
    findings += Finding("MISSING " + ProposeTrustedNetworks(own),
                        "Without this line or access control, only this machine is served.");
  }
  for (const SafetyRow& row : kUnsafeLines) {
    const ConfigKey* key = schema.Find(row.key);
    if (key == nullptr || key->place.empty() || key->use.effect == ConfigEffect::kNone ||
        !row.applies({schema, *key})) {
      continue;
    }
    findings +=
        Finding(fmt::format("UNSAFE {}: {}={}", key->place, key->name, key->Shown(key->text)),
                row.consequence);
  }
  for (const SafetyRow& row : kSaferDefaults) {
    const ConfigKey* key = schema.Find(row.key);
    if (key == nullptr || !key->place.empty() || !row.applies({schema, *key})) continue;
    findings += Finding(fmt::format("NOT SET {}", key->name), row.consequence);
  }
  if (findings.empty()) findings = "# No line gives up safety, and none is missing.\n";
  return HeadingComment("Safety") + findings;
}

}  // namespace

Result<std::string> FileTextWithSafetyReport(Context& ctx, runtime::Network& network,
                                             const ConfigSchema& schema, const access::Trust& trust,
                                             ConfigSchema::Keys keys) {
  const std::string report = SafetyReport(schema, trust, network.LocalAddress());
  const Result<void> starts = RefuseOtherMachines(ctx, network, trust, GivenSettings(schema));
  if (starts.has_value()) return report + schema.FileText(keys);
  return Fail(starts.error().code(), fmt::format("{}\n{}#", starts.error().message(), report));
}

}  // namespace rmq::config
