// What only the real runtime has: signals, threads, limits of the system, logs, seeds. What it
// shares with the simulated one is in conformance_test.
#include "real/real_runtime.h"
#include "real/cgroup.h"
#include "real/local_address.h"

#include <arpa/inet.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <linux/filter.h>
#include <linux/magic.h>
#include <linux/seccomp.h>
#include <netdb.h>
#include <netinet/tcp.h>
#include <sched.h>
#include <sys/personality.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/sysinfo.h>
#include <sys/uio.h>
#include <sys/vfs.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#include <csignal>
#include <filesystem>
#include <fstream>
#include <latch>
#include <thread>

#include "real/real_file.h"
#include "real/system_clock.h"
#include "real/system_error.h"
#include "real/system_random.h"
#include "runtime/replace_file.h"

// Where a test sets it: look-ups of names below "test" get no answer until it counts down.
static std::latch* no_answer = nullptr;

// Where a test sets it: the first look-up waits for it, and there is no second one.
static std::latch* late_answer = nullptr;

extern "C" int getaddrinfo(const char* node, const char* service, const addrinfo* hints,
                           addrinfo** found) {
  if (late_answer != nullptr) {
    static std::atomic<bool> asked = false;
    if (asked.exchange(true)) return EAI_AGAIN;
    late_answer->wait();
  }
  if (no_answer != nullptr && std::string_view(node).ends_with(".test")) {
    no_answer->wait();
    return EAI_AGAIN;
  }
  using Function = int (*)(const char*, const char*, const addrinfo*, addrinfo**);
  static const auto real = reinterpret_cast<Function>(::dlsym(RTLD_NEXT, "getaddrinfo"));
  return real(node, service, hints, found);
}

// Where a test sets it: the disk takes no name of a file.
static bool names_fail = false;

// Where a test sets it: the directories that were synced.
static std::vector<std::string>* synced = nullptr;

// Where a test sets it: nobody may give a file away.
static bool owners_stay = false;

extern "C" int fchownat(int directory, const char* name, uid_t owner, gid_t group,
                        int flags) noexcept {
  if (!owners_stay) {
    return static_cast<int>(::syscall(SYS_fchownat, directory, name, owner, group, flags));
  }
  errno = EPERM;
  return -1;
}

// Where a test sets it: what lies behind a link is on another disk.
static bool links_leave_the_disk = false;

extern "C" int renameat(int from, const char* name, int to, const char* new_name) noexcept {
  if (!links_leave_the_disk || !std::string_view(new_name).contains('/')) {
    return static_cast<int>(::syscall(SYS_renameat2, from, name, to, new_name, 0));
  }
  errno = EXDEV;
  return -1;
}

// Where a test sets it: the file system can't allocate.
static bool no_fallocate = false;

extern "C" int fallocate(int fd, int mode, off_t at, off_t length) {
  if (!no_fallocate) return static_cast<int>(::syscall(SYS_fallocate, fd, mode, at, length));
  errno = EOPNOTSUPP;
  return -1;
}

// Where a test sets it: of 100 free pages, 5 are for the superuser alone.
static bool space_is_reserved = false;

extern "C" int statvfs(const char* path, struct statvfs* space) noexcept {
  if (space_is_reserved) {
    *space = {.f_bsize = 65536, .f_frsize = 4096, .f_blocks = 1000, .f_bfree = 100, .f_bavail = 95};
    return 0;
  }
  using Function = int (*)(const char*, struct statvfs*);
  static const auto real = reinterpret_cast<Function>(::dlsym(RTLD_NEXT, "statvfs"));
  return real(path, space);
}

// Where a test sets it: every file system is an overlay.
static bool all_is_overlaid = false;

extern "C" int fstatfs(int fd, struct statfs* status) noexcept {
  const int done = static_cast<int>(::syscall(SYS_fstatfs, fd, status));
  if (all_is_overlaid) status->f_type = OVERLAYFS_SUPER_MAGIC;
  return done;
}

// Where a test sets it: the next connection has ended before it is accepted.
static bool next_connection_ends = false;

extern "C" int accept4(int fd, sockaddr* peer, socklen_t* size, int flags) {
  const int accepted = static_cast<int>(::syscall(SYS_accept4, fd, peer, size, flags));
  if (accepted < 0 || !std::exchange(next_connection_ends, false)) return accepted;
  ::close(accepted);
  errno = ECONNABORTED;
  return -1;
}

// Where a test sets it: the ranges that the system was told to fetch.
static std::vector<rmq::runtime::FileRange>* advised = nullptr;

extern "C" int posix_fadvise(int fd, off_t at, off_t length, int advice) noexcept {
  if (advised != nullptr && advice == POSIX_FADV_WILLNEED) {
    advised->push_back({static_cast<uint64_t>(at), static_cast<uint64_t>(length)});
  }
  return ::syscall(SYS_fadvise64, fd, at, length, advice) == 0 ? 0 : errno;
}

// Where a test sets it: the disk hangs until it counts down.
static std::latch* disk_goes_on = nullptr;

extern "C" int fsync(int fd) {
  if (disk_goes_on != nullptr) disk_goes_on->wait();
  if (synced != nullptr) {
    synced->push_back(std::filesystem::read_symlink("/proc/self/fd/" + std::to_string(fd)));
  }
  if (!names_fail) return static_cast<int>(::syscall(SYS_fsync, fd));
  errno = EIO;
  return -1;
}

