#include "store/files/file_name.h"

#include <fmt/format.h>

#include "base/parse_integer.h"

namespace rmq::store {
namespace {

constexpr size_t kDigits = 20;

}  // namespace

std::string OffsetFileName(int64_t offset) {
  return fmt::format("{:020}", offset);
}

std::optional<int64_t> ParseOffsetFileName(std::string_view name) {
  if (name.size() != kDigits || name.front() == '-') return std::nullopt;
  return ParseInteger(name);
}

}  // namespace rmq::store
