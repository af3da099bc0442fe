// From the text of a cluster file to its model (CLUSTER-FILE-1, CLUSTER-FILE-2). Pure.
#pragma once

#include <string>
#include <string_view>

#include "apps/mqadmin/cluster_file/model.h"
#include "base/result.h"

namespace rmq::mqadmin::cluster_file {

// `saved` is a file as people save it. The passwords are left empty. kInvalidArgument names `path`,
// the line and the key.
Result<ClusterFile> ParseClusterFile(const std::string& path, std::string_view saved);

}  // namespace rmq::mqadmin::cluster_file