namespace rmq::real {
namespace {

using runtime::Context;
using runtime::Runtime;
using testing::Contains;
using testing::ElementsAre;
using testing::HasSubstr;
using testing::MatchesRegex;

RealOptions Quiet() {
  RealOptions options;
  options.log_sink = [](std::string_view) {};
  return options;
}

void RunWith(RealOptions options, UniqueFunction<void(Context&, Runtime&)> main) {
  auto world = RealRuntime::Create(std::move(options));
  ASSERT_TRUE(world.has_value()) << world.error().ToString();
  EXPECT_EQ((*world)->Run(std::move(main)), 0);
}

std::string ScratchPath(std::string_view name) {
  return testing::TempDir() + "rmq-real-" + std::string(name) + "-" + std::to_string(::getpid());
}

// Whether `check` holds in a process of its own.
template <typename Check>
bool HoldsInAChild(Check check) {
  const pid_t child = ::fork();
  if (child == 0) ::_exit(check() ? 0 : 1);
  int status = -1;
  return ::waitpid(child, &status, 0) == child && status == 0;
}

// --- log ---

TEST(RealRuntime, WritesLogLinesWithTimeLevelAndArea) {
  std::vector<std::string> lines;
  RealOptions options;
  options.log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  options.log_level = runtime::LogLevel::kWarn;
  RunWith(std::move(options), [](Context&, Runtime& world) {
    RMQ_LOG(world.log(), kInfo, "store", "not shown");
    RMQ_LOG(world.log(), kWarn, "store", "recovered {} bytes", 7);
  });
  EXPECT_THAT(lines, ElementsAre(MatchesRegex("[0-9]{4}-[0-9]{2}-[0-9]{2} "
                                              "[0-9]{2}:[0-9]{2}:[0-9]{2}[.][0-9]{3}[-+][0-9:]{5} "
                                              "WARN store recovered 7 bytes")));
}

// STEP-4. The test uses up CPU time, and does not wait for the clock.
TEST(RealRuntime, LogsAndCountsALongStep) {
  std::vector<std::string> lines;
  RealOptions options;
  options.log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  options.log_level = runtime::LogLevel::kWarn;
  RunWith(std::move(options), [](Context& ctx, Runtime& /*world*/) {
    ctx.executor().NameStep("busy");
    const nanoseconds until = ThreadCpuTime() + milliseconds(110);
    while (ThreadCpuTime() < until) {
    }
    ctx.Yield().value();
    EXPECT_EQ(ctx.executor().step_times().long_count, 1);
    EXPECT_GE(ctx.executor().step_times().longest, milliseconds(110));
  });
  EXPECT_THAT(lines, ElementsAre(MatchesRegex(".* \"busy\" took [0-9]+ ms .*runtime.long-step.*")));
}

TEST(RealRuntime, AppendsToItsLogFile) {
  const std::string path = ScratchPath("log");
  for (const char* word : {"first", "second"}) {
    RealOptions options;
    options.log_file = path;
    RunWith(std::move(options), [word](Context&, Runtime& world) {
      world.log().Write(runtime::LogLevel::kError, "test", word);
    });
  }
  std::ifstream file(path);
  const std::string text((std::istreambuf_iterator<char>(file)), {});
  EXPECT_THAT(text, HasSubstr("ERROR test first\n"));
  EXPECT_THAT(text, HasSubstr("ERROR test second\n"));
  std::filesystem::remove(path);
}

// As stderr is for many a service. It would hang where the pipe is full, and the alarm end it.
TEST(RealRuntime, NobodyWhoLogsWaitsForTheReader) {
  const std::string path = ScratchPath("pipe");
  ASSERT_EQ(::mkfifo(path.c_str(), 0600), 0);
  const int reader = ::open(path.c_str(), O_RDWR);
  std::string text;
  const auto read_until = [&](std::string_view end) {
    std::array<char, 4096> bytes{};
    while (text.find(end) == std::string::npos) {
      text.append(bytes.data(), static_cast<size_t>(::read(reader, bytes.data(), bytes.size())));
    }
  };
  RealOptions options;
  options.log_file = path;
  options.log_level = runtime::LogLevel::kWarn;
  constexpr int kLines = 30'000;
  ::alarm(60);
  RunWith(std::move(options), [&](Context&, Runtime& world) {
    for (int i = 0; i < kLines; ++i) RMQ_LOG(world.log(), kWarn, "test", "line {}", i);
    read_until("was not being read\n");
    RMQ_LOG(world.log(), kWarn, "test", "and on");
    read_until("and on\n");
  });
  ::alarm(0);
  ::close(reader);
  std::filesystem::remove(path);

  int next = 0;
  for (size_t at = 0;; ++next) {
    at = text.find(fmt::format("WARN test line {}\n", next), at);
    if (at == std::string::npos) break;
  }
  EXPECT_GE(next, 10'000);
  EXPECT_THAT(text, HasSubstr(fmt::format("WARN real {} lines are missing here", kLines - next)));
}

TEST(RealRuntime, RefusesALogFileThatCantBeOpened) {
  RealOptions options;
  options.log_file = "/no/such/directory/log";
  const auto world = RealRuntime::Create(std::move(options));
  ASSERT_FALSE(world.has_value());
  EXPECT_EQ(world.error().code(), ErrorCode::kInvalidArgument);
  EXPECT_THAT(world.error().message(), HasSubstr("/no/such/directory/log"));
}

TEST(RealRuntime, SaysWhereDiskOperationsRun) {
  std::vector<std::string> lines;
  RealOptions options;
  options.log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  options.io_uring = IoUring::kOff;
  options.pool_threads = 3;
  RunWith(std::move(options), [](Context&, Runtime&) {});
  EXPECT_THAT(lines, ElementsAre(HasSubstr("disk operations run on 3 threads")));
}

// A read that waits for its page ends on our own thread, of which the kernel's "async" eventfd does
// not tell: on an otherwise idle loop nobody would ever look, and the alarm ends the test.
TEST(RealRuntime, ReadsOfPagesThatAreNotCachedEnd) {
  const std::string path = ScratchPath("cold");
  constexpr size_t kPages = 64;
  std::ofstream(path) << std::string(kPages * 4096, 'x');
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  ASSERT_GE(fd, 0);
  ASSERT_EQ(::fsync(fd), 0);
  ::alarm(60);
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory =
        world.files()
            .OpenDirectory(ctx, std::filesystem::path(path).parent_path().string(),
                           /*create=*/false)
            .value();
    const auto file =
        directory
            ->Open(ctx, std::filesystem::path(path).filename().string(), runtime::OpenMode::kRead)
            .value();
    for (size_t page = 0; page < kPages; ++page) {
      ::posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
      std::string bytes(4096, '\0');
      ASSERT_TRUE(
          runtime::ReadFully(ctx, *file, page * 4096, std::as_writable_bytes(std::span(bytes)))
              .has_value());
      ASSERT_EQ(bytes, std::string(4096, 'x'));
    }
  });
  ::alarm(0);
  ::close(fd);
  std::filesystem::remove(path);
}

// STORE-111. A read at the end of the file counts as a miss on every file system.
TEST(RealRuntime, PrefetchesInPiecesOnceAReadHasMissedTheCache) {
  const std::filesystem::path path = ScratchPath("prefetch");
  std::ofstream(path) << "x";
  std::vector<runtime::FileRange> seen;
  advised = &seen;
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory =
        world.files().OpenDirectory(ctx, path.parent_path().string(), /*create=*/false).value();
    const auto file =
        directory->Open(ctx, path.filename().string(), runtime::OpenMode::kRead).value();
    file->Prefetch(std::array{runtime::FileRange{.at = 1, .length = 2}});
    std::array<std::byte, 1> byte{};
    ASSERT_EQ(file->ReadAt(ctx, 1, byte).value(), 0U);
    file->Prefetch(std::array{runtime::FileRange{.at = 10, .length = (128 << 10) + 5}});
  });
  advised = nullptr;
  EXPECT_THAT(seen, ElementsAre(runtime::FileRange{10, 128 << 10},
                                runtime::FileRange{10 + (128 << 10), 5}));
  std::filesystem::remove(path);
}

// --- chance ---

TEST(SystemRandom, TheSameSeedDrawsTheSame) {
  SystemRandom a(7);
  SystemRandom b(7);
  SystemRandom c(8);
  std::vector<uint64_t> from_a;
  std::vector<uint64_t> from_b;
  std::vector<uint64_t> from_c;
  for (int i = 0; i < 10; ++i) {
    from_a.push_back(a.Draw("test: draw", 0, 1'000'000'007));
    from_b.push_back(b.Draw("test: draw", 0, 1'000'000'007));
    from_c.push_back(c.Draw("test: draw", 0, 1'000'000'007));
  }
  EXPECT_EQ(from_a, from_b);
  EXPECT_NE(from_a, from_c);
}

TEST(SystemRandom, WithoutASeedEachDrawsDifferently) {
  SystemRandom a(std::nullopt);
  SystemRandom b(std::nullopt);
  EXPECT_NE(a.Draw("test: draw", 0, uint64_t{1} << 63), b.Draw("test: draw", 0, uint64_t{1} << 63));
  std::array<std::byte, 16> bytes_a{};
  std::array<std::byte, 16> bytes_b{};
  a.Fill("test: bytes", bytes_a);
  b.Fill("test: bytes", bytes_b);
  EXPECT_NE(bytes_a, bytes_b);
}

TEST(SystemRandom, DrawsReachEveryValue) {
  SystemRandom random(1);
  std::array<int, 6> counts{};
  for (int i = 0; i < 6000; ++i) ++counts[random.Draw("test: die", 0, 6)];
  for (const int count : counts) EXPECT_NEAR(count, 1000, 150);
}

// --- clocks and memory ---

TEST(RealRuntime, TellsMillisecondsSince1970) {
  RunWith(Quiet(), [](Context&, Runtime& world) {
    const auto now = std::chrono::system_clock::now().time_since_epoch();
    const auto now_ms = std::chrono::duration_cast<milliseconds>(now).count();
    EXPECT_NEAR(static_cast<double>(world.clock().WallNow().ms - now_ms), 0, 60'000);
  });
}

// deleteWhen is an hour of local time.
TEST(RealRuntime, KnowsHowFarLocalTimeIsAhead) {
  EXPECT_TRUE(HoldsInAChild([] {
    ::setenv("TZ", "CST-8", 1);
    ::tzset();
    seconds ahead{0};
    RunWith(Quiet(), [&](Context&, Runtime& world) {
      ahead = world.clock().LocalOffset(world.clock().WallNow());
    });
    return ahead == hours(8);
  }));
}

TEST(RealRuntime, KnowsTheMemoryOfItsMachineOrCgroup) {
  struct sysinfo machine{};
  ASSERT_EQ(::sysinfo(&machine), 0);
  const auto limit = static_cast<double>(ReadCgroupLimits().memory_bytes.value_or(INT64_MAX));
  const double bytes = std::min(static_cast<double>(machine.totalram) * machine.mem_unit, limit);
  RunWith(Quiet(), [&](Context&, Runtime& world) {
    EXPECT_NEAR(static_cast<double>(world.machine_memory()) / bytes, 1, 0.1);
  });
}

// BROKER-118.
TEST(RealRuntime, CountsNoMoreMemoryThanUlimitAllows) {
  RunWith(Quiet(), [&](Context&, Runtime& world) {
    const int64_t allowed = world.machine_memory() - (1 << 20);
    int64_t mapped_pages = 0;
    std::ifstream("/proc/self/statm") >> mapped_pages;
    // A sanitizer has mapped terabytes, and could not allocate under the limit.
    if (mapped_pages * ::sysconf(_SC_PAGESIZE) > allowed) GTEST_SKIP();
    for (const auto resource : {RLIMIT_AS, RLIMIT_DATA}) {
      rlimit before{};
      ASSERT_EQ(::getrlimit(resource, &before), 0);
      const rlimit lower{.rlim_cur = static_cast<rlim_t>(allowed), .rlim_max = before.rlim_max};
      ASSERT_EQ(::setrlimit(resource, &lower), 0);
      EXPECT_EQ(world.machine_memory(), allowed);
      ::setrlimit(resource, &before);
    }
  });
}

TEST(RealRuntime, CountsTheProcessorsThatItMayUse) {
  EXPECT_TRUE(HoldsInAChild([] {
    cpu_set_t one;
    CPU_ZERO(&one);
    CPU_SET(::sched_getcpu(), &one);
    int32_t count = ::sched_setaffinity(0, sizeof one, &one);
    RunWith(Quiet(), [&](Context&, Runtime& world) { count += world.processor_count(); });
    return count == 1;
  }));
}

// CONN-20.
TEST(RealRuntime, AProcessThatDiesResetsTheConnectionsThatItHasAccepted) {
  const int client = ::socket(AF_INET, SOCK_STREAM, 0);
  ASSERT_TRUE(HoldsInAChild([client] {
    RunWith(Quiet(), [client](Context& ctx, Runtime& world) {
      const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0}).value();
      sockaddr_in to{.sin_family = AF_INET, .sin_port = htons(listener->local().port)};
      to.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
      if (::connect(client, reinterpret_cast<sockaddr*>(&to), sizeof to) != 0) return;
      const auto accepted = listener->Accept(ctx);
      ::_exit(accepted.has_value() ? 0 : 1);
    });
    return false;
  }));
  char byte = 0;
  EXPECT_EQ(::recv(client, &byte, 1, 0), -1);
  EXPECT_EQ(errno, ECONNRESET);
  ::close(client);
}

TEST(RealRuntime, KnowsWhetherTheMachineHasStartedAnew) {
  std::string ids[2];
  for (std::string& id : ids) {
    RunWith(Quiet(), [&](Context&, Runtime& world) { id = world.boot_id(); });
  }
  EXPECT_EQ(ids[0].size(), 36U) << ids[0];
  EXPECT_EQ(ids[0], ids[1]);
}

// --- signals ---

TEST(RealRuntime, ASignalCancelsStop) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    ::raise(SIGTERM);
    Context stoppable = ctx.WithCancellation(world.stop());
    EXPECT_EQ(stoppable.SleepFor(hours(1)).error().code(), ErrorCode::kCancelled);
    EXPECT_TRUE(ctx.Check().has_value());
  });
}

// Else nobody knows why a server has ended: whether its terminal was closed, say.
TEST(RealRuntime, LogsWhatSignalEndsIt) {
  std::vector<std::string> lines;
  RealOptions options;
  options.log_sink = [&](std::string_view line) { lines.emplace_back(line); };
  RunWith(std::move(options), [](Context& ctx, Runtime& world) {
    ::raise(SIGHUP);
    Context stoppable = ctx.WithCancellation(world.stop());
    (void)stoppable.SleepFor(seconds(2));
  });
  EXPECT_THAT(lines.back(), HasSubstr("SIGHUP"));
}

// Else a broker whose terminal closes loses what its consumers have committed last.
TEST(RealRuntime, AClosedTerminalCancelsStop) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    ::raise(SIGHUP);
    Context stoppable = ctx.WithCancellation(world.stop());
    EXPECT_EQ(stoppable.SleepFor(seconds(2)).error().code(), ErrorCode::kCancelled);
  });
}

