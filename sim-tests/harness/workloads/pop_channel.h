// A PopChannel is one client's way to a topic of one broker: over remoting, or over gRPC through a
// proxy. It repeats no request. After an error the outcome is unknown.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "client/client_instance.h"
#include "client/message.h"
#include "harness/cluster/cluster.h"
#include "wire/pop_headers.h"
#include "wire/receipt_handle.h"

namespace rmq::simtest {

inline constexpr const char* kPoppedTopic = "popped";
inline constexpr int32_t kPoppedQueues = 2;
// How long a proxy's lease for a push consumer lasts without a sign of life.
inline constexpr milliseconds kProxyLease{7500};

class PopChannel {
 public:
  struct Incoming {
    client::MessageExt message;
    wire::ReceiptHandle handle;
  };

  virtual ~PopChannel() = default;

  // A proxy derives the queue from the message group.
  virtual Result<void> Send(Context& ctx, const client::Message& message, int32_t queue_id) = 0;
  // With a holder, `pop.invisible_time` must be holder_period().
  virtual Result<std::vector<Incoming>> Pop(Context& ctx,
                                            const wire::PopMessageRequestHeader& pop) = 0;
  virtual Result<void> Ack(Context& ctx, const std::string& group,
                           const wire::ReceiptHandle& handle) = 0;
  virtual Result<void> Change(Context& ctx, const std::string& group,
                              const wire::ReceiptHandle& handle, milliseconds to, bool suspend) = 0;
  // Shows life. True: the broker has said that it has renewed the holder.
  virtual bool Renew(Context& ctx, const std::string& holder) = 0;
  // Nobody renews the holder from now on. `in_order`: its leases are ended at once.
  virtual void Release(Context& ctx, const std::string& holder, bool in_order) = 0;

  [[nodiscard]] virtual milliseconds holder_period() const = 0;
  [[nodiscard]] virtual bool is_grpc() const = 0;
  [[nodiscard]] ClientProtocol protocol() const {
    return is_grpc() ? ClientProtocol::kGrpc : ClientProtocol::kRemoting;
  }
};

// `node` is asked for each request. `admin` renews holders: only a proxy's Super user does that.
std::unique_ptr<PopChannel> MakeRemotingChannel(client::ClientInstance& client,
                                                client::ClientInstance& admin,
                                                std::function<BrokerAt()> node);
// REQUIRES: kBuildHasProxies.
std::unique_ptr<PopChannel> MakeGrpcChannel(runtime::Runtime& runtime, std::string proxy,
                                            std::string name, access::Credentials credentials);

}  // namespace rmq::simtest
