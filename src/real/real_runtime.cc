#include "real/real_runtime.h"

#include <fmt/format.h>
#include <pthread.h>
#include <sched.h>
#include <signal.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <fstream>
#include <thread>
#include <utility>
#include <vector>

#include "base/assert.h"
#include "real/cgroup.h"
#include "real/disk_ring.h"
#include "real/event_loop.h"
#include "real/real_file_system.h"
#include "real/real_network.h"
#include "real/system_clock.h"
#include "real/system_log.h"
#include "real/system_random.h"
#include "real/worker_pool.h"

namespace rmq::real {

// The loop of one more executor, on a thread of its own.
class LoopThread {
 public:
  explicit LoopThread(std::unique_ptr<EventLoop> loop) : loop_(std::move(loop)) {
    thread_ = std::thread([this] { Serve(); });
  }
  LoopThread(const LoopThread&) = delete;
  LoopThread& operator=(const LoopThread&) = delete;
  ~LoopThread() { RMQ_ASSERT(!thread_.joinable()); }

  EventLoop& loop() { return *loop_; }
  void End() {
    loop_->Stop();
    thread_.join();
  }

 private:
  void Serve() {
    sigset_t all;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, nullptr);  // Signals belong to the main executor.
    const std::string name = loop_->executor().name().substr(0, 15);
    pthread_setname_np(pthread_self(), name.c_str());
    loop_->Run();
  }

  std::unique_ptr<EventLoop> loop_;
  std::thread thread_;
};

namespace {

// Whether disk operations go through io_uring, and if not, why.
Result<void> TryRing(IoUring wish) {
  if (wish == IoUring::kOff) return Fail(ErrorCode::kUnavailable, "switched off");
  return DiskRing::Probe();
}

// A connection is a descriptor, and the usual soft limit of 1,024 is there for programs that use
// select. Best effort.
void RaiseDescriptorLimit() {
  rlimit limit{};
  if (::getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  (void)::setrlimit(RLIMIT_NOFILE, &limit);
}

}  // namespace

// In the order in which they need one another; taken down by ~RealRuntime.
struct RealRuntime::Parts {
  Parts(RealOptions given, std::unique_ptr<SystemLog> opened, bool ring)
      : options(std::move(given)),
        use_ring(ring),
        log(std::move(opened)),
        random(options.seed),
        clock(start_ns),
        pools(std::make_unique<WorkerPools>(options.pool_threads)),
        network(std::make_unique<RealNetwork>()),
        files(pools->disk, options.writes_off_loop) {}

  EventLoop::Options LoopOptions(std::string_view name) const {
    return {
        .name = std::string(name), .start_ns = start_ns, .use_ring = use_ring, .log = log.get()};
  }

