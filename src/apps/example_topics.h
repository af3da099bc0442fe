// The topics that Apache's quick start and the examples of its gRPC clients expect.
#pragma once

#include <string>

#include "access/credentials.h"
#include "base/result.h"
#include "runtime/runtime.h"

namespace rmq::apps {

// Makes those that `broker` does not have. The others stay as they are.
Result<void> MakeExampleTopics(Context& ctx, runtime::Runtime& runtime,
                               const std::string& name_server, const std::string& broker,
                               const access::Credentials& credentials);

}  // namespace rmq::apps
