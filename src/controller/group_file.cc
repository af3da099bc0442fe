#include "controller/group_file.h"

#include <fmt/format.h>

#include "base/bytes.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"

namespace rmq::controller {
namespace {

constexpr std::string_view kVersionLine = " 1\n";

std::string HeadOf(std::string_view rest) {
  return fmt::format("rmq-witness {:08x}", wire::Crc32(AsBytes(rest)));
}

}  // namespace

std::string EncodeGroupFile(const StoredGroup& group) {
  const std::string rest = fmt::format("{}{}\n", kVersionLine, wire::ToJson(group));
  return HeadOf(rest) + rest;
}

Result<StoredGroup> DecodeGroupFile(std::string_view bytes) {
  const size_t head_size = HeadOf({}).size();
  if (bytes.size() < head_size || !bytes.starts_with(HeadOf(bytes.substr(head_size)))) {
    return Fail(ErrorCode::kCorruption, "the checksum does not match");
  }
  bytes.remove_prefix(head_size);
  if (!bytes.starts_with(kVersionLine)) {
    return Fail(ErrorCode::kInvalidArgument, "a later release has written this file");
  }
  return wire::FromJson<StoredGroup>(bytes.substr(kVersionLine.size()));
}

std::string EscapeFileName(std::string_view name) {
  std::string escaped;
  for (const char c : name) {
    const bool is_plain = (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') ||
                          (c >= '0' && c <= '9') || c == '-' || c == '_';
    escaped += is_plain ? std::string(1, c) : fmt::format("%{:02X}", static_cast<uint8_t>(c));
  }
  return escaped;
}

}  // namespace rmq::controller
