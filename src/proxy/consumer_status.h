// ConsumerStatus answers GET_CONSUMER_RUNNING_INFO for gRPC consumers, from the table of clients.
// Only the stacks of a consumer's threads come from the client itself (PROXY-27). One executor.
#pragma once

#include <map>
#include <memory>
#include <string>
#include <vector>

#include "proxy/clients.h"
#include "remoting/connection.h"
#include "wire/client_bodies.h"

namespace rmq::proxy {

std::vector<wire::SubscriptionData> SubscriptionsOf(const Client& client);

class ConsumerStatus {
 public:
  ConsumerStatus(runtime::Executor& executor, const Clients& clients)
      : executor_(executor), clients_(clients) {}

  // Answers `request` on `connection`, now or within some seconds.
  void Ask(const std::shared_ptr<remoting::Connection>& connection, wire::RemotingCommand request);
  // Has no effect unless `client` was asked for it.
  void TakeStacks(const Client& client, const v2::ThreadStackTrace& trace);
  // The requests that wait get no answer.
  void Close() { waiting_.clear(); }

 private:
  struct Question {
    explicit Question(runtime::Executor& executor) : timeout(executor) {}
    std::shared_ptr<remoting::Connection> connection;
    wire::RemotingCommand request;
    ClientPtr client;
    runtime::Timer timeout;
  };
  using Questions = std::map<std::string, Question>;  // by nonce

  void Answer(Questions::iterator question, std::string stacks);

  runtime::Executor& executor_;
  const Clients& clients_;
  Questions waiting_;
  uint64_t last_nonce_ = 0;
};

}  // namespace rmq::proxy
