// What the subcommands about messages share.
#pragma once

#include <functional>
#include <string>

#include "apps/mqadmin/session.h"
#include "client/producer/producer.h"

namespace rmq::mqadmin {

// A body that is no UTF-8 after FromCharset is there as bodyHex. `more` is a JSON object whose
// members are added.
Json MessageJson(const client::MessageExt& message, std::string_view body, const Json& more = {});
// The properties as Java prints them; those of a pulled message say how long its queue is.
std::string JavaProperties(const client::MessageExt& message);
std::string JavaSendResult(const client::SendResult& sent);
std::string_view SendStatusName(client::SendStatus status);

// Runs `use` with a producer, which is closed afterwards.
Result<void> WithProducer(Context& ctx, Session& session, client::ProducerOptions options,
                          const std::function<Result<void>(client::Producer&)>& use);
// The row of a send. One that is stored less safely than the broker is set to is reported.
void NoteSent(Session& session, const client::SendResult& sent, int64_t took_ms);

}  // namespace rmq::mqadmin
