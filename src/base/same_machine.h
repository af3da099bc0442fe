// The test of whether a connection stays within one machine. Pure.
#pragma once

#include "base/endpoint.h"

namespace rmq {

// Whether `peer` is on the machine whose end of the connection has the address `local`. A program
// that dials an address of its own machine has that address as its source.
// REQUIRES: neither is an IPv4 address in IPv6 form. A Stream reports none.
inline bool IsOnSameMachine(const IpAddress& peer, const IpAddress& local) {
  return IsLoopback(peer) || peer == local;
}

}  // namespace rmq
