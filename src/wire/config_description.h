// A daemon's keys with all that its schema knows of them. Not Apache's. Rule CONFIG-9.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

// The field of GET_BROKER_CONFIG and GET_NAMESRV_CONFIG that asks for a description. An answer that
// is one has the field, too. Apache's servers pass over it.
inline constexpr std::string_view kDescribeField = "describe";

struct KeyDescription {
  std::string name;
  std::string type;  // bool, int, long, double, string
  std::string default_value;
  std::optional<int64_t> min;
  std::optional<int64_t> max;
  std::vector<std::string> one_of;
  std::string effect;  // live, start, none
  bool important = false;
  bool locked = false;  // updates are refused (CONFIG-8)
  std::string value;
  std::string running;  // the one that counts now; `value` may be that of the next start
  std::string origin;   // default, file, environment, flag, update

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("type", type);
    v.Field("default", default_value);
    v.Field("min", min);
    v.Field("max", max);
    v.Field("oneOf", one_of);
    v.Field("effect", effect);
    v.Field("important", important);
    v.Field("locked", locked);
    v.Field("value", value);
    v.Field("running", running);
    v.Field("origin", origin);
  }
};

struct ConfigDescription {
  std::string file;  // that updates go to; empty: none
  std::vector<KeyDescription> keys;

  template <typename V>
  void Fields(V& v) {
    v.Field("file", file);
    v.Field("keys", keys);
  }
};

}  // namespace rmq::wire
