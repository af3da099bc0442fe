// Masks say which parts of messages the Console shows to nobody. Their file has a line for each:
//
//   Orders*    field     cardNumber    that field of a JSON body, at any depth
//   *          property  email
//   Payments   body
//
// A message is masked as soon as it is read, so filters see what the user sees. Rule CONSOLE-36.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "client/message.h"
#include "runtime/runtime.h"

namespace rmq::console {

class Masks {
 public:
  // Masks nothing.
  Masks() = default;
  // kInvalidArgument names file and line.
  static Result<Masks> Read(Context& ctx, runtime::FileSystem& files, const std::string& path);

  // Whether a rule names the message's topic, or the one that it was sent to.
  bool Cover(const client::MessageExt& message) const;
  // Puts "***" in place of what is masked; of the whole body if it is no JSON and a field is.
  void Apply(client::MessageExt& message) const;

 private:
  enum class Part { kBody, kField, kProperty };
  struct Rule {
    std::string topic;  // name_pattern.h
    Part part = Part::kBody;
    std::string name;
  };

  std::string AddRule(std::string_view line);
  std::vector<const Rule*> RulesFor(const client::MessageExt& message) const;

  std::vector<Rule> rules_;
};

}  // namespace rmq::console