  const RealOptions options;
  const bool use_ring;
  const int64_t start_ns = MonotonicNanoseconds();
  std::unique_ptr<SystemLog> log;
  SystemRandom random;
  SystemClock clock;
  std::unique_ptr<WorkerPools> pools;
  std::unique_ptr<EventLoop> main_loop;
  std::unique_ptr<RealNetwork> network;
  RealFileSystem files;
  runtime::Cancellation stop;
  runtime::Cancellation second_stop;
  std::mutex mutex;  // of `threads`
  std::vector<std::unique_ptr<LoopThread>> threads;
};

Result<std::unique_ptr<RealRuntime>> RealRuntime::Create(RealOptions options) {
  if (options.own_process) {
    RaiseDescriptorLimit();
    // A closed stderr is no reason to die.
    ::signal(SIGPIPE, SIG_IGN);
    // Operators of Java's servers ask them for a dump of their threads with it.
    ::signal(SIGQUIT, SIG_IGN);
  }
  RMQ_TRY(auto log,
          SystemLog::Open(options.log_level, options.log_file, std::move(options.log_sink)));
  if (options.log_waits_for_settings) log->WaitForSettings();
  const Result<void> ring = TryRing(options.io_uring);
  if (!ring.has_value() && options.io_uring == IoUring::kOn) {
    return Fail(WithContext(ring.error(), "io_uring"));
  }
  RMQ_LOG(*log, kInfo, "real", "disk operations run on {}",
          ring.has_value() ? "io_uring"
                           : fmt::format("{} threads (io_uring: {})", options.pool_threads,
                                         ring.error().message()));
  auto parts = std::make_unique<Parts>(std::move(options), std::move(log), ring.has_value());
  RMQ_TRY(parts->main_loop, EventLoop::Create(parts->LoopOptions("main"), *parts->pools));
  return std::unique_ptr<RealRuntime>(new RealRuntime(std::move(parts)));
}

RealRuntime::RealRuntime(std::unique_ptr<Parts> parts) : parts_(std::move(parts)) {}

// Whoever may still post to a loop ends before the loop goes.
RealRuntime::~RealRuntime() {
  for (const auto& thread : parts_->threads) thread->End();
  parts_->network = nullptr;
  parts_->pools = nullptr;
}

int RealRuntime::Run(UniqueFunction<void(Context&, runtime::Runtime&)> main) {
  EventLoop& loop = *parts_->main_loop;
  if (parts_->options.handle_signals) {
    loop.CatchSignals([this, first = Tick{}](int signal) mutable {
      const Tick now = parts_->clock.Now();
      if (!parts_->stop.cancelled()) {
        first = now;
        RMQ_LOG(*parts_->log, kInfo, "real", "SIG{}: told to stop", ::sigabbrev_np(signal));
        parts_->stop.Cancel();
      } else if (now - first >= parts_->options.second_stop_after) {
        parts_->second_stop.Cancel();
      }
    });
  }
  runtime::Gate gate;
  loop.executor().Spawn(gate, "main", runtime::StackClass::kLarge, [&](Context& ctx) {
    main(ctx, *this);
    main = nullptr;
    loop.Stop();
  });
  loop.Run();
  RMQ_ASSERT(gate.fiber_count() == 0);
  return 0;
}

SystemLog& RealRuntime::system_log() {
  return *parts_->log;
}

runtime::Clock& RealRuntime::clock() {
  return parts_->clock;
}
runtime::Random& RealRuntime::random() {
  return parts_->random;
}
runtime::Network& RealRuntime::network() {
  return *parts_->network;
}
runtime::FileSystem& RealRuntime::files() {
  return parts_->files;
}
runtime::Log& RealRuntime::log() {
  return *parts_->log;
}
runtime::Executor& RealRuntime::executor() {
  return parts_->main_loop->executor();
}

// Without descriptors for a loop there is nothing to run on, and nobody to tell.
runtime::Executor& RealRuntime::AddExecutor(std::string_view name) {
  auto loop = EventLoop::Create(parts_->LoopOptions(name), *parts_->pools);
  RMQ_ASSERT(loop.has_value());
  const std::lock_guard lock(parts_->mutex);
  parts_->threads.push_back(std::make_unique<LoopThread>(*std::move(loop)));
  return parts_->threads.back()->loop().executor();
}

runtime::Cancellation& RealRuntime::stop() {
  return parts_->stop;
}

runtime::Cancellation& RealRuntime::second_stop() {
  return parts_->second_stop;
}

int32_t RealRuntime::process_id() const {
  return ::getpid();
}

int64_t RealRuntime::machine_memory() const {
  const int64_t installed = int64_t{sysconf(_SC_PHYS_PAGES)} * sysconf(_SC_PAGESIZE);
  int64_t bytes = std::min(installed, ReadCgroupLimits().memory_bytes.value_or(installed));
  // Beyond `ulimit -v` or `ulimit -d`, an allocation fails.
  for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
    rlimit limit{};
    if (::getrlimit(resource, &limit) == 0 && std::cmp_less(limit.rlim_cur, bytes)) {
      bytes = static_cast<int64_t>(limit.rlim_cur);
    }
  }
  return bytes;
}

// A container may see all processors of its machine, and have the time of a few.
int32_t RealRuntime::processor_count() const {
  cpu_set_t allowed;
  int64_t count = ::sched_getaffinity(0, sizeof allowed, &allowed) == 0
                      ? CPU_COUNT(&allowed)
                      : ::sysconf(_SC_NPROCESSORS_ONLN);
  count = std::min(count, ReadCgroupLimits().processor_count.value_or(count));
  return static_cast<int32_t>(std::max<int64_t>(count, 1));
}

std::string RealRuntime::boot_id() const {
  std::string id;
  std::ifstream("/proc/sys/kernel/random/boot_id") >> id;
  return id;
}

}  // namespace rmq::real