TEST(RealRuntime, AClosedTerminalChangesNothingUnderNohup) {
  EXPECT_TRUE(HoldsInAChild([] {
    ::signal(SIGHUP, SIG_IGN);
    bool went_on = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      ::raise(SIGHUP);
      Context stoppable = ctx.WithCancellation(world.stop());
      went_on = stoppable.SleepFor(milliseconds(20)).has_value();
    });
    return went_on;
  }));
}

// kill -3 makes a server of Java's print what its threads do, and go on.
TEST(RealRuntime, ARequestForAThreadDumpDoesNotEndIt) {
  EXPECT_TRUE(HoldsInAChild([] {
    bool went_on = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      ::raise(SIGQUIT);
      Context stoppable = ctx.WithCancellation(world.stop());
      went_on = stoppable.SleepFor(milliseconds(20)).has_value();
    });
    return went_on;
  }));
}

// Ctrl-C in front of a script: its children get SIGINT from the terminal and SIGTERM from the
// script.
TEST(RealRuntime, ASignalOfAnotherKindDoesNotCutTheStopShort) {
  EXPECT_TRUE(HoldsInAChild([] {
    bool stopped = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      ::raise(SIGINT);
      Context stoppable = ctx.WithCancellation(world.stop());
      (void)stoppable.SleepFor(hours(1));
      for (const int signal : {SIGTERM, SIGTERM, SIGHUP, SIGHUP}) {
        ::raise(signal);
        (void)ctx.SleepFor(milliseconds(1));
      }
      stopped = true;
    });
    return stopped;
  }));
}

// BROKER-137.
TEST(RealRuntime, OnlyALaterSignalIsASecondStop) {
  for (const milliseconds least : {milliseconds(0), milliseconds(hours(1))}) {
    RealOptions options = Quiet();
    options.second_stop_after = least;
    const auto real = RealRuntime::Create(std::move(options)).value();
    real->Run([&](Context& ctx, Runtime& world) {
      ::raise(SIGTERM);
      Context first = ctx.WithCancellation(world.stop());
      (void)first.SleepFor(hours(1));
      EXPECT_FALSE(real->second_stop().cancelled());
      ::raise(SIGTERM);
      const bool counts = least == milliseconds(0);
      Context second = ctx.WithCancellation(real->second_stop());
      (void)second.SleepFor(counts ? milliseconds(10'000) : milliseconds(20));
      EXPECT_EQ(real->second_stop().cancelled(), counts);
    });
  }
}

TEST(RealRuntimeDeathTest, ASecondInterruptEndsTheProcess) {
  GTEST_FLAG_SET(death_test_style, "threadsafe");
  EXPECT_EXIT(RunWith(Quiet(),
                      [](Context& ctx, Runtime& world) {
                        ::raise(SIGINT);
                        Context stoppable = ctx.WithCancellation(world.stop());
                        (void)stoppable.SleepFor(hours(1));
                        ::raise(SIGINT);
                        (void)ctx.SleepFor(hours(1));
                      }),
              testing::ExitedWithCode(130), "");
}

// --- threads ---

TEST(RealRuntime, ExecutorsAndOffloadedWorkHaveTheirOwnThreads) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const std::thread::id main = std::this_thread::get_id();
    std::thread::id offloaded;
    ctx.executor().Offload(ctx, [&] { offloaded = std::this_thread::get_id(); });
    EXPECT_NE(offloaded, main);

    runtime::Waiter answered(ctx);
    std::thread::id other;
    world.AddExecutor("other").Post([&] {
      other = std::this_thread::get_id();
      world.executor().Post([&] { answered.Wake(); });
    });
    answered.WaitForWake();
    EXPECT_NE(other, main);
    EXPECT_NE(other, offloaded);
  });
}

size_t CountIn(const char* directory) {
  return static_cast<size_t>(std::ranges::distance(std::filesystem::directory_iterator(directory)));
}

TEST(RealRuntime, OffloadsToNoMoreThreadsThanItMay) {
  RealOptions options = Quiet();
  options.pool_threads = 2;
  RunWith(std::move(options), [](Context& ctx, Runtime&) {
    const size_t before = CountIn("/proc/self/task");
    runtime::TaskGroup group(ctx);
    for (int i = 0; i < 50; ++i) {
      group.Spawn("offloads", [](Context& own) { own.executor().Offload(own, [] {}); });
    }
    group.Wait();
    EXPECT_LE(CountIn("/proc/self/task"), before + 2);
  });
}

// Else a broker whose disk hangs isn't registered any more.
TEST(RealRuntime, ComputesWhileTheDiskHangs) {
  EXPECT_TRUE(HoldsInAChild([] {
    std::latch computed(1);
    disk_goes_on = &computed;
    ::alarm(5);
    RealOptions options = Quiet();
    options.pool_threads = 1;
    RunWith(std::move(options), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, "/", /*create=*/false).value();
      runtime::TaskGroup group(ctx);
      group.Spawn("syncs", [&](Context& own) { (void)directory->Sync(own); });
      group.Spawn("computes", [&](Context& own) {
        own.executor().Offload(own, [&] { computed.count_down(); });
      });
      group.Wait();
    });
    return true;
  }));
}

