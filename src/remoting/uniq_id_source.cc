#include "remoting/uniq_id_source.h"

#include <algorithm>
#include <array>
#include <utility>

#include "base/bytes.h"

namespace rmq::remoting {

UniqIdSource::UniqIdSource(runtime::Runtime& runtime) : clock_(runtime.clock()) {
  std::array<std::byte, 4> chance;
  runtime.random().Fill("client: uniq id", chance);
  id_.ip = runtime.network().LocalAddress();
  id_.pid = static_cast<uint16_t>(runtime.process_id());
  id_.class_hash = LoadBigEndian<uint32_t>(chance.data());
  latest_ = clock_.WallNow();
  month_start_ = wire::MonthOf(latest_, minutes(0)).start;
}

std::string UniqIdSource::Next() {
  std::string id;
  AppendNext(id);
  return id;
}

void UniqIdSource::AppendNext(std::string& text) {
  const WallTime before = std::exchange(latest_, std::max(latest_, clock_.WallNow()));
  if (++id_.counter == 0) ++latest_.ms;  // All numbers of this millisecond may have been used.
  if (latest_ != before) month_start_ = wire::MonthOf(latest_, minutes(0)).start;
  id_.span_ms = wire::UniqIdSpan(latest_, month_start_);
  id_.AppendTo(text);
}

}  // namespace rmq::remoting
