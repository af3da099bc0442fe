#include "broker/guard/guard.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "access/response_proof.h"
#include "access/server_signature.h"
#include "base/assert.h"
#include "base/marks.h"
#include "base/parse_integer.h"
#include "broker/common/answers.h"
#include "broker/common/wait_until_readable.h"
#include "broker/guard/rights.h"
#include "wire/message.h"
#include "wire/message_id.h"

namespace rmq::broker {
namespace {

using access::Level;

// Connections ask this to learn whether their peer lives (CONN-16).
bool IsProbe(const wire::RemotingCommand& request) {
  return request.request_code() == wire::RequestCode::kCheckClientConfig &&
         (request.body.empty() || request.body.text() == "{}");
}

// The offset of the message that the request names; -1 if its field can't be read.
CommitLogOffset NamedOffset(const RequestRule& rule, const wire::ExtFields& fields) {
  if (!rule.id_field.empty()) {
    const auto id = wire::OffsetMessageId::Parse(fields.Find(rule.id_field).value_or(""));
    return id.has_value() ? id->physical_offset : CommitLogOffset{-1};
  }
  const std::string_view digits = fields.Find(rule.offset_field).value_or("");
  return CommitLogOffset{ParseInteger(digits).value_or(-1)};
}

// The group for which `request` consumes; empty if its header names none.
std::string_view ConsumingGroupOf(const wire::RemotingCommand& request) {
  const RequestRule* rule = FindRule(request.request_code());
  if (rule == nullptr || rule->group_field.empty() || (rule->actions & access::kSub) == 0)
    return {};
  return request.ext_fields.Find(rule->group_field).value_or("");
}

std::string_view ConsumingGroupOf(const access::Question& question) {
  const auto group = std::ranges::find_if(question.needs, [](const access::Question::Item& item) {
    return item.type == static_cast<int32_t>(access::ResourceType::kGroup) &&
           (item.actions & access::kSub) != 0;
  });
  return group == question.needs.end() ? std::string_view() : group->name;
}

// ACCESS-50. Any server in the routes gets to see what the inner user signs.
bool HasSignedAsClient(access::SigningKey& key, std::string_view text, std::string_view signature) {
  return key.HasSignedText(text, signature) && !access::IsSignedByServers(text);
}

// Its signature is a ClientIdentity's password_tag.
constexpr std::string_view kTaggedText = "password tag";

}  // namespace

Guard::Guard(runtime::Runtime& runtime, const BrokerConfig& config, Metadata& tables,
             store::MessageStore& store)
    : clock_(runtime.clock()),
      config_(config),
      tables_(tables),
      store_(store),
      accounts_(runtime, config.access, tables.users()),
      protected_mode_(runtime, "broker", config.access.trust()),
      log_(runtime, "broker", config.access.log_only),
      limits_(config.access, tables.stored_bytes()) {
  if (!config.access.inner_user.empty()) spare_key_.emplace(config.access.former_inner_secret);
  tables.users().WhenChanged([this](const std::string& user) {
    accounts_.TableChanged(user);
    if (changed_) changed_();
  });
}

// --- who ---

Guard::Caller Guard::CallerAt(const IpAddress& source) const {
  const AccessConfig& config = config_.access;
  return {.source = source,
          .level = access::LevelOf(config.authentication_enabled, config.authorization_enabled),
          .is_enforced = !config.log_only};
}

Guard::Found Guard::FindEnabled(std::string_view name) {
  Account* user = accounts_.Find(name);
  if (user != nullptr && user->record.enabled) return user;
  if (user == nullptr) {
    return std::unexpected(
        Denial{.remark = access::Printable(fmt::format("User:{} does not exist", name)),
               .reason = RefusalReason::kUnknownUser});
  }
  return std::unexpected(
      Denial{.remark = access::Printable(fmt::format("User:{} is disabled", name)),
             .reason = RefusalReason::kDisabled,
             .user = user->record.name});
}

// ACCESS-3.
template <typename HasSigned>
Guard::Found Guard::Authenticate(std::string_view name, HasSigned has_signed, bool* by_former) {
  if (name.empty()) {
    return std::unexpected(
        Denial{.remark = std::string(access::kUnsignedRemark), .reason = RefusalReason::kUnsigned});
  }
  Account* user = accounts_.Find(name);
  const bool has_key = user != nullptr && user->key.has_value();
  if (has_key && has_signed(*user->key)) return FindEnabled(name);
  if (has_key && user->former_key.has_value() && has_signed(*user->former_key)) {
    if (by_former != nullptr) *by_former = true;
    if (accounts_.FormerPasswordEnd(*user).has_value()) return FindEnabled(name);
    return std::unexpected(
        Denial{std::string(access::kBadSignatureRemark),
               fmt::format("User:{} has signed with its former password, which has ended", name),
               RefusalReason::kFormerPassword, user->record.name});
  }
  const bool has_former = has_key && user->is_inner && !config_.access.former_inner_secret.empty();
  if (spare_key_.has_value() && (has_former || !has_key) && has_signed(*spare_key_) && has_former)
    return user;
  const std::string_view why =
      has_key ? "has signed with a wrong secret key"
      : user == nullptr
          ? "does not exist"
          : "has a password that was sealed under another inner secret: see formerInnerSecretKey";
  return std::unexpected(
      Denial{std::string(access::kBadSignatureRemark), fmt::format("User:{} {}", name, why),
             user == nullptr ? RefusalReason::kUnknownUser : RefusalReason::kWrongPassword,
             user == nullptr ? "" : user->record.name});
}

Guard::Found Guard::SignerOf(const wire::RemotingCommand& request) {
  return Authenticate(request.ext_fields.Find(access::kUserField).value_or(""),
                      [&](access::SigningKey& key) { return key.HasSigned(request); });
}

bool Guard::IsOfSuperUser(const wire::RemotingCommand& request) {
  const Found signer = SignerOf(request);
  return signer.has_value() && (*signer)->record.is_super;
}

// Without access control, strangers can make Super users and set the passwords in the table.
bool Guard::MaySeePasswords(const wire::RemotingCommand& request) {
  const Found signer = SignerOf(request);
  return signer.has_value() && (*signer)->record.is_super &&
         (config_.access.enforces() || (*signer)->record.sealed_password.empty());
}

// The user whose proof a proxy has passed on.
Guard::Found Guard::ClientOf(std::string_view proof_text, bool* by_former) {
  const auto proof = access::Proof::Parse(proof_text);
  if (!proof.has_value()) {
    return std::unexpected(
        Denial{.remark = "clientProof is malformed", .reason = RefusalReason::kBadProxy});
  }
  return Authenticate(
      proof->user,
      [&](access::SigningKey& key) {
        return HasSignedAsClient(key, proof->signed_text, proof->signature);
      },
      by_former);
}

// ACCESS-13. `has_signed` tells whether the request has the signature of a key.
template <typename HasSigned>
std::optional<Guard::Denial> Guard::Identify(const Claims& claims, HasSigned has_signed,
                                             Caller& caller) {
  std::optional<std::string_view> proof;
  const std::optional<access::Proxied> mark =
      claims.proxy.proxied_for.and_then(access::Proxied::Parse);
  // Only AdmitSource reads the mark of a proxy without an inner user.
  const bool is_unsigned =
      mark.has_value() && mark->level == Level::kOpen && mark->proxy_user.empty();
  if (claims.proxy.proxied_for.has_value() && !is_unsigned) {
    const access::Proxied proxied = mark.value_or(access::Proxied());
    caller.is_enforced |= proxied.level != Level::kOpen;
    caller.level = std::max(caller.level, proxied.level);
    if (caller.level == Level::kOpen) return std::nullopt;
    proof = claims.proxy.client_proof;
    const Found proxy = Authenticate(proxied.proxy_user, [&](access::SigningKey& key) {
      return key.HasSignedText(proxied.SignedText(), proxied.signature) &&
             (!proof.has_value() || has_signed(key));
    });
    if (!proxy.has_value() || !(*proxy)->record.is_super) {
      return Denial{
          .remark =
              "the proxy's innerClientAuthenticationCredentials are not those of a Super user",
          .reason = RefusalReason::kBadProxy};
    }
    caller.source = proxied.source;
    if (proof.has_value()) caller.signer = *proxy;
  }
  if (caller.level == Level::kOpen) return std::nullopt;
  Found user = proof.has_value()
                   ? ClientOf(*proof, &caller.has_former_password)
                   : Authenticate(claims.user, has_signed, &caller.has_former_password);
  if (user.has_value() && !proof.has_value() && !caller.has_former_password) caller.signer = *user;
  if (user.has_value() && claims.names_other_user) {
    return Denial{.remark = "onBehalfOf is not supported: upgrade the proxy",
                  .reason = RefusalReason::kBadProxy};
  }
  if (!user.has_value()) return user.error();
  caller.user = *user;
  return std::nullopt;
}

std::optional<Guard::Denial> Guard::Identify(const wire::RemotingCommand& request, Caller& caller) {
  const wire::ExtFields& fields = request.ext_fields;
  const auto proxied_for = fields.Find(access::kProxiedField);
  if (caller.level == Level::kOpen && !proxied_for.has_value()) return std::nullopt;
  return Identify(
      {.user = fields.Find(access::kUserField).value_or(""),
       .proxy = {.proxied_for = proxied_for, .client_proof = fields.Find(access::kProofField)},
       .names_other_user = fields.Find(access::kOnBehalfOfField).has_value()},
      [&](access::SigningKey& key) { return key.HasSigned(request); }, caller);
}

ClientIdentity Guard::IdentityOf(const remoting::Request& request) {
  Caller caller = CallerAt(request.connection()->peer().ip);
  static_cast<void>(Identify(request.command(), caller));
  ClientIdentity identity{
      .source = caller.source, .level = caller.level, .is_enforced = caller.is_enforced};
  if (caller.user == nullptr) return identity;
  identity.user = caller.user->record.name;
  auto& key = caller.has_former_password ? caller.user->former_key : caller.user->key;
  if (key.has_value()) identity.password_tag = key->SignText(kTaggedText);
  return identity;
}

std::string Guard::UserOf(const remoting::Request& request) {
  Caller caller = CallerAt(request.connection()->peer().ip);
  static_cast<void>(Identify(request.command(), caller));
  return caller.user == nullptr ? "" : caller.user->record.name;
}

// --- what ---

Rights Guard::RightsOf(const Caller& caller) const {
  RMQ_ASSERT(caller.user != nullptr);
  return {config_, tables_, *caller.user, caller.source};
}

std::optional<Guard::Denial> Guard::Authorize(const wire::RemotingCommand& request,
                                              const Caller& caller) const {
  const RequestRule* rule = FindRule(request.request_code());
  // Without a rule it has no handler.
  if (caller.user == nullptr || caller.user->record.is_super || rule == nullptr)
    return std::nullopt;
  if (rule->scope == Scope::kSuperUser) {
    return Denial{
        access::Printable(fmt::format("User:{} is no Super user", caller.user->record.name))};
  }
  if (!caller.needs_policies() && !access::IsAdministration(rule->actions)) return std::nullopt;
  Rights rights = RightsOf(caller);
  rights.RequireFor(*rule, request);
  return rights.suffice() ? std::nullopt : std::optional(Denial{rights.lack()});
}

std::optional<wire::RemotingCommand> Guard::Refusal(const wire::RemotingCommand& request,
                                                    const Caller& caller, const Denial& denial) {
  log_.Note(wire::RequestCodeName(request.request_code()), caller.source,
            denial.logged.empty() ? denial.remark : denial.logged);
  if (!caller.is_enforced) return std::nullopt;
  Count(denial, caller, ConsumingGroupOf(request));
  return wire::MakeResponse(request, wire::ResponseCode::kNoPermission, denial.remark);
}

void Guard::Count(const Denial& denial, const Caller& caller, std::string_view group) {
  refusals_.Add(denial.reason, caller.user == nullptr ? denial.user : caller.user->record.name,
                tables_.groups().Find(group) == nullptr ? "" : group, clock_.Now());
}

std::optional<wire::RemotingCommand> Guard::CheckLimits(const wire::RemotingCommand& request,
                                                        const Caller& caller, Rates rates) {
  auto excess =
      limits_.Take(request, caller.user == nullptr ? std::string_view() : caller.user->record.name,
                   rates, clock_.Now());
  if (!excess.has_value()) return std::nullopt;
  Count({.remark = {}, .reason = excess->reason}, caller, ConsumingGroupOf(request));
  return wire::MakeResponse(request, excess->code, std::move(excess->remark));
}

// ACCESS-51, ACCESS-58. A replica that forwards a request has compared it with its own address.
bool Guard::AdmitTarget(remoting::Connection& connection,
                        const wire::RemotingCommand& request) const {
  if (config_.access.inner_user.empty() || connection.forwarded() ||
      !access::IsForOtherAddress(request, own_address_)) {
    return true;
  }
  connection.Reply(
      request, wire::MakeResponse(request, wire::ResponseCode::kNoPermission,
                                  "this request was made for another broker than " + own_address_));
  return false;
}

// ACCESS-63. The port has judged the connection's own peer. That peer names further addresses,
// which can only keep a request out, so they need no signature.
bool Guard::AdmitSource(remoting::Connection& connection, const wire::RemotingCommand& request) {
  if (!protected_mode_.is_on()) return true;
  const auto refuses = [&](const IpAddress& source) {
    if (protected_mode_.Serves({.caller = source, .dialed = connection.local().ip})) return false;
    std::string remark =
        protected_mode_.Refuse(wire::RequestCodeName(request.request_code()), source);
    connection.Reply(request, access::MakeDenial(request, std::move(remark)));
    return true;
  };
  if (connection.forwarded() && refuses(connection.peer().ip)) return false;
  const auto proxied =
      request.ext_fields.Find(access::kProxiedField).and_then(access::Proxied::Parse);
  // If the proxy has access control, Identify demands a user.
  return !proxied.has_value() || proxied->level != Level::kOpen || !refuses(proxied->source);
}

std::optional<Guard::Caller> Guard::AdmitChecked(remoting::Connection& connection,
                                                 const wire::RemotingCommand& request,
                                                 Rates rates) {
  Caller caller = CallerAt(connection.peer().ip);
  std::optional<Denial> denial = Identify(request, caller);
  if (caller.user != nullptr) {
    connection.SetStranger(false);
    connection.SetSignatureCheck(caller.signer == nullptr ? nullptr
                                                          : caller.signer->signature_check);
  }
  if (IsProbe(request)) return caller;
  if (!denial.has_value()) denial = Authorize(request, caller);
  std::optional<wire::RemotingCommand> refusal;
  if (denial.has_value() && Refusal(request, caller, *denial).has_value())
    refusal = access::MakeDenial(request, denial->remark);
  if (!refusal.has_value()) refusal = CheckLimits(request, caller, rates);
  if (!refusal.has_value()) return caller;
  connection.Reply(request, *std::move(refusal));
  return std::nullopt;
}

bool Guard::Admit(remoting::Connection& connection, const wire::RemotingCommand& request,
                  Rates rates) {
  if (!AdmitSource(connection, request) || !AdmitTarget(connection, request)) return false;
  const bool is_open = !config_.access.authentication_enabled &&
                       !request.ext_fields.Find(access::kProxiedField).has_value();
  return (is_open && limits_.empty()) || AdmitChecked(connection, request, rates).has_value();
}

// Null if `check` is null, or if the users have changed since the connection got it.
const Account* Guard::OwnerOf(const wire::SignatureCheck* check) {
  if (check == nullptr) return nullptr;
  const Account* user = accounts_.Find(check->user_name());
  const bool is_current = user != nullptr && user->signature_check.get() == check;
  RMQ_SOMETIMES("broker: a run has been verified by the executor that has read it", is_current);
  RMQ_SOMETIMES("broker: the users change while a verified run is on its way", !is_current);
  return is_current ? user : nullptr;
}

// For requests that have the signature of the present key of `signer`.
Guard::VerifiedSender Guard::IdentifyVerified(const Account& signer, const wire::ProxyFields& proxy,
                                              const IpAddress& source) {
  VerifiedSender sender{.proxy = proxy, .caller = CallerAt(source)};
  const auto is_key_of_signer = [&](const access::SigningKey& key) {
    return signer.key.has_value() && &key == &*signer.key;
  };
  // A denial leaves the caller without a user.
  static_cast<void>(Identify({.user = signer.signature_check->user_name(), .proxy = proxy},
                             is_key_of_signer, sender.caller));
  RMQ_SOMETIMES("broker: a proxy's request is identified without a second decoding",
                proxy.client_proof.has_value() && sender.caller.user != nullptr);
  return sender;
}

// False: nothing is charged or logged, and the request has to be checked as a command.
template <typename View>
bool Guard::AdmitVerified(VerifiedSender& sender, const View& request) {
  const Caller& caller = sender.caller;
  std::optional<Names>& granted = sender.granted;
  if (caller.user == nullptr) return false;
  constexpr bool kIsSend = std::same_as<View, wire::Send>;
  const auto& header = request.header;
  Names names(header.topic, {});
  if constexpr (!kIsSend) names.second = header.consumer_group;
  if (caller.needs_policies() && (granted != names || config_.has_light_queues())) {
    Rights rights = RightsOf(caller);
    if (granted != names) rights.RequireOnNames(*FindRule(request.code), names.first, names.second);
    if constexpr (kIsSend)
      rights.RequireOnLightQueues(header.topic, header.properties, request.body);
    if (!rights.suffice()) return false;
    granted = names;
  }
  if constexpr (kIsSend) {
    const auto bytes = static_cast<int64_t>(request.body.size() + header.properties.size());
    return !limits_.limits_sends() ||
           !limits_
                .TakeSend({.user = caller.user->record.name, .topic = header.topic}, bytes,
                          Rates::kCharge, clock_.Now())
                .has_value();
  }
  return true;
}

// ACCESS-45.
template <typename View>
Guard::Senders Guard::Admit(remoting::Connection& connection, wire::RequestRun<View>& run) {
  const bool is_of_outsider =
      connection.forwarded() &&
      !protected_mode_.Serves({.caller = connection.peer().ip, .dialed = connection.local().ip});
  const bool checks_all =
      config_.access.authentication_enabled || limits_.limits_sends() || is_of_outsider;
  const Account* signer = OwnerOf(run.check());
  std::optional<VerifiedSender> sender;
  wire::RemotingCommand request;
  const auto admit = [&](const View& view) -> std::optional<Caller> {
    const bool may_be_of_outsider = is_of_outsider || (view.is_proxied && protected_mode_.is_on());
    if (view.is_verified && signer != nullptr && !may_be_of_outsider) {
      if (!sender.has_value() || sender->proxy != view.proxy_fields) {
        sender = IdentifyVerified(*signer, view.proxy_fields, connection.peer().ip);
      }
      if (AdmitVerified(*sender, view)) return sender->caller;
    }
    wire::DecodeFrameInto(run.Share(view.frame), request).value();
    if (!AdmitSource(connection, request) || !AdmitTarget(connection, request)) return std::nullopt;
    return AdmitChecked(connection, request, Rates::kCharge);
  };
  Senders senders;
  size_t admitted_count = 0;
  std::erase_if(run.requests(), [&](const View& view) {
    if (checks_all || view.is_proxied) {
      const std::optional<Caller> caller = admit(view);
      if (!caller.has_value()) return true;
      if (std::same_as<View, wire::Send> && caller->user != nullptr) {
        senders.reserve(run.requests().size());
        senders.resize(admitted_count);
        senders.push_back(caller->user->record.name);
      }
    }
    ++admitted_count;
    return false;
  });
  return senders;
}
template Guard::Senders Guard::Admit(remoting::Connection&, wire::SendRun&);
template Guard::Senders Guard::Admit(remoting::Connection&, wire::AckRun&);

std::optional<wire::RemotingCommand> Guard::Reconsider(const remoting::Request& request) {
  return Reconsider(request.command(), request.connection()->peer().ip);
}

std::optional<wire::RemotingCommand> Guard::Reconsider(const wire::RemotingCommand& request,
                                                       const IpAddress& source) {
  Caller caller = CallerAt(source);
  std::optional<Denial> denial = Identify(request, caller);
  if (!denial.has_value()) denial = Authorize(request, caller);
  if (!denial.has_value() || !caller.is_enforced) return std::nullopt;
  return Refusal(request, caller, *denial);
}

remoting::Handler Guard::WithMessageCheck(const RequestRule& rule, remoting::Handler handler) {
  if (rule.offset_field.empty() && rule.id_field.empty()) return handler;
  // Without an inner user nobody can be authenticated.
  if (config_.access.inner_user.empty()) return handler;
  return remoting::SlowHandler([this, rule, handler = std::move(handler)](
                                   Context& ctx, remoting::Request& request) -> remoting::Answer {
    if (auto refusal = CheckMessage(ctx, rule, request)) return refusal;
    if (const auto* quick = std::get_if<remoting::QuickHandler>(&handler)) return (*quick)(request);
    return std::get<remoting::SlowHandler>(handler)(ctx, request);
  });
}

// `check` gets a caller whose policies decide, and returns what that caller lacks, or nothing.
template <typename Check>
std::optional<wire::RemotingCommand> Guard::CheckAgain(const remoting::Request& request,
                                                       Check check) {
  if (config_.access.inner_user.empty()) return std::nullopt;
  const wire::RemotingCommand& command = request.command();
  Caller caller = CallerAt(request.connection()->peer().ip);
  // The users may have changed since Admit.
  if (const auto denial = Identify(command, caller)) {
    return caller.is_enforced ? Refusal(command, caller, *denial) : std::nullopt;
  }
  if (!caller.needs_policies()) return std::nullopt;
  const std::string lack = check(caller);
  return lack.empty() ? std::nullopt : Refusal(command, caller, Denial{lack});
}

std::optional<wire::RemotingCommand> Guard::CheckMessage(Context& ctx, const RequestRule& rule,
                                                         const remoting::Request& request) {
  const wire::RemotingCommand& command = request.command();
  Caller caller = CallerAt(request.connection()->peer().ip);
  // Admit has logged it, if it has let it pass.
  if (Identify(command, caller).has_value() && !caller.is_enforced) return std::nullopt;
  if (caller.level == Level::kOpen || (caller.user != nullptr && !caller.needs_policies()))
    return std::nullopt;

  const CommitLogOffset offset = NamedOffset(rule, command.ext_fields);
  const Result<Bytes> record = AwaitMessageAt(ctx, store_, offset);
  const auto message = wire::DecodeStoredMessage(record.has_value() ? record->view() : Slice());
  if (!message.has_value()) {
    // The handler might find one a moment later.
    if (!caller.is_enforced) return std::nullopt;
    return RefuseWithoutMessage(request, offset,
                                record.has_value() ? message.error() : record.error());
  }
  const std::string_view group =
      rule.group_field.empty() ? "" : command.ext_fields.Find(rule.group_field).value_or("");
  return CheckAgain(request, [&](const Caller& now) {
    Rights rights = RightsOf(now);
    rights.RequireOnMessage(*message, rule.actions, group);
    return rights.lack();
  });
}

std::optional<wire::RemotingCommand> Guard::CheckTopic(const remoting::Request& request,
                                                       std::string_view topic) {
  return CheckAgain(request, [&](const Caller& caller) {
    Rights rights = RightsOf(caller);
    rights.Require({access::ResourceType::kTopic, topic, FindRule(request.code())->actions});
    return rights.lack();
  });
}

std::optional<wire::RemotingCommand> Guard::KeepReadable(const remoting::Request& request,
                                                         std::vector<Bytes>& records) {
  return CheckAgain(request, [&](const Caller& caller) {
    std::string lack;
    std::erase_if(records, [&](const Bytes& record) {
      const auto message = wire::DecodeStoredMessage(record.view());
      if (!message.has_value()) return caller.is_enforced;
      Rights rights = RightsOf(caller);
      rights.RequireOnMessage(*message, FindRule(request.code())->actions, /*group=*/{});
      if (!rights.suffice()) lack = rights.lack();
      return !rights.suffice() && caller.is_enforced;
    });
    return records.empty() || !caller.is_enforced ? lack : std::string();
  });
}

bool Guard::MayBeAskedAbout(const ClientIdentity& client, std::string_view topic) {
  if (client.level == Level::kOpen) return true;
  const Found user = Authenticate(client.user, [&](access::SigningKey& key) {
    return key.HasSignedText(kTaggedText, client.password_tag);
  });
  std::string lack;
  if (user.has_value()) {
    const Caller caller{.user = *user, .source = client.source, .level = client.level};
    if (!caller.needs_policies()) return true;
    Rights rights = RightsOf(caller);
    rights.Require({access::ResourceType::kTopic, topic, access::kPub});
    if (rights.suffice()) return true;
    lack = rights.lack();
  } else {
    lack = user.error().logged.empty() ? user.error().remark : user.error().logged;
  }
  log_.Note("the check of a transaction", client.source, lack);
  return !client.is_enforced;
}

// --- questions ---

access::Verdict Guard::Judge(const access::Question& question) {
  Caller caller = CallerAt(IpAddress::Parse(question.source).value_or(IpAddress::Any()));
  const auto asked = static_cast<Level>(
      std::clamp(question.level, 0, static_cast<int32_t>(Level::kAuthorization)));
  caller.is_enforced |= asked != Level::kOpen;
  caller.level = std::max(caller.level, asked);
  const bool is_of_client = question.signed_text.has_value() && !question.source.empty();
  if (is_of_client && asked == Level::kOpen &&
      !protected_mode_.Serves({.caller = caller.source, .dialed = IpAddress::Loopback()})) {
    return {.reason = protected_mode_.Refuse("a call at another server", caller.source)};
  }
  if (caller.level == Level::kOpen)
    return {.allowed = true, .reason = "access control is off", .unchecked = true};

  const auto refuse = [&](const Denial& denial) -> access::Verdict {
    if (is_of_client) {
      log_.Note("a call at another server", caller.source,
                denial.logged.empty() ? denial.remark : denial.logged);
      if (caller.is_enforced) Count(denial, caller, ConsumingGroupOf(question));
    }
    return {
        .allowed = !caller.is_enforced, .reason = denial.remark, .unchecked = !caller.is_enforced};
  };
  const auto has_signed = [&](access::SigningKey& key) {
    return HasSignedAsClient(key, *question.signed_text, question.signature);
  };
  const Found user = question.signed_text.has_value() ? Authenticate(question.user, has_signed)
                                                      : FindEnabled(question.user);
  if (!user.has_value()) {
    access::Verdict verdict = refuse(user.error());
    verdict.unknown_user = question.signed_text.has_value() &&
                           accounts_.Find(question.user) == nullptr &&
                           !tables_.users().all().contains(question.user);
    return verdict;
  }
  caller.user = *user;
  const bool administers =
      !caller.user->record.is_super && std::ranges::any_of(question.needs, [](const auto& item) {
        return access::IsAdministration(static_cast<access::Actions>(item.actions));
      });
  if (!caller.needs_policies() && !administers) {
    return {.allowed = true,
            .reason = caller.user->record.is_super ? "a Super user may do anything"
                                                   : "authorization is off",
            .unchecked = !caller.is_enforced};
  }
  Rights rights = RightsOf(caller);
  std::string_view group;  // A question names it before its topics.
  for (const access::Question::Item& item : question.needs) {
    const auto type = static_cast<access::ResourceType>(
        std::clamp(item.type, 0, static_cast<int32_t>(access::ResourceType::kGroup)));
    if (type == access::ResourceType::kGroup) group = item.name;
    rights.Require(
        {type, item.name, static_cast<access::Actions>(item.actions & access::kAllActions)}, group);
  }
  if (!rights.suffice()) return refuse(Denial{rights.lack()});
  const access::PolicyEntry* entry = rights.last_entry();
  return {
      .allowed = true,
      .reason = entry == nullptr ? "each user may do that" : "the policy is " + entry->ToString(),
      .unchecked = !caller.is_enforced};
}

}  // namespace rmq::broker
