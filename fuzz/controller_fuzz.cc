// What a controller reads. The first byte chooses: 0 a heartbeat, 1 a group's file, 2 the JSON of a
// group's file, so that the search need not find its way through the checksum.
#include <fmt/format.h>

#include <string>
#include <string_view>

#include "base/assert.h"
#include "controller/group_file.h"
#include "controller/heartbeat_decoder.h"
#include "wire/checksum.h"

namespace {

using rmq::controller::DecodeGroupFile;
using rmq::controller::StoredGroup;

// CONTROLLER-38: the next start reads exactly what an accepted heartbeat has stored.
void CheckHeartbeat(std::string_view body) {
  const auto heartbeat = rmq::controller::DecodeHeartbeat(body);
  if (!heartbeat.has_value()) return;
  const int64_t incarnation = heartbeat->request.admitted == 0 ? 1 : heartbeat->request.admitted;
  const StoredGroup group{
      .cluster = heartbeat->cluster,
      .name = heartbeat->group,
      .retired = {heartbeat->sender.broker_id},
      .roster = heartbeat->roster,
      .witness = rmq::raft::ApplyAtWitness({}, incarnation, heartbeat->request)};
  RMQ_ASSERT(DecodeGroupFile(EncodeGroupFile(group)) == group);
}

void CheckFile(std::string_view bytes) {
  const auto group = DecodeGroupFile(bytes);
  if (group.has_value()) RMQ_ASSERT(DecodeGroupFile(EncodeGroupFile(*group)).has_value());
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const uint8_t* data, size_t size) {
  if (size == 0) return 0;
  const std::string_view text(reinterpret_cast<const char*>(data) + 1, size - 1);
  if (data[0] == 0) {
    CheckHeartbeat(text);
  } else if (data[0] == 1) {
    CheckFile(text);
  } else {
    const std::string rest = fmt::format(" 1\n{}", text);
    CheckFile(fmt::format("rmq-witness {:08x}{}", rmq::wire::Crc32(rmq::AsBytes(rest)), rest));
  }
  return 0;
}
