#include "metrics/scrape_for_test.h"

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "base/text.h"
#include "http/client_for_test.h"

namespace rmq::metrics {

std::optional<double> Scraped::Sum(std::string_view name,
                                   std::initializer_list<std::string_view> labels) const {
  const std::string prefix = fmt::format("{}{{", name);
  std::optional<double> sum;
  for (auto it = series.lower_bound(prefix); it != series.end(); ++it) {
    if (!it->first.starts_with(prefix)) break;
    const auto has = [&](std::string_view label) { return it->first.contains(label); };
    if (std::ranges::all_of(labels, has)) sum = sum.value_or(0) + it->second;
  }
  return sum;
}

Scraped Scrape(Context& ctx, runtime::Runtime& runtime, Endpoint at) {
  const http::Reply reply = http::Get(ctx, runtime, at, "/metrics").value_or(http::Reply{});
  EXPECT_EQ(reply.status, 200) << reply.body;
  Scraped scraped;
  std::string_view family = "none";
  for (std::string_view lines = reply.body; reply.status == 200 && !lines.empty();) {
    const std::string_view line = TakePart(lines, '\n');
    const size_t space = line.rfind(' ');
    if (line.starts_with("# TYPE ")) {
      family = line.substr(7, space - 7);
      EXPECT_TRUE(scraped.families.emplace(family).second) << line;
    }
    if (line.starts_with('#')) continue;
    EXPECT_TRUE(line.starts_with(family)) << line;
    const double value = std::stod(std::string(line.substr(space + 1)));
    EXPECT_TRUE(scraped.series.emplace(line.substr(0, space), value).second) << line;
  }
  return scraped;
}

std::string Probe(Context& ctx, runtime::Runtime& runtime, Endpoint at, std::string_view path) {
  Context timed = ctx.WithTimeout(seconds(1));  // as long as Kubernetes waits
  const auto reply = http::Get(timed, runtime, at, path);
  if (!reply.has_value()) return "no answer";
  return fmt::format("{} {}", reply->status, reply->body.substr(0, reply->body.find('\n')));
}

}  // namespace rmq::metrics
