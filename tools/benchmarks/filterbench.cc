// filterbench: how often one core evaluates a condition on the properties of a usual message.
//
//   filterbench ["price > 10 AND region = 'EU' AND shop IS NOT NULL"]

#include <fmt/format.h>

#include <chrono>

#include "filter/sql_expression.h"
#include "wire/message_properties.h"

int main(int argc, char** argv) {
  constexpr int kRounds = 20'000'000;
  const auto condition = rmq::filter::SqlExpression::Parse(
      argc > 1 ? argv[1] : "price > 10 AND region = 'EU' AND shop IS NOT NULL");
  if (!condition.has_value()) {
    fmt::print(stderr, "filterbench: {}\n", condition.error().message());
    return 2;
  }
  std::string properties;
  for (const auto& [name, value] : {std::pair("KEYS", "order-4711"),
                                    {"price", "25"},
                                    {"TAGS", "paid"},
                                    {"region", "EU"},
                                    {"UNIQ_KEY", "7F0000010A2B18B4AAC2398A41F30000"},
                                    {"shop", "7"},
                                    {"MSG_REGION", "DefaultRegion"},
                                    {"TRACE_ON", "true"},
                                    {"CLUSTER", "DefaultCluster"}}) {
    rmq::wire::AppendProperty(properties, name, value);
  }
  int matches = 0;
  const auto begin = std::chrono::steady_clock::now();
  for (int i = 0; i < kRounds; ++i) matches += condition->Matches(properties) ? 1 : 0;
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - begin;
  fmt::print("{:.1f} million evaluations a second; {} of {} matched\n",
             kRounds / took.count() / 1e6, matches, kRounds);
}
