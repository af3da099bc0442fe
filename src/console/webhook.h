// Webhook posts texts of JSON to the URL that the Console was started with, in order, and tries
// again while they are not taken. One executor. Rule CONSOLE-34.
#pragma once

#include <deque>
#include <string>

#include "console/json.h"
#include "http/post.h"
#include "runtime/mutex.h"

namespace rmq::console {

class Webhook {
 public:
  Webhook(runtime::Runtime& runtime, http::Url url) : runtime_(runtime), url_(std::move(url)) {}

  // Never fails: with 100 waiting the oldest one that is not under way is dropped, and counted.
  void Post(std::string body);
  // Delivers until `ctx` ends. What waits then is lost.
  void Run(Context& ctx);
  // Has host and port of the URL alone: its path may be a secret.
  Json Describe() const;

 private:
  void Deliver(Context& ctx, const std::string& body);

  runtime::Runtime& runtime_;
  const http::Url url_;
  std::deque<std::string> waiting_;
  runtime::Condition posted_;
  int64_t delivered_ = 0;
  int64_t dropped_ = 0;
  std::string fault_;  // of the last attempt
};

}  // namespace rmq::console
