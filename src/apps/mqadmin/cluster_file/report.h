// Prints the changes of a cluster file, as lines or as rows of JSON (CLUSTER-FILE-14).
#pragma once

#include <string>
#include <vector>

#include "apps/mqadmin/cluster_file/change.h"
#include "apps/mqadmin/output.h"

namespace rmq::mqadmin::cluster_file {

struct ServerPlan {
  std::string server;  // a broker's name, or a NameServer's address
  Changes changes;
};
using ClusterPlan = std::vector<ServerPlan>;

// One change that is the same at several servers.
struct Difference {
  const Change* change = nullptr;
  std::vector<std::string> servers;
};

// In the order of the steps, without reservations. They point into `plan`.
std::vector<Difference> DifferencesOf(const ClusterPlan& plan);

// "update topic orders (perm: 6 -> 4) at broker-a, broker-b"
std::string LineOf(const Difference& difference);
void PrintDifference(Output& out, const Difference& difference);

}  // namespace rmq::mqadmin::cluster_file
