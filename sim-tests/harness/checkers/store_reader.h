// The findings of storectl's StoreImage about the files of a stopped broker's store, which the
// simulator has as strings. ORACLE-14, ORACLE-15.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "storectl/store_image.h"

namespace rmq::simtest {

// Files by path, relative to the root of the store.
using StoreFiles = std::map<std::string, std::string>;

class StoreImage {
 public:
  // `index_slots`: maxHashSlotNum, which the index files do not tell. `files` outlives it.
  StoreImage(const StoreFiles& files, uint32_t index_slots)
      : image_(storectl::ViewsOf(files), {.index_slots = index_slots}) {}

  // What is wrong, in words; empty if the queues and the index are exactly what the log says.
  const std::vector<std::string>& Findings() const { return image_.findings(); }
  size_t message_count() const { return image_.message_count(); }

 private:
  storectl::StoreImage image_;
};

}  // namespace rmq::simtest
