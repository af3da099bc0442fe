// Arguments: the flags of one run, checked against its subcommand's options. A flag is named by its
// short name, or by its long one if it has no other.
#pragma once

#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "apps/mqadmin/subcommand.h"
#include "runtime/clock.h"

namespace rmq::mqadmin {

// Those of `subcommand`, then those that all have.
std::vector<Option> AllOptions(const Subcommand& subcommand);
// "-t", or "--rounds".
std::string FlagName(const Option& option);

class Arguments {
 public:
  // kInvalidArgument names the flag. With -h no flag is required.
  static Result<Arguments> Parse(const Subcommand& subcommand,
                                 const std::vector<std::string>& words,
                                 const runtime::Clock& clock);

  bool Has(std::string_view flag) const { return values_.contains(flag); }
  std::string Text(std::string_view flag, std::string_view fallback = {}) const;
  // Each value of a flag that may be repeated, unchecked and in order.
  std::vector<std::string> Texts(std::string_view flag) const;
  // Of kNumber, and of kTime in milliseconds.
  int64_t Number(std::string_view flag, int64_t fallback = 0) const;
  int32_t Count(std::string_view flag, int32_t fallback = 0) const {
    return static_cast<int32_t>(Number(flag, fallback));
  }
  bool Bool(std::string_view flag, bool fallback = false) const {
    return Number(flag, fallback ? 1 : 0) != 0;
  }

  bool names_server_address() const { return names_server_address_; }
  // Words behind a flag that takes no value, as in `topicList -c DefaultCluster`.
  const std::vector<std::string>& ignored() const { return ignored_; }

 private:
  struct Value {
    std::string text;
    int64_t number = 0;
    std::vector<std::string> all_texts;
  };
  static Result<Value> Check(const Option& option, std::string_view text,
                             const runtime::Clock& clock);

  std::map<std::string_view, Value> values_;
  std::vector<std::string> ignored_;
  bool names_server_address_ = false;
};

}  // namespace rmq::mqadmin
