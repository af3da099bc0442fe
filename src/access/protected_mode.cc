#include "access/protected_mode.h"

#include <fmt/format.h>

#include "base/same_machine.h"

namespace rmq::access {
namespace {

// A machine that moves to another network gets another address, and a stranger may get its old one.
constexpr seconds kOwnAddressLifetime{1};

}  // namespace

ProtectedMode::ProtectedMode(runtime::Runtime& runtime, std::string_view area, const Trust& trust)
    : runtime_(runtime),
      area_(area),
      is_on_(!trust.has_access_control),
      networks_(Network::ParseList(trust.networks).value()),
      log_(runtime, area, /*log_only=*/false) {}

bool ProtectedMode::Serves(const Approach& approach) {
  const IpAddress caller = Unmapped(approach.caller);
  // Behind a proxy or a replica on this machine, a caller may have dialed another address than the
  // server sees.
  return !is_on_ || IsOnSameMachine(caller, Unmapped(approach.dialed)) ||
         AnyContains(networks_, caller) || caller == OwnAddress();
}

std::string ProtectedMode::Refuse(std::string_view request, const IpAddress& caller) {
  std::string text = fmt::format(
      "this server ({0}) has no access control, so it serves only its own machine and "
      "trustedNetworks. To let {1} in, turn access control on (authenticationEnabled, see "
      "docs/security.md), or set trustedNetworks={1} or a network that contains it in the "
      "server's file or in {2}",
      area_, Unmapped(caller).ToString(), kTrustedNetworksVariable);
  log_.Note(request, caller, text);
  return text;
}

const IpAddress& ProtectedMode::OwnAddress() {
  const Tick now = runtime_.clock().Now();
  if (!own_address_read_at_.has_value() || now - *own_address_read_at_ >= kOwnAddressLifetime) {
    own_address_ = runtime_.network().LocalAddress();
    own_address_read_at_ = now;
  }
  return own_address_;
}

}  // namespace rmq::access
