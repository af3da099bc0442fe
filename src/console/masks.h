// Masks say which parts of messages the Console shows to nobody. Their file has a line for each:
//
//   Orders*    field     cvv, card.number    those fields of a JSON body, at any depth
//   *          property  email
//   Payments   body
//
// A message is masked as soon as it is read, so filters see what the user sees. Rule CONSOLE-36.
#pragma once

#include <string>
#include <vector>

#include "client/message.h"
#include "console/mask_line.h"
#include "runtime/runtime.h"

namespace rmq::console {

class Masks {
 public:
  // Masks nothing.
  Masks() = default;
  // kInvalidArgument names file and line.
  static Result<Masks> Read(Context& ctx, runtime::FileSystem& files, const std::string& path);

  bool empty() const { return rules_.empty(); }
  // Whether a rule names the message's topic, or the one that it was sent to.
  bool Cover(const client::MessageExt& message) const;
  // Puts "***" in place of what is masked; of the whole body if it is no JSON and a field is.
  void Apply(client::MessageExt& message) const;

 private:
  std::vector<const MaskRule*> RulesFor(const client::MessageExt& message) const;

  std::vector<MaskRule> rules_;
};

}  // namespace rmq::console
