// Verifies the checksums of the pages of queues and index, of the primary file and of replica.json
// (STORECTL-10). Formats: spec/store/checksums.md, state-files.md.
#pragma once

#include <string>
#include <vector>

#include "storectl/store_image.h"

namespace rmq::storectl {

// One sentence for each page or file whose checksum is wrong.
std::vector<std::string> WrongChecksums(const StoreFiles& files);

}  // namespace rmq::storectl
