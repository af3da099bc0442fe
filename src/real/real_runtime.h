// The Runtime of a real process: threads, sockets, files and clocks of the operating system.
//
// Each Executor is one thread with a loop of its own; work that may block goes to io_uring or to a
// small pool of threads that all executors share, and computation to another one. A program's
// main() makes one and runs its daemon:
//
//   auto runtime = real::RealRuntime::Create({.log_file = "broker.log"});
//   if (!runtime) …
//   return (*runtime)->Run([](Context& ctx, runtime::Runtime& world) { RunBroker(ctx, world, …);
//   });
//
// Create and Run are called by the same thread. No Boost or OS type shows here.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "base/result.h"
#include "base/unique_function.h"
#include "runtime/runtime.h"

namespace rmq::real {

class SystemLog;

enum class IoUring {
  kAuto,  // where the kernel allows it
  kOn,    // Create fails with kUnavailable if it doesn't
  kOff,   // the pool of threads does the disk's work
};

struct RealOptions {
  runtime::LogLevel log_level = runtime::LogLevel::kInfo;
  // Appended to; empty: stderr.
  std::string log_file;
  // Takes the lines (without newline) instead, one at a time, on any thread.
  UniqueFunction<void(std::string_view)> log_sink;
  // No line is written before system_log().Configure is called.
  bool log_waits_for_settings = false;

  IoUring io_uring = IoUring::kAuto;
  // For the disk, and as many for computation. Started when needed.
  int pool_threads = 4;
  // Writes to files never run on an executor's own thread, although most take only a microsecond.
  bool writes_off_loop = false;
  // Makes Random repeatable; without it each process draws differently.
  std::optional<uint64_t> seed;
  // SIGINT, SIGTERM and SIGHUP cancel stop(); a second SIGINT ends the process with code 130.
  // SIGHUP stays ignored if it was.
  bool handle_signals = true;
  // Signals that follow the first one sooner belong to it: a script passes on what it has got.
  milliseconds second_stop_after{1000};
  // The process exists for this runtime, which ignores SIGPIPE and SIGQUIT then, and raises the
  // limit of descriptors as far as it may. A library leaves both as they are.
  bool own_process = true;
};

class RealRuntime final : public runtime::Runtime {
 public:
  // kInvalidArgument: the log file; kUnavailable: io_uring; kResourceExhausted: descriptors.
  static Result<std::unique_ptr<RealRuntime>> Create(RealOptions options);
  // Ends the other executors' threads. REQUIRES: Run returned or was never called. Fibers that are
  // still there never run again and leave their memory behind.
  ~RealRuntime() override;

  // Runs `main` as a fiber of executor() on the calling thread and returns when `main` does: 0.
  // Once.
  int Run(UniqueFunction<void(runtime::Context&, runtime::Runtime&)> main);

  SystemLog& system_log();
  // Cancelled by a further signal after stop(). Belongs to executor().
  runtime::Cancellation& second_stop();

  runtime::Clock& clock() override;
  runtime::Random& random() override;
  runtime::Network& network() override;
  runtime::FileSystem& files() override;
  runtime::Log& log() override;
  runtime::Executor& executor() override;
  // From any executor.
  runtime::Executor& AddExecutor(std::string_view name) override;
  runtime::Cancellation& stop() override;
  int32_t process_id() const override;
  int32_t processor_count() const override;
  int64_t machine_memory() const override;
  std::string boot_id() const override;

 private:
  struct Parts;
  explicit RealRuntime(std::unique_ptr<Parts> parts);

  std::unique_ptr<Parts> parts_;
};

}  // namespace rmq::real
