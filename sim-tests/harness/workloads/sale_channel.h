// A SaleChannel sends the Shop's timed messages and transactions, and answers transaction checks:
// over remoting, or over gRPC through proxies. Both are one producer group, so each answers for
// the other's transactions.
//
// Called from fibers of the Shop's program. After an error the message may be stored all the same.
#pragma once

#include <memory>

#include "client/producer/transaction_producer.h"
#include "harness/cluster/fleet.h"

namespace rmq::simtest {

inline constexpr const char* kShopTopic = "shop";
// A proxy names the producer group after the topic.
inline constexpr const char* kShopGroup = kShopTopic;

class SaleChannel {
 public:
  virtual ~SaleChannel() = default;

  // A proxy chooses the queue itself, needs a `deliver_time`, and gives no `offset_msg_id`.
  virtual Result<client::SendResult> SendTimed(Context& ctx, const client::Message& message,
                                               const MessageQueue& queue) = 0;
  virtual Result<void> Recall(Context& ctx, const std::string& handle) = 0;
  // Runs `work` only if the half message is acknowledged, and returns that message.
  virtual Result<client::HalfMessage> SendInTransaction(Context& ctx,
                                                        const client::Message& message,
                                                        const MessageQueue& queue,
                                                        const client::LocalTransaction& work) = 0;
  virtual void Close(Context& ctx) = 0;

  [[nodiscard]] virtual bool is_grpc() const = 0;
};

std::unique_ptr<SaleChannel> MakeRemotingSaleChannel(client::ClientInstance& client,
                                                     client::TransactionCheck check);
// It goes to the next proxy when its Telemetry stream ends. REQUIRES: kBuildHasProxies.
std::unique_ptr<SaleChannel> MakeGrpcSaleChannel(runtime::Runtime& runtime, const Fleet& proxies,
                                                 access::Credentials credentials,
                                                 client::TransactionCheck check);

}  // namespace rmq::simtest
