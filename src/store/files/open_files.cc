#include "store/files/open_files.h"

#include "base/assert.h"
#include "base/buggify.h"
#include "base/marks.h"

namespace rmq::store {

std::shared_ptr<runtime::File> OpenFiles::Find(Key key) {
  const auto found = files_.find(key);
  if (found == files_.end()) return nullptr;
  used_.splice(used_.begin(), used_, found->second.used);
  return found->second.file;
}

std::shared_ptr<runtime::File> OpenFiles::Add(Key key, std::shared_ptr<runtime::File> file) {
  if (auto found = Find(key)) return found;
  used_.push_front(key);
  files_.emplace(key, Entry{.file = file, .used = used_.begin()});
  RMQ_SOMETIMES("store: a file is closed to open another", files_.size() > limit_);
  if (files_.size() > limit_) Forget(used_.back());
  if (files_.size() > 1 && RMQ_BUGGIFY("store: a file is closed early")) Forget(used_.back());
  RMQ_ASSERT(used_.size() == files_.size());
  return file;
}

void OpenFiles::Forget(Key key) {
  const auto found = files_.find(key);
  if (found == files_.end()) return;
  used_.erase(found->second.used);
  files_.erase(found);
}

void OpenFiles::ForgetOwner(uint64_t owner) {
  auto next = files_.lower_bound(Key{.owner = owner, .number = 0});
  while (next != files_.end() && next->first.owner == owner) {
    used_.erase(next->second.used);
    next = files_.erase(next);
  }
}

}  // namespace rmq::store
