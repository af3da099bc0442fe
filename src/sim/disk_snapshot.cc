// Copies of a whole Disk, for crash points: SIM-DISK-20.
#include "base/assert.h"
#include "sim/disk.h"

namespace rmq::sim {
namespace {

// Each inode once, however many names lead to it, now or durably.
class InodeCopier {
 public:
  explicit InodeCopier(const DiskAccount& from)
      : account_(std::make_shared<DiskAccount>()), copies_(from.inode_count) {
    account_->recycled = from.recycled;
    account_->inode_count = from.inode_count;
  }

  const std::shared_ptr<DiskAccount>& account() const { return account_; }

  std::shared_ptr<DiskInode> operator()(const std::shared_ptr<DiskInode>& from) {
    if (from == nullptr) return nullptr;
    std::shared_ptr<DiskInode>& copy = copies_[from->number];
    if (copy != nullptr) return copy;
    copy = std::make_shared<DiskInode>(account_, from->id, from->directory, from->number);
    const std::shared_ptr<DiskInode> made = copy;
    made->metadata_sequence = from->metadata_sequence;
    for (const auto& [name, inode] : from->entries) made->entries.emplace(name, (*this)(inode));
    for (const auto& [name, inode] : from->durable_entries) {
      made->durable_entries.emplace(name, (*this)(inode));
    }
    made->last_write = from->last_write;
    made->removed = from->removed;
    made->content = from->content->Copy();
    made->extents = from->extents;
    made->bad_sectors = from->bad_sectors;
    made->mounted = from->mounted;
    made->sync_errors = from->sync_errors;
    made->late_sync_error = from->late_sync_error;
    account_->used_pages += made->extents.page_count();
    return made;
  }

 private:
  std::shared_ptr<DiskAccount> account_;
  std::vector<std::shared_ptr<DiskInode>> copies_;  // by the original's number
};

DiskInode* FindNumber(DiskInode& directory, uint64_t number) {
  for (const auto& [name, inode] : directory.entries) {
    if (inode->number == number) return inode.get();
    DiskInode* found = FindNumber(*inode, number);
    if (found != nullptr) return found;
  }
  return nullptr;
}

}  // namespace

class Disk::Snapshot {
 public:
  Contents contents;
  Tick taken_at;
  uint64_t media_fault_count = 0;
};

Disk::Contents Disk::CopyOf(const Contents& from) {
  InodeCopier copy(*from.account);
  Contents to{.account = copy.account(),
              .root = copy(from.root),
              .sequence = from.sequence,
              .names = {},
              .journal = from.journal,
              .lies = {}};
  for (const NameOperation& operation : from.names) {
    NameOperation& copied = to.names.emplace_back();
    copied.sequence = operation.sequence;
    for (const NameChange& change : operation.changes) {
      copied.changes.push_back({.directory = copy(change.directory),
                                .name = change.name,
                                .target = copy(change.target)});
    }
  }
  for (const Lie& lie : from.lies) {
    to.lies.push_back({.at = lie.at, .inode = copy(lie.inode), .upto = lie.upto});
  }
  return to;
}

std::shared_ptr<const Disk::Snapshot> Disk::TakeSnapshot() const {
  auto snapshot = std::make_shared<Snapshot>();
  snapshot->contents = CopyOf({.account = account_,
                               .root = root_,
                               .sequence = sequence_,
                               .names = names_,
                               .journal = journal_,
                               .lies = lies_});
  snapshot->taken_at = host_.Now();
  snapshot->media_fault_count = media_fault_count_;
  return snapshot;
}

std::shared_ptr<const Disk::Snapshot> Disk::WithPartOfLastWrite(const Snapshot& before,
                                                                uint64_t length) const {
  RMQ_ASSERT(last_write_.inode != nullptr && length <= last_write_.length);
  auto snapshot = std::make_shared<Snapshot>();
  *snapshot = before;
  snapshot->contents = CopyOf(before.contents);
  DiskInode* file = FindNumber(*snapshot->contents.root, last_write_.inode->number);
  if (file == nullptr) return snapshot;  // Nobody will ever read it.
  std::vector<std::byte> bytes(length);
  last_write_.inode->content->Read(last_write_.at, bytes);
  file->content->Write(last_write_.at, bytes, ++snapshot->contents.sequence);
  DiskAccount& account = *snapshot->contents.account;
  account.used_pages -= file->extents.page_count();
  file->extents.Add(last_write_.at / kPageSize,
                    (last_write_.at + length + kPageSize - 1) / kPageSize);
  account.used_pages += file->extents.page_count();
  return snapshot;
}

void Disk::Load(const Snapshot& snapshot) {
  Wipe();
  Contents copy = CopyOf(snapshot.contents);
  account_ = std::move(copy.account);
  root_ = std::move(copy.root);
  sequence_ = copy.sequence;
  names_ = std::move(copy.names);
  journal_ = std::move(copy.journal);
  lies_ = std::move(copy.lies);
  for (Lie& lie : lies_) lie.at = lie.at + (host_.Now() - snapshot.taken_at);
  media_fault_count_ = snapshot.media_fault_count;
}

}  // namespace rmq::sim
