#include "http/accept_encoding.h"

#include <optional>
#include <string_view>

#include "base/text.h"
#include "base/trim.h"

namespace rmq::http {
namespace {

// The weight in thousandths that `parameters` give: "q=0.5" is 500. A malformed weight counts as 0,
// since each client can read a plain body.
int WeightOf(std::string_view parameters) {
  while (!parameters.empty()) {
    std::string_view value = TakePart(parameters, ';');
    if (!SameIgnoringCase(Trim(TakePart(value, '='), kSpaceAndTab), "q")) continue;
    value = Trim(value, kSpaceAndTab);
    const std::string_view whole = TakePart(value, '.');
    if (value.find_first_not_of("0123456789") != std::string_view::npos) return 0;
    if (whole == "1") return 1000;
    if (whole != "0") return 0;
    int weight = 0;
    for (size_t i = 0; i < 3; ++i) weight = (weight * 10) + (i < value.size() ? value[i] - '0' : 0);
    return weight;
  }
  return 1000;
}

}  // namespace

bool AcceptsGzip(const Request& request) {
  std::optional<int> gzip;
  std::optional<int> identity;
  int others = 0;
  for (const auto& [name, value] : request.headers) {
    if (!SameIgnoringCase(name, "Accept-Encoding")) continue;
    for (std::string_view list = value; !list.empty();) {
      std::string_view element = TakePart(list, ',');
      const std::string_view coding = Trim(TakePart(element, ';'), kSpaceAndTab);
      const int weight = WeightOf(element);
      if (SameIgnoringCase(coding, "gzip") || SameIgnoringCase(coding, "x-gzip")) gzip = weight;
      if (SameIgnoringCase(coding, "identity")) identity = weight;
      if (coding == "*") others = weight;
    }
  }
  return gzip.value_or(others) > 0 && gzip.value_or(others) >= identity.value_or(others);
}

}  // namespace rmq::http