// Thousands of readers of old messages, without io_uring: the log is still synced in time.
TEST(WorkerPool, DoesWhateverElseThereIsBeforeItReads) {
  std::vector<int> done;
  {
    std::latch busy(1);
    WorkerPool pool(1);
    pool.Submit([&] { busy.wait(); });
    for (const int read : {1, 2}) {
      pool.Submit([&done, read] { done.push_back(read); }, WorkerPool::Kind::kRead);
    }
    pool.Submit([&done] { done.push_back(0); });
    busy.count_down();
  }
  EXPECT_THAT(done, testing::ElementsAre(0, 1, 2));
}

// A checkpoint may have hundreds of syncs.
TEST(WorkerPool, ReadsNowAndThenWhateverElseThereIs) {
  std::vector<int> done;
  {
    std::latch busy(1);
    WorkerPool pool(1);
    pool.Submit([&] { busy.wait(); });
    pool.Submit([&done] { done.push_back(0); }, WorkerPool::Kind::kRead);
    for (int other = 1; other <= 5; ++other) pool.Submit([&done, other] { done.push_back(other); });
    busy.count_down();
  }
  EXPECT_THAT(done, testing::ElementsAre(1, 2, 0, 3, 4, 5));
}

// As where a container has as many threads as it may.
TEST(RealRuntime, GoesOnWithoutFurtherThreads) {
  EXPECT_TRUE(HoldsInAChild([] {
    pthread_attr_t vast;
    ::pthread_attr_init(&vast);
    ::pthread_attr_setstacksize(&vast, size_t{1} << 46);  // More than there is.
    if (::pthread_setattr_default_np(&vast) != 0) return false;
    int done = 0;
    RunWith(Quiet(), [&](Context& ctx, Runtime&) {
      for (int i = 0; i < 3; ++i) ctx.executor().Offload(ctx, [&] { ++done; });
    });
    return done == 3;
  }));
}

TEST(RealRuntime, PostsOfPlainThreadsArriveInOrderWhetherItSleepsOrNot) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    constexpr int kPosts = 20'000;
    std::array<std::vector<int>, 3> got;
    std::vector<std::thread> senders;
    for (auto& mine : got) {
      senders.emplace_back([&mine, &world] {
        for (int i = 0; i < kPosts; ++i) {
          world.executor().Post([&mine, i] { mine.push_back(i); });
        }
      });
    }
    for (const auto& mine : got) {
      while (mine.size() < kPosts) ASSERT_TRUE(ctx.SleepFor(microseconds(50)).has_value());
      EXPECT_TRUE(std::ranges::is_sorted(mine));
    }
    for (std::thread& sender : senders) sender.join();
  });
}

TEST(RealRuntime, LooksAtItsSocketsWhilePostsKeepComing) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0});
    ASSERT_TRUE(listener.has_value());
    bool done = false;
    std::function<void()> again = [&] {
      if (!done) world.executor().Post([&] { again(); });
    };
    again();
    Context quick = ctx.WithTimeout(seconds(2));
    runtime::Gate gate;
    ctx.executor().Spawn(gate, "connects", [&](Context& own) {
      ASSERT_TRUE(own.SleepFor(milliseconds(2)).has_value());  // So that Accept has to wait.
      EXPECT_TRUE(world.network().Connect(own, (*listener)->local()).has_value());
    });
    EXPECT_TRUE((*listener)->Accept(quick).has_value());
    done = true;
    ASSERT_TRUE(ctx.SleepFor(milliseconds(1)).has_value());  // The last post has run.
    gate.Close(ctx);
  });
}

int64_t ThreadCpuNanoseconds() {
  timespec used{};
  ::clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
  return used.tv_sec * 1'000'000'000 + used.tv_nsec;
}

TEST(RealRuntime, AnIdleLoopUsesNoTime) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0});
    ASSERT_TRUE(listener.has_value());
    const auto a = world.network().Connect(ctx, (*listener)->local());
    const auto b = (*listener)->Accept(ctx);
    (*a)->WhenReadable([] {});
    (*b)->WhenReadable([] {});
    const int64_t before = ThreadCpuNanoseconds();
    ASSERT_TRUE(ctx.SleepFor(milliseconds(60)).has_value());
    EXPECT_LT(ThreadCpuNanoseconds() - before, 20'000'000);
  });
}

// Configurations hold secrets, and some are kept elsewhere, behind a link.
TEST(RealRuntime, AFileThatReplacesAnotherHasItsPlaceAndItsMode) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const std::string path = testing::TempDir() + "rmq-replaced-" + std::to_string(::getpid());
    std::filesystem::create_directories(path + "/kept");
    std::ofstream(path + "/kept/broker.conf") << "old";
    ASSERT_EQ(::chmod((path + "/kept/broker.conf").c_str(), 0600), 0);
    std::filesystem::create_symlink("kept/broker.conf", path + "/broker.conf");
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/false).value();
    ASSERT_TRUE(runtime::ReplaceFile(ctx, *directory, "broker.conf", "new", runtime::OldFile::kGoes)
                    .has_value());

    EXPECT_EQ(runtime::ReadWholeFile(ctx, world.files(), path + "/kept/broker.conf"), "new");
    EXPECT_TRUE(std::filesystem::is_symlink(path + "/broker.conf"));
    struct stat status{};
    ASSERT_EQ(::stat((path + "/broker.conf").c_str(), &status), 0);
    EXPECT_EQ(status.st_mode & 0777, 0600U);
    std::filesystem::remove_all(path);
  });
}

// A link in a directory that keeps its old target would bring the old configuration back.
TEST(RealRuntime, AFileThatReplacesOneBehindALinkIsThereAfterAPowerCut) {
  const std::string path = std::filesystem::canonical(testing::TempDir()) /
                           ("rmq-real-link-" + std::to_string(::getpid()));
  std::filesystem::create_directories(path + "/kept");
  std::filesystem::create_symlink("kept/f", path + "/f");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/false).value();
    std::vector<std::string> names;
    synced = &names;
    EXPECT_TRUE(runtime::ReplaceFile(ctx, *directory, "f", "new", runtime::OldFile::kGoes));
    synced = nullptr;
    EXPECT_THAT(names, Contains(path + "/kept"));
  });
  std::filesystem::remove_all(path);
}

TEST(RealRuntime, AFileTakesThePlaceOfALinkToAnotherDisk) {
  const std::string path = ScratchPath("disks");
  std::filesystem::create_directories(path + "/kept");
  std::filesystem::create_symlink("kept/f", path + "/f");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/false).value();
    links_leave_the_disk = true;
    EXPECT_TRUE(runtime::ReplaceFile(ctx, *directory, "f", "new", runtime::OldFile::kGoes));
    links_leave_the_disk = false;
    EXPECT_EQ(runtime::ReadWholeFile(ctx, *directory, "f"), "new");
  });
  std::filesystem::remove_all(path);
}

// So an operator moves a topic's queues to another disk.
TEST(RealRuntime, ALinkToADirectoryIsListedAsADirectory) {
  const std::string path = ScratchPath("linked");
  std::filesystem::create_directories(path + "/kept");
  std::filesystem::create_symlink("kept", path + "/link");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/false).value();
    const auto entries = directory->List(ctx).value();
    ASSERT_EQ(entries.size(), 2U);
    EXPECT_TRUE(entries[1].is_directory);
  });
  std::filesystem::remove_all(path);
}

// NFS, for one. Files keep what lies behind the allocated part.
TEST(RealRuntime, FilesOnlyGrowWhereTheFileSystemCannotAllocate) {
  const std::string path = ScratchPath("allocate");
  RealOptions options = Quiet();
  options.io_uring = IoUring::kOff;
  RunWith(std::move(options), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
    const auto file = directory->Open(ctx, "f", runtime::OpenMode::kCreate).value();
    ASSERT_TRUE(runtime::WriteFully(ctx, *file, 0, AsBytes("message")).has_value());
    no_fallocate = true;
    EXPECT_TRUE(file->Allocate(ctx, 0, 3).has_value());
    EXPECT_EQ(file->Size(ctx), 7U);
    EXPECT_TRUE(file->Allocate(ctx, 4, 96).has_value());
    EXPECT_EQ(file->Size(ctx), 100U);
    no_fallocate = false;
  });
  std::filesystem::remove_all(path);
}

TEST(RealRuntime, AFileThatReplacesAnotherOfAStrangerIsNoMorePublic) {
  const std::string path = ScratchPath("stranger");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
    const auto mode_after = [&](mode_t before) {
      std::ofstream(path + "/f") << "old";
      EXPECT_EQ(::chmod((path + "/f").c_str(), before), 0);
      owners_stay = true;
      EXPECT_TRUE(runtime::ReplaceFile(ctx, *directory, "f", "new").has_value());
      owners_stay = false;
      struct stat status{};
      EXPECT_EQ(::stat((path + "/f").c_str(), &status), 0);
      return status.st_mode & 0777;
    };
    EXPECT_EQ(mode_after(0640), 0600U);  // Our group is not the stranger's.
    EXPECT_EQ(mode_after(0644), 0644U);
  });
  std::filesystem::remove_all(path);
}

