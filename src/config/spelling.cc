#include "config/spelling.h"

#include <algorithm>
#include <numeric>
#include <string>
#include <utility>
#include <vector>

#include "base/text.h"

namespace rmq::config {
namespace {

size_t LevenshteinDistance(std::string_view a, std::string_view b) {
  std::vector<size_t> row(b.size() + 1);
  std::iota(row.begin(), row.end(), size_t{0});
  for (size_t i = 1; i <= a.size(); ++i) {
    size_t diagonal = std::exchange(row[0], i);
    for (size_t j = 1; j <= b.size(); ++j) {
      const size_t replaced = diagonal + (a[i - 1] == b[j - 1] ? 0 : 1);
      diagonal = row[j];
      row[j] = std::min({replaced, row[j] + 1, row[j - 1] + 1});
    }
  }
  return row[b.size()];
}

}  // namespace

std::string LettersOf(std::string_view name) {
  std::string letters;
  for (const char c : name) {
    if (c == '-' || c == '_' || c == '.') continue;
    letters += ToLower(c);
  }
  return letters;
}

size_t SpellingDistance(std::string_view name, std::string_view key) {
  const std::string a = LettersOf(name);
  const std::string b = LettersOf(key);
  const bool swapped = a != b && a.size() == b.size() && (a + a).contains(b);
  return swapped ? 1 : LevenshteinDistance(a, b);
}

}  // namespace rmq::config
