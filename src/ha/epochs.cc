#include "ha/epochs.h"

#include <algorithm>
#include <tuple>

namespace rmq::ha {
namespace {

int64_t EndOfEpoch(const History& history, size_t index) {
  return index + 1 < history.epochs.size() ? history.epochs[index + 1].begin : history.end;
}

}  // namespace

int64_t GroupIdOf(const std::vector<Epoch>& epochs) {
  if (epochs.empty()) return 0;
  return epochs.back().group_id != 0 ? epochs.back().group_id : epochs.front().id;
}

const Epoch* EpochBefore(const std::vector<Epoch>& epochs, int64_t end) {
  const auto behind = std::ranges::lower_bound(epochs, end, {}, &Epoch::begin);
  return behind == epochs.begin() ? nullptr : &*std::prev(behind);
}

raft::LogEnd EndOfRecords(const std::vector<Epoch>& epochs, int64_t end) {
  const Epoch* epoch = EpochBefore(epochs, end);
  if (epoch == nullptr) return {};
  return {.term = epoch->term, .epoch = epoch->number, .offset = end};
}

const raft::Configuration* LastConfiguration(const std::vector<Epoch>& epochs) {
  const auto found = std::find_if(epochs.rbegin(), epochs.rend(), [](const Epoch& epoch) {
    return epoch.configuration.has_value();
  });
  return found == epochs.rend() ? nullptr : &*found->configuration;
}

void DropEpochsBefore(std::vector<Epoch>& epochs, int64_t begin, size_t kept_count) {
  while (epochs.size() > kept_count + 1 && epochs[kept_count + 1].begin < begin) {
    if (!epochs[1].configuration.has_value()) {
      epochs[1].configuration = std::move(epochs[0].configuration);
    }
    epochs.erase(epochs.begin());
  }
}

bool History::IsAheadOf(const History& other) const {
  if (empty() || other.empty()) return !empty();
  return std::tuple(last().term, last().number, end) >
         std::tuple(other.last().term, other.last().number, other.end);
}

std::optional<CommonPrefix> FindCommonPrefix(const History& own, const History& other) {
  for (size_t count = own.epochs.size(); count > 0; --count) {
    const Epoch& epoch = own.epochs[count - 1];
    const auto same = std::ranges::find_if(other.epochs, [&](const Epoch& theirs) {
      return std::tie(theirs.term, theirs.number, theirs.id, theirs.begin) ==
             std::tie(epoch.term, epoch.number, epoch.id, epoch.begin);
    });
    if (same == other.epochs.end()) continue;
    const auto index = static_cast<size_t>(same - other.epochs.begin());
    return CommonPrefix{.epoch_count = count,
                        .end = std::min(EndOfEpoch(own, count - 1), EndOfEpoch(other, index))};
  }
  return std::nullopt;
}

}  // namespace rmq::ha
