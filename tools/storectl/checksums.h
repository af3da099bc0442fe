// Compares the pages of queues and index with the checksums that the checkpoint names
// (STORECTL-10). Formats: spec/store/checksums.md.
#pragma once

#include <string>
#include <vector>

#include "storectl/store_image.h"

namespace rmq::storectl {

// One sentence for each page or file whose checksum is wrong. Empty if the checkpoint names none.
std::vector<std::string> WrongChecksums(const StoreFiles& files);

}  // namespace rmq::storectl
