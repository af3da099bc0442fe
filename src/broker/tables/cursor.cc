#include "broker/tables/cursor.h"

#include <algorithm>
#include <utility>

namespace rmq::broker {
namespace {

template <typename T>
std::unique_ptr<T> CopyOfPart(const std::unique_ptr<T>& part) {
  return part == nullptr ? nullptr : std::make_unique<T>(*part);
}

template <typename T>
bool AreBothAlike(const T* one, const T* other, const auto& equal) {
  return one == nullptr || other == nullptr ? one == other : equal(*one, *other);
}

}  // namespace

Cursor::Cursor(const Cursor& other)
    : offset_(other.offset_), notes_(other.notes_), state_(other.state_) {
  if (other.pending_ == nullptr) return;
  MakePending() = {.leases = CopyOfPart(other.pending_->leases),
                   .shares = CopyOfPart(other.pending_->shares),
                   .held = other.pending_->held};
}

int64_t Cursor::offset() const {
  if (pending_ == nullptr) return offset_;
  return std::max({state_ == State::kNone ? 0 : offset_,
                   leases() == nullptr ? 0 : leases()->floor(),
                   shares() == nullptr ? 0 : shares()->floor()});
}

bool Cursor::StandsAs(const Cursor& other) const {
  const auto have_same_leases = [](const PopQueue& a, const PopQueue& b) {
    return a.begun() == b.begun() && a.next() == b.next() &&
           std::ranges::equal(a.pending(), b.pending());
  };
  if (empty() || other.empty()) return empty() == other.empty();
  return offset() == other.offset() && AreBothAlike(leases(), other.leases(), have_same_leases) &&
         AreBothAlike(shares(), other.shares(), std::equal_to()) &&
         AreBothAlike(held(), other.held(), std::equal_to());
}

void Cursor::Begin(int64_t provisional_offset) {
  if (empty()) Commit(provisional_offset, State::kProvisional);
}

void Cursor::Commit(int64_t offset, State state) {
  offset_ = offset;
  state_ = state;
  notes_.is_told = false;
  Settle();
}

void Cursor::MoveTo(int64_t offset, State state) {
  if (pending_ != nullptr) pending_->leases.reset();
  if (shares() != nullptr) pending_->shares->MoveAll(offset);
  Commit(offset, state);
}

void Cursor::BeginLeases(const QueueChange& state, LatestLease& latest) {
  if (state_ == State::kProvisional) Commit(state.next.value_or(0));
  if (state_ == State::kStarted) state_ = State::kCommitted;
  MakePending().leases = std::make_unique<PopQueue>(state.begun, 0);
  ApplyToLeases(state, latest);
  Settle();
}

void Cursor::Apply(const QueueChange& change, LatestLease& latest) {
  if (change.commit.has_value()) Commit(*change.commit);
  if (change.move_to.has_value()) MoveTo(*change.move_to);
  const int64_t before = offset();
  if (leases() != nullptr && leases()->begun() == change.begun) ApplyToLeases(change, latest);
  if (change.shares.has_value()) {
    MakePending().shares =
        change.shares->IsWellFormed() ? std::make_unique<Shares>(*change.shares) : nullptr;
  }
  if (change.position.has_value() && shares() != nullptr) {
    pending_->shares->Advance(change.set.value_or(kWholeGroup), *change.position);
  }
  if (change.hold.has_value()) {
    for (const HeldRetry& retry : *change.hold) MakePending().held[retry.log_offset] = retry;
  }
  if (change.release.has_value() && held() != nullptr) pending_->held.erase(*change.release);
  Settle();
  if (state_ != State::kNone && offset() != before) state_ = State::kCommitted;
}

void Cursor::ApplyToLeases(const QueueChange& change, LatestLease& latest) {
  PopQueue& queue = *leases();
  // A record in front of this one could not be read (META-7). The offset stays before the gap.
  if (change.from.value_or(0) > queue.next()) {
    KeepOffset();
    return pending_->leases.reset();
  }
  const int64_t floor = offset();
  if (change.next.has_value()) queue.Advance(*change.next);
  const auto put = [&](const Lease& lease) {
    queue.Put(lease);
    latest.pop_time = std::max(latest.pop_time, lease.pop_time);
    latest.due = std::max(latest.due, lease.due);
  };
  if (change.leases.has_value() && !ReadLeases(*change.leases, put).has_value()) {
    pending_->leases.reset();
    return Commit(floor);
  }
  if (change.skip_to.has_value()) queue.SkipTo(*change.skip_to);
  if (change.done.has_value()) {
    for (const int64_t offset : *change.done) queue.Remove(offset);
  }
  if (change.drop.value_or(false)) pending_->leases.reset();
}

bool Cursor::ClampTo(int64_t end, int64_t log_end) {
  const auto lower = [&](int64_t& offset) { return std::exchange(offset, std::min(offset, end)); };
  bool is_changed = lower(offset_) > end && state_ != State::kNone;
  if (pending_ == nullptr) return is_changed;
  if (leases() != nullptr) is_changed |= leases()->ClampTo(end);
  if (shares() != nullptr) {
    const Shares before = *shares();
    pending_->shares->ClampTo(end);
    is_changed |= *shares() != before;
  }
  is_changed |= std::erase_if(pending_->held, [&](auto& one) { return one.first >= log_end; }) > 0;
  Settle();
  return is_changed;
}

void Cursor::ForgetLeases() {
  if (pending_ != nullptr) pending_->leases.reset();
  Settle();
}

Cursor::Pending& Cursor::MakePending() {
  if (pending_ == nullptr) pending_ = std::make_unique<Pending>();
  return *pending_;
}

// Call it before a part goes that may have moved the offset.
void Cursor::KeepOffset() {
  offset_ = offset();
  if (state_ == State::kNone) state_ = State::kCommitted;
}

// What is done for one part is done for all. Either part may then find more that is done.
void Cursor::Settle() {
  if (pending_ == nullptr) return;
  for (int64_t done = -1; done != offset();) {
    done = offset();
    if (leases() != nullptr) leases()->SkipTo(done);
    if (shares() != nullptr) pending_->shares->AdvanceAll(done);
  }
  if (shares() != nullptr && shares()->is_over()) {
    KeepOffset();
    pending_->shares.reset();
  }
  if (leases() == nullptr && shares() == nullptr && held() == nullptr) pending_.reset();
}

}  // namespace rmq::broker
