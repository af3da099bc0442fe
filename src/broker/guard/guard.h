// Guard decides who has sent a request, and whether it is served. It remembers no decision beyond
// one call. It lives as long as the store. One executor. Rules: spec/access.md.
#pragma once

#include <expected>
#include <functional>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "access/delegation.h"
#include "access/protected_mode.h"
#include "access/refusal_log.h"
#include "broker/config/broker_config.h"
#include "broker/guard/accounts.h"
#include "broker/guard/refusal_counts.h"
#include "broker/guard/request_limits.h"
#include "broker/guard/request_rules.h"
#include "broker/tables/metadata.h"
#include "remoting/dispatcher.h"
#include "store/message_store.h"

namespace rmq::broker {

class Rights;

class Guard {
 public:
  // All outlive it.
  Guard(runtime::Runtime& runtime, const BrokerConfig& config, Metadata& tables,
        store::MessageStore& store);

  // The address under which this broker registers. Set before the first request.
  void SetOwnAddress(std::string address) { own_address_ = std::move(address); }

  using Rates = RequestLimits::Rates;
  // False: the request is refused, and answered.
  bool Admit(remoting::Connection& connection, const wire::RemotingCommand& request,
             Rates rates = Rates::kCharge);
  // The user of each request of a run. It ends after the last request that has one.
  using Senders = std::vector<std::string>;
  // Removes the requests that are refused, and answers them. Returns the senders of the sends that
  // are left. REQUIRES: they have their frames.
  template <typename View>
  Senders Admit(remoting::Connection& connection, wire::RequestRun<View>& run);
  // The refusal, if an admitted request would be refused now.
  std::optional<wire::RemotingCommand> Reconsider(const remoting::Request& request);
  // CATALOG-20: the refusal, if this broker would refuse what another one has got from `source`.
  std::optional<wire::RemotingCommand> Reconsider(const wire::RemotingCommand& request,
                                                  const IpAddress& source);
  // ACCESS-7: `handler`, behind a check of the message that the request names by its offset.
  remoting::Handler WithMessageCheck(const RequestRule& rule, remoting::Handler handler);
  // The refusal, if the sender lacks the request's right on a topic that its handler has found.
  std::optional<wire::RemotingCommand> CheckTopic(const remoting::Request& request,
                                                  std::string_view topic);
  // ACCESS-27: removes the records that the sender may not read. The refusal, if none is left.
  std::optional<wire::RemotingCommand> KeepReadable(const remoting::Request& request,
                                                    std::vector<Bytes>& records);
  // Of an admitted request.
  ClientIdentity IdentityOf(const remoting::Request& request);
  // The same for the name alone. It is empty without authentication.
  std::string UserOf(const remoting::Request& request);
  // ACCESS-60: whether that user has reached its limit of stored bytes.
  bool IsFull(std::string_view user) { return limits_.IsFull(user); }
  // ACCESS-29: whether that producer could send to `topic` now.
  bool MayBeAskedAbout(const ClientIdentity& client, std::string_view topic);
  // ACCESS-14.
  access::Verdict Judge(const access::Question& question);
  // Whether it has the signature of a Super user, whatever is enforced.
  bool IsOfSuperUser(const wire::RemotingCommand& request);
  // ACCESS-56.
  bool MaySeePasswords(const wire::RemotingCommand& request);

  // `changed` is called after each change of users or policies. It may be empty.
  void WhenChanged(std::function<void()> changed) { changed_ = std::move(changed); }
  // ACCESS-34.
  void AclFilesChanged(const std::set<std::string>& names) {
    accounts_.FilesChanged(names);
    if (changed_) changed_();
  }
  Accounts& accounts() { return accounts_; }
  [[nodiscard]] int64_t refusal_count() const { return log_.count(); }
  [[nodiscard]] const RefusalCounts& refusals() const { return refusals_; }

