// Reads the passwords of a cluster file's users from files and the environment (CLUSTER-FILE-7).
#pragma once

#include <string>

#include "apps/mqadmin/cluster_file/model.h"
#include "apps/mqadmin/session.h"

namespace rmq::mqadmin::cluster_file {

// A user that names no source has the file of its name in `directory`, unless that is empty.
// kInvalidArgument names the line and the key, and quotes no password.
Result<void> ReadPasswords(Context& ctx, Session& session, const std::string& directory,
                           ClusterFile& file);

}  // namespace rmq::mqadmin::cluster_file
