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

// What operators are told about a key (CONFIG-16). The texts have static storage.
struct KeyHelp {
  KeyHelp() = default;
  constexpr KeyHelp(const char* sentences, std::string_view unit_name = {},  // NOLINT: converts
                    std::string_view default_words = {})
      : meaning(sentences), unit(unit_name), default_note(default_words) {}

  std::string_view meaning;       // Whole sentences, without the default and the time of effect.
  std::string_view unit;          // "ms", "bytes"; empty for a count, a port or an id
  std::string_view default_note;  // Replaces a default that varies or stands for something else.
};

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
  // Servers of older releases leave the following empty.
  std::string meaning;
  std::string unit;
  std::string default_note;
  std::string section;
  std::string unsupported;  // why only the default is accepted

  void Explain(const KeyHelp& help) {
    meaning = help.meaning;
    unit = help.unit;
    default_note = help.default_note;
  }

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
    v.Field("meaning", meaning);
    v.Field("unit", unit);
    v.Field("defaultNote", default_note);
    v.Field("section", section);
    v.Field("unsupported", unsupported);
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