 private:
  struct Denial {
    std::string remark;
    std::string logged = {};  // empty: the remark
    RefusalReason reason = RefusalReason::kNoPermission;
    std::string user = {};  // one that exists; empty: none, or that of the Caller
  };
  struct Caller {
    Account* user = nullptr;  // null: nothing is checked
    IpAddress source;
    access::Level level = access::Level::kOpen;
    bool is_enforced = false;
    bool has_former_password = false;  // It has signed with that one (ACCESS-39).
    // The user or the proxy that is likely to sign the connection's next request. It may be null.
    const Account* signer = nullptr;

    [[nodiscard]] bool needs_policies() const {
      return user != nullptr && level == access::Level::kAuthorization && !user->record.is_super;
    }
  };
  // The topic and the consumer group that a request of a run names.
  using Names = std::pair<std::string_view, std::string_view>;
  using Found = std::expected<Account*, Denial>;
  // What a request says about its sender.
  struct Claims {
    std::string_view user;
    wire::ProxyFields proxy;
    bool names_other_user = false;  // It has access::kOnBehalfOfField.
  };
  // The sender of verified requests that follow one another in a run.
  struct VerifiedSender {
    wire::ProxyFields proxy;
    Caller caller;                 // It has no user if the requests have to be checked as commands.
    std::optional<Names> granted;  // the last ones for which its policies have sufficed
  };

  bool AdmitTarget(remoting::Connection& connection, const wire::RemotingCommand& request) const;
  // False: the request is refused, and answered.
  bool AdmitSource(remoting::Connection& connection, const wire::RemotingCommand& request);
  // Empty: the request is refused, and answered.
  std::optional<Caller> AdmitChecked(remoting::Connection& connection,
                                     const wire::RemotingCommand& request, Rates rates);
  const Account* OwnerOf(const wire::SignatureCheck* check);
  VerifiedSender IdentifyVerified(const Account& signer, const wire::ProxyFields& proxy,
                                  const IpAddress& source);
  template <typename View>
  bool AdmitVerified(VerifiedSender& sender, const View& request);
  [[nodiscard]] Caller CallerAt(const IpAddress& source) const;
  // These set `*by_former` if the signature is that of the user's former password.
  template <typename HasSigned>
  Found Authenticate(std::string_view name, HasSigned has_signed, bool* by_former = nullptr);
  Found ClientOf(std::string_view proof_text, bool* by_former);
  Found SignerOf(const wire::RemotingCommand& request);
  Found FindEnabled(std::string_view name);
  template <typename HasSigned>
  std::optional<Denial> Identify(const Claims& claims, HasSigned has_signed, Caller& caller);
  std::optional<Denial> Identify(const wire::RemotingCommand& request, Caller& caller);
  [[nodiscard]] std::optional<Denial> Authorize(const wire::RemotingCommand& request,
                                                const Caller& caller) const;
  std::optional<wire::RemotingCommand> CheckLimits(const wire::RemotingCommand& request,
                                                   const Caller& caller, Rates rates);
  std::optional<wire::RemotingCommand> CheckMessage(Context& ctx, const RequestRule& rule,
                                                    const remoting::Request& request);
  template <typename Check>
  std::optional<wire::RemotingCommand> CheckAgain(const remoting::Request& request, Check check);
  [[nodiscard]] Rights RightsOf(const Caller& caller) const;
  std::optional<wire::RemotingCommand> Refusal(const wire::RemotingCommand& request,
                                               const Caller& caller, const Denial& denial);
  // `group` is as the client has named it.
  void Count(const Denial& denial, const Caller& caller, std::string_view group);

  runtime::Clock& clock_;
  const BrokerConfig& config_;
  Metadata& tables_;
  store::MessageStore& store_;
  std::string own_address_;
  Accounts accounts_;
  access::ProtectedMode protected_mode_;
  access::RefusalLog log_;
  RefusalCounts refusals_;
  RequestLimits limits_;
  // The inner user's former one. Without that, a signature takes the same time for unknown users.
  std::optional<access::SigningKey> spare_key_;
  std::function<void()> changed_;
};

}  // namespace rmq::broker