// ACCESS-84.
TEST(RealRuntime, OtherUsersHaveNoAccessToNewFilesAndDirectories) {
  const std::string path = ScratchPath("private");
  const mode_t mask = ::umask(0);
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto store = world.files().OpenDirectory(ctx, path + "/store", /*create=*/true).value();
    const auto log = store->OpenDirectory(ctx, "log", /*create=*/true).value();
    EXPECT_TRUE(log->Open(ctx, "0", runtime::OpenMode::kCreateNew).has_value());
  });
  ::umask(mask);
  using std::filesystem::perms;
  EXPECT_EQ(std::filesystem::status(path + "/store").permissions(), perms{0750});
  EXPECT_EQ(std::filesystem::status(path + "/store/log").permissions(), perms{0750});
  EXPECT_EQ(std::filesystem::status(path + "/store/log/0").permissions(), perms{0640});
  std::filesystem::remove_all(path);
}

// ACCESS-84.
TEST(RealRuntime, DeniesOtherUsersADirectoryUnlessItIsForAll) {
  using std::filesystem::perms;
  const std::string path = ScratchPath("denied");
  std::filesystem::create_directories(path);
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto mode_after = [&](perms before) {
      std::filesystem::permissions(path, before);
      EXPECT_TRUE(world.files().DenyOtherUsers(ctx, path).has_value());
      return std::filesystem::status(path).permissions();
    };
    EXPECT_EQ(mode_after(perms{02775}), perms{02770});
    EXPECT_EQ(mode_after(perms{01777}), perms{01777});
  });
  std::filesystem::remove_all(path);
}

// --- limits of the system ---

// Lets the process open `spare` more descriptors and no others.
class FewDescriptors {
 public:
  explicit FewDescriptors(rlim_t spare) {
    ::getrlimit(RLIMIT_NOFILE, &before_);
    const int next = ::dup(0);
    ::close(next);
    rlimit few = before_;
    few.rlim_cur = static_cast<rlim_t>(next) + spare;
    ::setrlimit(RLIMIT_NOFILE, &few);
  }
  ~FewDescriptors() { ::setrlimit(RLIMIT_NOFILE, &before_); }

 private:
  rlimit before_{};
};

TEST(RealRuntime, MayOpenAsManyDescriptorsAsTheSystemAllows) {
  const FewDescriptors few(100);
  RunWith(Quiet(), [](Context&, Runtime&) {
    rlimit limit{};
    ::getrlimit(RLIMIT_NOFILE, &limit);
    EXPECT_EQ(limit.rlim_cur, limit.rlim_max);
  });
}

TEST(RealRuntime, RunningOutOfDescriptorsIsResourceExhausted) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, testing::TempDir(), false);
    ASSERT_TRUE(directory.has_value());
    const FewDescriptors few(0);
    const auto stream = world.network().Connect(ctx, {IpAddress::Loopback(), 1});
    EXPECT_EQ(stream.error().code(), ErrorCode::kResourceExhausted);
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0});
    EXPECT_EQ(listener.error().code(), ErrorCode::kResourceExhausted);
    const auto file = (*directory)->Open(ctx, "rmq-none", runtime::OpenMode::kCreate);
    EXPECT_EQ(file.error().code(), ErrorCode::kResourceExhausted);
  });
}

TEST(RealRuntime, AcceptGoesOnAfterItRanOutOfDescriptors) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0});
    ASSERT_TRUE(listener.has_value());
    {
      const FewDescriptors few(1);  // For the connecting end alone.
      const auto a = world.network().Connect(ctx, (*listener)->local());
      ASSERT_TRUE(a.has_value());
      const auto refused = (*listener)->Accept(ctx);
      ASSERT_FALSE(refused.has_value());
      EXPECT_EQ(refused.error().code(), ErrorCode::kResourceExhausted);
    }
    EXPECT_TRUE((*listener)->Accept(ctx).has_value());
  });
}

TEST(RealRuntime, AcceptGoesOnToTheNextConnectionWhenOneHasEnded) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0}).value();
    const auto ended = world.network().Connect(ctx, listener->local()).value();
    const auto next = world.network().Connect(ctx, listener->local()).value();
    next_connection_ends = true;
    const auto accepted = listener->Accept(ctx);
    ASSERT_TRUE(accepted.has_value());
    EXPECT_EQ((*accepted)->peer(), next->local());
  });
}

// CONN-10. Else a broker that has its connections can't store what comes over them.
TEST(RealRuntime, ConnectionsLeaveDescriptorsToFiles) {
  const std::string name = "rmq-descriptors-" + std::to_string(::getpid());
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0}).value();
    const auto directory = world.files().OpenDirectory(ctx, testing::TempDir(), false).value();
    const FewDescriptors few(60);
    const size_t before = CountIn("/proc/self/fd");
    std::vector<std::unique_ptr<runtime::Stream>> streams;
    for (int i = 0; i < 60; ++i) {
      auto mine = world.network().Connect(ctx, listener->local());
      if (!mine.has_value()) break;
      streams.push_back(*std::move(mine));
      auto theirs = listener->Accept(ctx);
      if (!theirs.has_value()) break;
      streams.push_back(*std::move(theirs));
    }
    EXPECT_GT(streams.size(), 20U);
    EXPECT_EQ(CountIn("/proc/self/fd"), before + streams.size());
    std::vector<std::unique_ptr<runtime::File>> files;
    for (int i = 0; i < 10; ++i) {
      auto file = directory->Open(ctx, name, runtime::OpenMode::kCreate);
      ASSERT_TRUE(file.has_value()) << file.error().ToString();
      files.push_back(*std::move(file));
    }
    (void)directory->Remove(ctx, name);
  });
}

// A listener whose queue is full: a further connect neither succeeds nor fails.
class DeafListener {
 public:
  DeafListener() : fd_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in at{};
    at.sin_family = AF_INET;
    at.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&at), sizeof at), 0);
    EXPECT_EQ(::listen(fd_, 0), 0);
    socklen_t size = sizeof at;
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&at), &size), 0);
    local_ = {IpAddress::Loopback(), ntohs(at.sin_port)};
  }
  ~DeafListener() { ::close(fd_); }
  Endpoint local() const { return local_; }

 private:
  const int fd_;
  Endpoint local_;
};

TEST(RealRuntime, AConnectThatHangsEndsWithItsContext) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const DeafListener listener;
    std::vector<std::unique_ptr<runtime::Stream>> queued;
    for (;;) {
      Context quick = ctx.WithTimeout(milliseconds(20));
      auto stream = world.network().Connect(quick, listener.local());
      if (!stream.has_value()) {
        EXPECT_EQ(stream.error().code(), ErrorCode::kDeadlineExceeded);
        EXPECT_GE(ctx.Now(), quick.deadline());
        break;
      }
      queued.push_back(*std::move(stream));
      ASSERT_LT(queued.size(), 100U);
    }
    runtime::Gate gate;
    runtime::Cancellation cancellation;
    ctx.executor().Spawn(gate, "cancels", [&](Context& own) {
      if (own.SleepFor(milliseconds(2)).has_value()) cancellation.Cancel();
    });
    Context narrow = ctx.WithCancellation(cancellation);
    const auto hung = world.network().Connect(narrow, listener.local());
    EXPECT_EQ(hung.error().code(), ErrorCode::kCancelled);
    gate.Close(ctx);
  });
}

// Else each answer waits for the peer to acknowledge the one before: 40 ms.
TEST(RealRuntime, SendsSmallAnswersAtOnce) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0}).value();
    const auto a = world.network().Connect(ctx, listener->local()).value();
    const auto b = listener->Accept(ctx).value();
    int at_once = 0;
    for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
      int set = 0;
      socklen_t size = sizeof set;
      const int fd = std::stoi(entry.path().filename().string());
      if (::getsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &set, &size) == 0 && set != 0) ++at_once;
    }
    EXPECT_EQ(at_once, 2);
  });
}

TEST(RealRuntime, AListenerOfIpv6ShowsPeersOfIpv4AsWhatTheyAre) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto listener = world.network().Listen(ctx, {IpAddress::Parse("::").value(), 0});
    if (!listener.has_value()) GTEST_SKIP() << listener.error().ToString();
    for (const auto* ip : {"127.0.0.1", "::1"}) {
      const Endpoint at{IpAddress::Parse(ip).value(), (*listener)->local().port};
      const auto a = world.network().Connect(ctx, at);
      if (!a.has_value() && at.ip.v6) continue;  // Switched off.
      EXPECT_EQ((*listener)->Accept(ctx).value()->peer(), (*a)->local());
    }
  });
}

