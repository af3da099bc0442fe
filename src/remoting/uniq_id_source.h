// UniqIdSource makes UNIQ_KEYs: the ids of messages. Clients name theirs, brokers those that came
// without one.
#pragma once

#include <string>

#include "base/time.h"
#include "runtime/runtime.h"
#include "wire/message_id.h"

namespace rmq::remoting {

// Distinct, however many are made within a millisecond or while the wall clock is set back
// (CLIENT-21).
class UniqIdSource {
 public:
  explicit UniqIdSource(runtime::Runtime& runtime);
  std::string Next();
  void AppendNext(std::string& text);

 private:
  runtime::Clock& clock_;
  wire::UniqId id_;
  WallTime month_start_;
  WallTime latest_;
};

}  // namespace rmq::remoting
