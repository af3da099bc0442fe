// The ways in which the Newsroom's program reads its topic, one for each kind of consumer that
// clients have. SWARM-61.
//
// Each function reads as the only member of its group, until `ctx` ends.
#pragma once

#include <functional>
#include <string>

#include "client/client_instance.h"
#include "harness/checkers/message_contents.h"
#include "harness/cluster/fleet.h"

namespace rmq::simtest {

inline constexpr const char* kNewsTopic = "news";
inline constexpr milliseconds kNewsPoll{3000};
inline constexpr seconds kNewsInvisibleTime{5};
inline constexpr milliseconds kPauseAfterFailedRead{500};

struct NewsReader {
  client::ClientInstance& client;
  std::string group;
  // Is called for each message, before the reader commits or acknowledges it.
  std::function<void(const client::MessageExt&, ClientProtocol)> handle;
  // Is called in front of each step of a call. It may reset connections now or a moment later.
  std::function<void()> before_step;
  // One of `count` variants of the next step. 0 is the plain one, and the only one after the storm.
  std::function<uint64_t(uint64_t count)> variant;
};

// A PushConsumer that is suspended, and unsubscribes, for a while.
void ReadByPush(Context& ctx, const NewsReader& reader);
// A LitePullConsumer that subscribes, lets each poll finish the one before, and seeks back.
void ReadBySubscription(Context& ctx, const NewsReader& reader);
// A LitePullConsumer that assigns its queues and finishes messages itself.
void ReadByAssignment(Context& ctx, const NewsReader& reader);
// A PullConsumer that asks for its offset, pulls and commits.
void ReadByPull(Context& ctx, const NewsReader& reader);
// A SimpleConsumer that acknowledges messages one by one or together, or gives them back.
void ReadByReceipt(Context& ctx, const NewsReader& reader);

// These two go through the proxies, and may take each step at another one.
// REQUIRES: kBuildHasProxies.
//
// It receives from a broker of its assignment, or lets the proxy choose. It acknowledges a message,
// gives it back, or forwards it to the dead letters.
void ReadByGrpc(Context& ctx, const NewsReader& reader, const Fleet& proxies,
                const access::Credentials& credentials);
// Asks for the route, and sends. The proxy chooses the broker.
Result<void> SendNewsByGrpc(Context& ctx, runtime::Runtime& runtime, const std::string& proxy,
                            const access::Credentials& credentials, const client::Message& message);

}  // namespace rmq::simtest
