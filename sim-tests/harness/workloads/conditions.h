// The filters that consumers of the swarm subscribe with. Each stands beside a function that says
// the same, so that the oracle's answer shares no code with src/filter. ORACLE-37.
#pragma once

#include <array>
#include <optional>
#include <string_view>

namespace rmq::simtest {

inline constexpr const char* kTag = "tag";
// These two have the same hash.
inline constexpr auto kCollidingTags = std::to_array<std::string_view>({"Aa", "BB"});

struct Condition {
  std::string_view text;
  bool (*holds)(std::optional<int> price, std::string_view tag);
};

// Each selects kTag, which all probes have.
inline constexpr std::array<Condition, 4> kTagFilters = {{
    {"*", [](std::optional<int>, std::string_view) { return true; }},
    {"tag", [](std::optional<int>, std::string_view tag) { return tag == kTag; }},
    {"tag || Aa",
     [](std::optional<int>, std::string_view tag) { return tag == kTag || tag == "Aa"; }},
    {"tag || BB",
     [](std::optional<int>, std::string_view tag) { return tag == kTag || tag == "BB"; }},
}};

inline constexpr std::array<Condition, 4> kSqlFilters = {{
    {"price > 10 AND TAGS = 'tag'",
     [](std::optional<int> price, std::string_view tag) {
       return price && *price > 10 && tag == kTag;
     }},
    {"NOT (price BETWEEN 5 AND 15)",
     [](std::optional<int> price, std::string_view) {
       return price && (*price < 5 || *price > 15);
     }},
    {"price % 2 = 0 OR TAGS LIKE 't_%'",
     [](std::optional<int> price, std::string_view tag) {
       return (price && *price % 2 == 0) || tag == kTag;
     }},
    {"price IS NULL OR price IN (3, 17)",
     [](std::optional<int> price, std::string_view) {
       return !price || *price == 3 || *price == 17;
     }},
}};

}  // namespace rmq::simtest