// CONN-15.
TEST(RealRuntime, AListenerOfAllAddressesHearsIpv6Too) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const IpAddress loopback = IpAddress::Parse("::1").value();
    if (!world.network().Listen(ctx, {loopback, 0}).has_value()) GTEST_SKIP() << "no IPv6";
    const auto listener = world.network().Listen(ctx, {IpAddress::Any(), 0}).value();
    EXPECT_EQ(listener->local().ip, IpAddress::Any());
    for (const IpAddress& ip : {loopback, IpAddress::Loopback()}) {
      EXPECT_TRUE(world.network().Connect(ctx, {ip, listener->local().port}).has_value());
    }
  });
}

// In a child: a resolver's thread outlives its runtime, and later tests fork.
TEST(RealRuntime, ResolvesLocalhost) {
  EXPECT_TRUE(HoldsInAChild([] {
    std::vector<IpAddress> found;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      found = world.network().Resolve(ctx, "localhost").value();
    });
    return testing::Value(found, Contains(IpAddress::Loopback()));
  }));
}

// The first of the servers for names is dead, and the second one is asked after five seconds:
// longer than anybody waits for a connection.
TEST(RealRuntime, RemembersAnAddressThatCameTooLate) {
  EXPECT_TRUE(HoldsInAChild([] {
    std::latch answer(1);
    late_answer = &answer;
    ::alarm(5);
    bool found = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto resolves = [&] {
        Context quick = ctx.WithTimeout(milliseconds(10));
        return world.network().Resolve(quick, "localhost").has_value();
      };
      if (resolves()) return;
      answer.count_down();
      while (!found) found = resolves();
    });
    return found;
  }));
}

// The second look-up would fail.
TEST(RealRuntime, LooksANameUpOnceForAllWhoAsk) {
  EXPECT_TRUE(HoldsInAChild([] {
    std::latch answer(1);
    late_answer = &answer;
    ::alarm(5);
    int found = 0;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      runtime::TaskGroup group(ctx);
      for (int i = 0; i < 2; ++i) {
        group.Spawn("asks", [&](Context& own) {
          if (world.network().Resolve(own, "localhost").has_value()) ++found;
        });
      }
      group.Spawn("answers", [&](Context&) { answer.count_down(); });
      group.Wait();
    });
    return found == 2;
  }));
}

// However often they are asked for.
TEST(RealRuntime, NamesWithoutAnAnswerKeepNoOtherWaiting) {
  EXPECT_TRUE(HoldsInAChild([] {
    std::latch answer(1);
    no_answer = &answer;
    ::alarm(5);
    bool found = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      for (int i = 0; i < 10; ++i) {
        for (const char* host : {"a.test", "b.test"}) {
          Context quick = ctx.WithTimeout(milliseconds(1));
          (void)world.network().Resolve(quick, host);
        }
      }
      found = world.network().Resolve(ctx, "localhost").has_value();
    });
    return found;
  }));
}

// A look-up takes minutes where the servers for names don't answer, and nobody can call it back.
TEST(RealRuntime, EndsWithoutWaitingForLookUps) {
  EXPECT_TRUE(HoldsInAChild([] {
    std::latch answer(1);
    no_answer = &answer;
    ::alarm(5);
    bool in_time = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      for (const char* host : {"a.test", "b.test", "c.test"}) {
        Context quick = ctx.WithTimeout(milliseconds(1));
        const auto found = world.network().Resolve(quick, host);
        in_time = found.error().code() == ErrorCode::kDeadlineExceeded;
      }
    });
    return in_time;
  }));
}

// --- files ---

// What a broker announces unless brokerIP1 is set.
TEST(LocalAddress, IsNotThatOfABridgeOrTunnelIfThereIsAnother) {
  const InterfaceAddress docker{.ip = IpAddress::V4(172, 17, 0, 1), .is_bridge_or_tunnel = true};
  const InterfaceAddress home{.ip = IpAddress::V4(192, 168, 0, 7)};
  const InterfaceAddress office{.ip = IpAddress::V4(10, 0, 0, 7)};
  EXPECT_EQ(ChooseLocalAddress(std::array{docker, home, office}), office.ip);
  EXPECT_EQ(ChooseLocalAddress(std::array{docker, home}), home.ip);
  EXPECT_EQ(ChooseLocalAddress(std::array{docker}), docker.ip);
  EXPECT_EQ(ChooseLocalAddress({}), IpAddress::Loopback());
}

// ACCESS-64.
TEST(ContainerSubnets, AreThePrivateOnesOfAProcessThatHasOnlyVirtualEthernet) {
  const InterfaceAddress own{
      .ip = IpAddress::V4(172, 18, 0, 5), .is_veth = true, .prefix_bits = 16};
  const InterfaceAddress routed{
      .ip = IpAddress::V4(203, 0, 113, 5), .is_veth = true, .prefix_bits = 24};
  const InterfaceAddress card{.ip = IpAddress::V4(192, 168, 0, 7), .prefix_bits = 24};
  EXPECT_EQ(ContainerSubnets(std::array{own, routed}), std::vector<std::string>{"172.18.0.5/16"});
  EXPECT_TRUE(ContainerSubnets(std::array{own, card}).empty());
}

// BROKER-66.
TEST(LocalAddress, IsOfIpv6OnlyIfThereIsNoneOfIpv4) {
  const InterfaceAddress link{.ip = IpAddress::Parse("fe80::1").value()};
  const InterfaceAddress global{.ip = IpAddress::Parse("2001:db8::7").value()};
  const InterfaceAddress home{.ip = IpAddress::V4(192, 168, 0, 7)};
  EXPECT_EQ(ChooseLocalAddress(std::array{link, global}), global.ip);
  EXPECT_EQ(ChooseLocalAddress(std::array{global, home}), home.ip);
  EXPECT_EQ(ChooseLocalAddress(std::array{link}), IpAddress::Loopback());
}

TEST(LocalAddress, IsOneThatOtherMachinesReach) {
  for (const InterfaceAddress& each : ListAddresses()) EXPECT_NE(each.ip, IpAddress::Loopback());
}

// Java's broker locks with fcntl; so must a second broker be kept out, whatever it is written in.
TEST(RealRuntime, ItsLocksKeepOutProcessesThatUseFcntl) {
  const std::string path = ScratchPath("lock");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true);
    const auto lock = (*directory)->Lock(ctx, "lock");
    ASSERT_TRUE(lock.has_value());
    const pid_t child = ::fork();
    if (child == 0) {
      const int fd = ::open((path + "/lock").c_str(), O_RDWR);
      struct flock first_byte{};
      first_byte.l_type = F_WRLCK;
      first_byte.l_len = 1;
      ::_exit(::fcntl(fd, F_SETLK, &first_byte) == 0 ? 1 : 0);
    }
    int status = -1;
    ::waitpid(child, &status, 0);
    EXPECT_EQ(status, 0);
  });
  std::filesystem::remove_all(path);
}

// From now on the kernel answers a system call with `error`, or with 0, if that argument has that
// value: as other kernels do.
struct Quirk {
  uint32_t call;
  uint32_t argument;
  uint32_t value;
  uint32_t error;
};
bool Install(const Quirk& quirk) {
  const auto argument =
      static_cast<uint32_t>(offsetof(seccomp_data, args) + quirk.argument * sizeof(uint64_t));
  sock_filter filter[] = {
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offsetof(seccomp_data, nr)),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, quirk.call, 0, 3),
      BPF_STMT(BPF_LD | BPF_W | BPF_ABS, argument),
      BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, quirk.value, 0, 1),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | quirk.error),
      BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW),
  };
  const sock_fprog program{.len = std::size(filter), .filter = filter};
  return ::prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) == 0 &&
         ::prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) == 0;
}

// Whether a file can be read while the kernel answers each read that must not wait with `error`.
bool ReadsAfter(uint32_t error) {
  const std::string path = ScratchPath("no-wait");
  const bool reads = HoldsInAChild([&] {
    if (!Install({.call = SYS_preadv2, .argument = 5, .value = RWF_NOWAIT, .error = error}))
      return false;
    size_t read = 0;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
      const auto file = directory->Open(ctx, "f", runtime::OpenMode::kCreate).value();
      (void)runtime::WriteFully(ctx, *file, 0, AsBytes("bytes"));
      std::array<std::byte, 8> into{};
      read = file->ReadAt(ctx, 0, into).value_or(0);
    });
    return read == 5;
  });
  std::filesystem::remove_all(path);
  return reads;
}

// Linux 5.9 and 5.10 say so of bytes that are not cached.
TEST(RealRuntime, ReadsOnWhenTheKernelClaimsTheEndOfAFileTooEarly) {
  EXPECT_TRUE(ReadsAfter(0));
}

