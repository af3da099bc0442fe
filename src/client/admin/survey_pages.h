// Reads a broker's status snapshot, which comes in pages if it is large (CONSOLE-1).
#pragma once

#include <string>

#include "client/client_instance.h"
#include "wire/survey.h"

namespace rmq::client {

// Asks for what has changed since `version`, or for everything if that is empty. Apache's brokers
// respond with their status alone.
Result<wire::RemotingCommand> AskForSurvey(Context& ctx, ClientInstance& client,
                                           const std::string& address, const std::string& version);

// The status snapshot that begins with `response`, joined with its other pages.
Result<wire::BrokerSurvey> ReadSurvey(Context& ctx, ClientInstance& client,
                                      const std::string& address,
                                      const wire::RemotingCommand& response);

}  // namespace rmq::client
