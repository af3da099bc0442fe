// ForwardingRuntime is another Runtime as it is. A subclass replaces the parts that are to differ.
// Belongs to the executor of `world`, which outlives it.
#pragma once

#include "runtime/runtime.h"

namespace rmq::runtime {

class ForwardingRuntime : public Runtime {
 public:
  explicit ForwardingRuntime(Runtime& world) : world_(world) {}

  Clock& clock() override { return world_.clock(); }
  Random& random() override { return world_.random(); }
  Network& network() override { return world_.network(); }
  FileSystem& files() override { return world_.files(); }
  Log& log() override { return world_.log(); }
  Executor& executor() override { return world_.executor(); }
  Executor& AddExecutor(std::string_view name) override { return world_.AddExecutor(name); }
  Cancellation& stop() override { return world_.stop(); }
  int32_t process_id() const override { return world_.process_id(); }
  int32_t processor_count() const override { return world_.processor_count(); }
  int64_t machine_memory() const override { return world_.machine_memory(); }
  std::string boot_id() const override { return world_.boot_id(); }

 private:
  Runtime& world_;
};

}  // namespace rmq::runtime
