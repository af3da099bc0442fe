// ReadFaults is the runtime of one life of a broker whose disk goes wrong just where it is read:
// SWARM-53, SWARM-54. Made on the broker's main fiber, and outlives the broker.
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "runtime/file_system.h"
#include "runtime/forwarding_runtime.h"

namespace rmq::simtest {

class ReadFaults final : public runtime::ForwardingRuntime, private runtime::FileSystem {
 public:
  // Called in front of each read of `size` bytes at `at`. An error fails that read.
  using BeforeRead = std::function<Result<void>(const std::string& path, uint64_t at, size_t size)>;

  ReadFaults(runtime::Runtime& world, BeforeRead before_read)
      : ForwardingRuntime(world), files_(world.files()), before_read_(std::move(before_read)) {}

  runtime::FileSystem& files() override { return *this; }

 private:
  Result<std::unique_ptr<runtime::Directory>> OpenDirectory(Context& ctx, std::string_view path,
                                                            bool create) override;
  Result<runtime::DiskSpace> Space(Context& ctx, std::string_view path) override {
    return files_.Space(ctx, path);
  }

  runtime::FileSystem& files_;
  const BeforeRead before_read_;
};

}  // namespace rmq::simtest
