#include "base/source_path_for_test.h"

namespace rmq {

std::string SourcePath(std::string_view path) {
  return RMQ_SOURCE_DIR "/" + std::string(path);
}

}  // namespace rmq
