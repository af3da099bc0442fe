// BrokerLink is a Filter Server's one connection to its broker, with the requests that go over it.
// Errors are those of remoting::Client::Call, and kRejected. One executor.
#pragma once

#include <string>

#include "access/delegate.h"
#include "access/options.h"
#include "access/refusal_log.h"
#include "remoting/client.h"
#include "runtime/mutex.h"
#include "wire/pull_headers.h"

namespace rmq::filtersrv {

class BrokerLink final : private remoting::RequestHandler {
 public:
  BrokerLink(runtime::Runtime& runtime, std::string broker, const access::Options& keys)
      : runtime_(runtime),
        broker_(std::move(broker)),
        signs_(!keys.inner_user.empty()),
        level_(access::LevelOf(keys.authentication_enabled, keys.authorization_enabled)),
        log_only_(keys.authentication_enabled && keys.log_only),
        refusals_(runtime, "filtersrv", log_only_),
        client_(runtime, this),
        delegate_(std::bind_front(&remoting::Client::CallAsync, &client_), keys.inner_user,
                  log_only_ ? access::Level::kOpen : level_) {}

  // Keeps this Filter Server known to the broker under `address`, until `ctx` ends.
  void KeepRegistered(Context& ctx, const std::string& address);
  // The broker's answer to `pull`, whatever its code. The pull commits nothing, and the broker
  // holds it for `hold` at most.
  Result<wire::RemotingCommand> Pull(Context& ctx, const access::Principal& principal,
                                     wire::PullMessageRequestHeader pull, milliseconds hold);
  // The condition that `pull` brings, or that the heartbeats of its group have brought.
  Result<std::string> ConditionOf(Context& ctx, const wire::PullMessageRequestHeader& pull);
  // ACCESS-20: whether the sender of `request` has `actions` on the topic and the group that it
  // names.
  Result<access::Verdict> CheckAccess(Context& ctx, const wire::RemotingCommand& request,
                                      access::Actions actions, const IpAddress& source);
  void Close(Context& ctx) { client_.Close(ctx); }

 private:
  Result<wire::RemotingCommand> Call(Context& ctx, const access::Principal& principal,
                                     wire::RemotingCommand request, nanoseconds timeout);
  Result<wire::RemotingCommand> Ask(Context& ctx, wire::RemotingCommand request);
  Result<access::Verdict> VerdictOn(Context& ctx, const access::Question& question);
  Result<access::Verdict> VerdictIfLogOnly(Context& ctx, access::Question question,
                                           wire::RequestCode code, const IpAddress& source);

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override;
  void ConnectionClosed(remoting::Connection&) override { lost_.NotifyAll(); }
  // The broker says how large a message may be.
  uint32_t MaxFrameSize() const override { return INT32_MAX; }

  runtime::Runtime& runtime_;
  const std::string broker_;
  const bool signs_;
  const access::Level level_;
  const bool log_only_;
  access::RefusalLog refusals_;
  size_t unchecked_bytes_ = 0;  // of the requests whose check is under way
  runtime::Condition lost_;
  remoting::Client client_;
  access::Delegate delegate_;
};

// Whether the answer to a pull says that its reader may go on at nextBeginOffset.
bool LeadsOn(const wire::RemotingCommand& answer);

}  // namespace rmq::filtersrv
