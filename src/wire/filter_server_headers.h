// Header fields of REGISTER_FILTER_SERVER (301) and REGISTER_MESSAGE_FILTER_CLASS (302). See
// header_codec.h.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace rmq::wire {

// MEMBERS-13. In the response to a Filter Server's pull it lists, with commas, the consumer groups
// whose members differ and subscribe to that topic.
inline constexpr std::string_view kDifferingGroupsField = "differingGroups";

struct RegisterFilterServerRequestHeader {
  static constexpr std::string_view kName = "RegisterFilterServerRequestHeader";
  std::string filter_server_addr;
  template <typename V>
  void Fields(V& v) {
    v.Required("filterServerAddr", filter_server_addr);
  }
};

struct RegisterFilterServerResponseHeader {
  static constexpr std::string_view kName = "RegisterFilterServerResponseHeader";
  std::string broker_name;
  int64_t broker_id = 0;
  template <typename V>
  void Fields(V& v) {
    v.Required("brokerName", broker_name);
    v.Required("brokerId", broker_id);
  }
};

struct RegisterMessageFilterClassRequestHeader {
  static constexpr std::string_view kName = "RegisterMessageFilterClassRequestHeader";
  std::string class_name;  // here: a condition
  template <typename V>
  void Fields(V& v) {
    v.Required("className", class_name);
  }
};

}  // namespace rmq::wire
