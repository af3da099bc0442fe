// ReplyProcessor passes the replies of consumers on to those who have asked: SEND_REPLY_MESSAGE
// (324, 325). A request is a message like others, which names its sender in REPLY_TO_CLIENT; its
// reply comes to any broker of the cluster, and goes to that client over its own connection
// (PUSH_REPLY_MESSAGE_TO_CLIENT, 326). Rules: BROKER-99, BROKER-100.
#pragma once

#include "broker/cluster/peers.h"
#include "broker/common/answers.h"
#include "broker/common/local_broker.h"
#include "broker/guard/guard.h"
#include "broker/intake/message_intake.h"
#include "broker/tables/client_table.h"
#include "broker/tables/topics.h"
#include "wire/send_headers.h"

namespace rmq::broker {

class ReplyProcessor {
 public:
  ReplyProcessor(const LocalBroker& self, MessageIntake& intake, Topics& topics,
                 ClientTable& clients, Peers& peers, Guard& guard)
      : self_(self),
        intake_(intake),
        topics_(topics),
        clients_(clients),
        peers_(peers),
        guard_(guard) {}

  Answer Reply(Context& ctx, Request& request);

 private:
  bool PassOn(Context& ctx, const Request& request, const std::string& topic) const;
  // Empty: the client has the reply. Else why not, in Java's words.
  std::string Push(Context& ctx, const Request& request,
                   const wire::SendMessageRequestHeader& reply) const;
  Result<store::PutResult> Store(Context& ctx, const Request& request,
                                 const wire::SendMessageRequestHeader& reply) const;

  const LocalBroker& self_;
  MessageIntake& intake_;
  Topics& topics_;
  ClientTable& clients_;
  Peers& peers_;
  Guard& guard_;
};

}  // namespace rmq::broker