// Linux before 4.6, and an old seccomp profile.
TEST(RealRuntime, ReadsWithoutPreadv2) {
  EXPECT_TRUE(ReadsAfter(ENOSYS));
  EXPECT_TRUE(ReadsAfter(EPERM));
}

// Linux before 3.17, and an old seccomp profile.
TEST(SystemRandom, DrawsWithoutGetrandom) {
  const auto draws_after = [](uint32_t error) {
    if (!Install({.call = SYS_getrandom, .argument = 2, .value = 0, .error = error})) return false;
    std::array<std::byte, 16> first{};
    std::array<std::byte, 16> second{};
    SystemRandom random(std::nullopt);
    random.Fill("first", first);
    random.Fill("second", second);
    return first != second;
  };
  EXPECT_TRUE(HoldsInAChild([&] { return draws_after(ENOSYS); }));
  EXPECT_TRUE(HoldsInAChild([&] { return draws_after(EPERM); }));
}

// gVisor and WSL 1. Java's lock is one of fcntl there, too.
TEST(RealRuntime, ItsLocksKeepOutProcessesThatUseFcntlWhereTheKernelHasNoLocksOfOpenFiles) {
  const std::string path = ScratchPath("old-fcntl-lock");
  EXPECT_TRUE(HoldsInAChild([&] {
    if (!Install({.call = SYS_fcntl, .argument = 1, .value = F_OFD_SETLK, .error = EINVAL})) {
      return false;
    }
    bool kept_out = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
      const auto lock = directory->Lock(ctx, "lock");
      kept_out = lock.has_value() && HoldsInAChild([&] {
                   const int fd = ::open((path + "/lock").c_str(), O_RDWR);
                   struct flock first_byte{};
                   first_byte.l_type = F_WRLCK;
                   first_byte.l_len = 1;
                   return ::fcntl(fd, F_SETLK, &first_byte) != 0;
                 });
    });
    return kept_out;
  }));
  std::filesystem::remove_all(path);
}

// gVisor and WSL 1.
TEST(RealRuntime, LocksFilesWhereTheKernelHasNoLocksOfOpenFiles) {
  const std::string path = ScratchPath("old-lock");
  EXPECT_TRUE(HoldsInAChild([&] {
    if (!Install({.call = SYS_fcntl, .argument = 1, .value = F_OFD_SETLK, .error = EINVAL})) {
      return false;
    }
    bool only_once = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
      const auto lock = directory->Lock(ctx, "lock");
      // Whoever opens and closes the file meanwhile does not open the lock.
      (void)directory->Open(ctx, "lock", runtime::OpenMode::kReadWrite);
      const auto second = directory->Lock(ctx, "lock");
      only_once = lock.has_value() && !second.has_value() &&
                  second.error().code() == ErrorCode::kAlreadyExists;
    });
    return only_once;
  }));
  std::filesystem::remove_all(path);
}

// As /home is on many machines.
TEST(RealRuntime, OpensDirectoriesBelowOneThatItMayNotRead) {
  const std::string path = ScratchPath("unreadable");
  std::filesystem::create_directories(path + "/home/user");
  constexpr uid_t kNobody = 65534;
  const bool root = ::geteuid() == 0;  // Who may read everything.
  for (const auto* name : {"/home", "/home/user"}) {
    ASSERT_TRUE(!root || ::chown((path + name).c_str(), kNobody, kNobody) == 0);
  }
  ASSERT_EQ(::chmod((path + "/home").c_str(), 0111), 0);
  EXPECT_TRUE(HoldsInAChild([&] {
    if (root && ::setuid(kNobody) != 0) return false;
    bool opened = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, path + "/home/user/store/log", true);
      opened = directory.has_value() && (*directory)->List(ctx).has_value();
    });
    return opened;
  }));
  ASSERT_EQ(::chmod((path + "/home").c_str(), 0755), 0);
  std::filesystem::remove_all(path);
}

// As Debian's /etc/ssl/private is for the group ssl-cert.
TEST(RealRuntime, ReadsAFileInADirectoryThatItMayNotList) {
  const std::string path = ScratchPath("unlisted");
  std::filesystem::create_directories(path);
  std::ofstream(path + "/server.key") << "key";
  ASSERT_EQ(::chmod((path + "/server.key").c_str(), 0644), 0);
  ASSERT_EQ(::chmod(path.c_str(), 0111), 0);
  EXPECT_TRUE(HoldsInAChild([&] {
    if (::geteuid() == 0 && ::setuid(65534) != 0) return false;
    bool holds = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto key = runtime::ReadWholeFile(ctx, world.files(), path + "/server.key", 100);
      if (key.value_or("") != "key") return;
      const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/false).value();
      holds = !directory->List(ctx).has_value() && !directory->Sync(ctx).has_value();
    });
    return holds;
  }));
  ASSERT_EQ(::chmod(path.c_str(), 0755), 0);
  std::filesystem::remove_all(path);
}

// As after a start by root.
TEST(RealRuntime, ALockFileOfAnotherUserIsNotTaken) {
  if (::geteuid() != 0) GTEST_SKIP() << "only root can make one";
  const std::string path = ScratchPath("foreign-lock");
  std::filesystem::create_directories(path);
  ::close(::open((path + "/lock").c_str(), O_CREAT | O_RDWR, 0644));
  EXPECT_TRUE(HoldsInAChild([&] {
    if (::setuid(65534) != 0) return false;
    bool is_told = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/false).value();
      is_told = directory->Lock(ctx, "lock").error().message().ends_with("EACCES");
    });
    return is_told;
  }));
  std::filesystem::remove_all(path);
}

// Of files below /proc none can be synced.
TEST(RealRuntime, SaysThatAFileWasNotSynced) {
  for (const IoUring io_uring : {IoUring::kAuto, IoUring::kOff}) {
    RealOptions options = Quiet();
    options.io_uring = io_uring;
    RunWith(std::move(options), [](Context& ctx, Runtime& world) {
      const auto directory =
          world.files().OpenDirectory(ctx, "/proc/self", /*create=*/false).value();
      const auto file = directory->Open(ctx, "comm", runtime::OpenMode::kRead).value();
      EXPECT_FALSE(file->SyncData(ctx).has_value());
      EXPECT_FALSE(file->SyncAll(ctx).has_value());
    });
  }
}

// Those of new directories count, too.
TEST(RealRuntime, SaysThatNamesWereNotSynced) {
  const std::string path = ScratchPath("names");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
    names_fail = true;
    const Result<void> synced = directory->Sync(ctx);
    const auto made = world.files().OpenDirectory(ctx, path + "/a/b", /*create=*/true);
    names_fail = false;
    ASSERT_FALSE(synced.has_value());
    EXPECT_EQ(synced.error().code(), ErrorCode::kIoError);
    ASSERT_FALSE(made.has_value());
    EXPECT_EQ(made.error().code(), ErrorCode::kIoError);
  });
  std::filesystem::remove_all(path);
}

// Who made the last one that is there may have been killed before it was synced.
TEST(RealRuntime, SyncsTheNamesOfDirectoriesThatOthersMayHaveMade) {
  const std::string path = std::filesystem::canonical(testing::TempDir()) /
                           ("rmq-real-made-" + std::to_string(::getpid()));
  std::filesystem::create_directory(path);
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    std::vector<std::string> first;
    synced = &first;
    EXPECT_TRUE(world.files().OpenDirectory(ctx, path + "/a/b", /*create=*/true).has_value());
    std::vector<std::string> second;
    synced = &second;
    EXPECT_TRUE(world.files().OpenDirectory(ctx, path + "/a/b", /*create=*/true).has_value());
    synced = nullptr;
    const std::string parent = std::filesystem::path(path).parent_path();
    EXPECT_THAT(first, ElementsAre(parent, path, path + "/a"));
    EXPECT_THAT(second, ElementsAre(path + "/a"));
  });
  std::filesystem::remove_all(path);
}

TEST(RealRuntime, ClosesEachDescriptorThatItOpens) {
  const std::string path = ScratchPath("descriptors");
  const auto use = [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
    const auto below = directory->OpenDirectory(ctx, "d", /*create=*/true).value();
    const auto file = directory->Open(ctx, "f", runtime::OpenMode::kCreate).value();
    const auto lock = directory->Lock(ctx, "lock").value();
    EXPECT_FALSE(directory->Lock(ctx, "lock").has_value());
    EXPECT_FALSE(directory->Open(ctx, "d", runtime::OpenMode::kRead).has_value());
    EXPECT_EQ(directory->List(ctx).value().size(), 3U);
    EXPECT_TRUE(file->SyncData(ctx).has_value());
    const auto listener = world.network().Listen(ctx, {IpAddress::Loopback(), 0}).value();
    const auto a = world.network().Connect(ctx, listener->local()).value();
    const auto b = listener->Accept(ctx).value();
  };
  RunWith(Quiet(), use);
  const size_t before = CountIn("/proc/self/fd");
  RunWith(Quiet(), use);
  EXPECT_EQ(CountIn("/proc/self/fd"), before);
  std::filesystem::remove_all(path);
}

TEST(RealRuntime, SyncsDirectoriesOfFileSystemsThatHaveNothingToSync) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, "/proc/self/task", /*create=*/false);
    ASSERT_TRUE(directory.has_value());
    const Result<void> synced = (*directory)->Sync(ctx);
    EXPECT_TRUE(synced.has_value()) << synced.error().ToString();
  });
}

// The flags of the descriptor that this process has open for `path`, or -1.
int FlagsOfOpenFile(const std::string& path) {
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    std::error_code gone;  // The iterator's own, for one.
    if (std::filesystem::read_symlink(entry, gone) == path) {
      return ::fcntl(std::stoi(entry.path().filename().string()), F_GETFL);
    }
  }
  return -1;
}

// Else a read through io_uring never ends with older kernels and some disks: it is told EAGAIN
// again and again.
TEST(RealRuntime, OpensFilesWithoutONonblock) {
  const std::string path = ScratchPath("flags");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true).value();
    const auto file = directory->Open(ctx, "f", runtime::OpenMode::kCreate).value();
    const int flags = FlagsOfOpenFile(std::filesystem::canonical(path) / "f");
    ASSERT_GE(flags, 0);
    EXPECT_EQ(flags & O_ACCMODE, O_RDWR);
    EXPECT_EQ(flags & O_NONBLOCK, 0);
  });
  std::filesystem::remove_all(path);
}

// /proc is one; some network file systems are others.
TEST(RealRuntime, AFileSystemWithoutASizeIsNotFull) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto space = world.files().Space(ctx, "/proc");
    ASSERT_TRUE(space.has_value());
    EXPECT_GT(space->available_bytes, uint64_t{1} << 40);
    EXPECT_EQ(space->available_bytes, space->total_bytes);
  });
}

// RETAIN-13. 900 blocks are used, and 95 are available.
TEST(RealRuntime, SpaceThatIsReservedForTheSuperuserIsNeitherUsedNorAvailable) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    space_is_reserved = true;
    const auto space = world.files().Space(ctx, "/");
    space_is_reserved = false;
    ASSERT_TRUE(space.has_value());
    EXPECT_EQ(space->total_bytes, 995U * 4096);
    EXPECT_EQ(space->available_bytes, 95U * 4096);
  });
}

// STORE-34.
TEST(RealRuntime, RefusesToSyncAFileSystemThatHidesWriteErrors) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, testing::TempDir(), false).value();
    all_is_overlaid = true;
    const Result<void> synced_all = directory->SyncFileSystem(ctx);
    all_is_overlaid = false;
    ASSERT_FALSE(synced_all.has_value());
    EXPECT_EQ(synced_all.error().code(), ErrorCode::kUnavailable);
  });
}

// STORE-34.
TEST(RealRuntime, RefusesToSyncAFileSystemUnderAKernelThatHidesWriteErrors) {
  EXPECT_TRUE(HoldsInAChild([] {
    if (::personality(UNAME26) < 0) return false;  // The kernel calls itself 2.6 from now on.
    bool refused = false;
    RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
      const auto directory = world.files().OpenDirectory(ctx, testing::TempDir(), false).value();
      const Result<void> synced_all = directory->SyncFileSystem(ctx);
      refused = !synced_all.has_value() && synced_all.error().code() == ErrorCode::kUnavailable;
    });
    return refused;
  }));
}

TEST(RealRuntime, APipeIsNoFile) {
  const std::string path = ScratchPath("pipe");
  RunWith(Quiet(), [&](Context& ctx, Runtime& world) {
    const auto directory = world.files().OpenDirectory(ctx, path, /*create=*/true);
    ASSERT_EQ(::mkfifo((path + "/pipe").c_str(), 0600), 0);
    const auto file = (*directory)->Open(ctx, "pipe", runtime::OpenMode::kRead);
    ASSERT_FALSE(file.has_value());
    EXPECT_EQ(file.error().code(), ErrorCode::kInvalidArgument);
  });
  std::filesystem::remove_all(path);
}

TEST(RealRuntime, AFullDeviceIsNoSpace) {
  EXPECT_EQ(SystemError(ENOSPC, "f: write at 0").code(), ErrorCode::kNoSpace);
  EXPECT_EQ(SystemError(EDQUOT, "f: write at 0").code(), ErrorCode::kNoSpace);
  EXPECT_EQ(SystemError(EIO, "f: sync").code(), ErrorCode::kIoError);
  EXPECT_EQ(SystemError(EIO, "f: sync").message(), "f: sync: EIO");
}

// Programs end with exit code 2 at kInvalidArgument, and systemd does not start them again.
TEST(RealRuntime, AnAddressThatIsNotUpYetIsUnavailable) {
  RunWith(Quiet(), [](Context& ctx, Runtime& world) {
    // No machine has this address: RFC 5737 keeps it for documentation.
    const auto listener =
        world.network().Listen(ctx, {IpAddress::Parse("203.0.113.77").value(), 0});
    ASSERT_FALSE(listener.has_value());
    EXPECT_EQ(listener.error().code(), ErrorCode::kUnavailable);
    EXPECT_THAT(listener.error().message(), HasSubstr("no interface of this machine has"));
  });
  EXPECT_EQ(SystemError(EAFNOSUPPORT, "listen on [::1]:1").code(), ErrorCode::kUnavailable);
}

TEST(RealRuntime, ALostPeerIsAConnectionReset) {
  for (const int number : {EPIPE, ETIMEDOUT, EHOSTUNREACH, ENETUNREACH}) {
    EXPECT_EQ(SystemError(number, "connect").code(), ErrorCode::kConnectionReset) << number;
  }
}

TEST(WriteGauge, SendsWritesAwayForAWhileAfterOneThatSlept) {
  WriteGauge gauge(/*always_away=*/false);
  const Tick start{1'000'000'000};
  EXPECT_TRUE(gauge.MayWriteInPlace(start, 1024));
  gauge.Record(start, start + microseconds(900), /*slept=*/true);
  EXPECT_TRUE(gauge.MayWriteInPlace(start + milliseconds(1), 1024));
  gauge.Record(start, start + milliseconds(5), /*slept=*/true);
  EXPECT_FALSE(gauge.MayWriteInPlace(start + milliseconds(6), 1024));
  EXPECT_TRUE(gauge.MayWriteInPlace(start + seconds(1), 1024));
}

// Else a disk that stalls again and again holds up the loop for most of its time.
TEST(WriteGauge, SendsWritesAwayForFiftyTimesAsLongAsOneSlept) {
  WriteGauge gauge(/*always_away=*/false);
  const Tick start{1'000'000'000};
  const Tick end = start + seconds(1);
  gauge.Record(start, end, /*slept=*/false);
  EXPECT_TRUE(gauge.MayWriteInPlace(end + seconds(49), 1024));
  EXPECT_TRUE(gauge.suspicious(end + seconds(49)));
  gauge.Record(start, end, /*slept=*/true);
  EXPECT_FALSE(gauge.MayWriteInPlace(end + seconds(49), 1024));
  EXPECT_TRUE(gauge.MayWriteInPlace(end + seconds(50), 1024));
  EXPECT_TRUE(gauge.suspicious(end + seconds(50)));
  gauge.Record(start, start + hours(1), /*slept=*/true);
  EXPECT_TRUE(gauge.MayWriteInPlace(start + hours(1) + minutes(1), 1024));
}

TEST(WriteGauge, OnlySuspectsAWriteThatWasSlowButDidNotSleep) {
  WriteGauge gauge(/*always_away=*/false);
  const Tick start{1'000'000'000};
  EXPECT_FALSE(gauge.suspicious(start));
  gauge.Record(start, start + milliseconds(5), /*slept=*/false);
  EXPECT_TRUE(gauge.MayWriteInPlace(start + milliseconds(6), 1024));
  EXPECT_TRUE(gauge.suspicious(start + milliseconds(6)));
  EXPECT_FALSE(gauge.suspicious(start + seconds(2)));
}

TEST(WriteGauge, SendsLargeWritesAway) {
  const WriteGauge gauge(/*always_away=*/false);
  EXPECT_FALSE(gauge.MayWriteInPlace(Tick{1}, 1 << 20));
  const WriteGauge away(/*always_away=*/true);
  EXPECT_FALSE(away.MayWriteInPlace(Tick{1}, 1));
}

}  // namespace
}  // namespace rmq::real
