// Each io_context has one thread: no fences around its handlers (ThreadSanitizer knows none).
#define BOOST_ASIO_DISABLE_FENCED_BLOCK

#include "real/event_loop.h"

#include <fmt/format.h>
#include <unistd.h>

#include <array>
#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/stream_descriptor.hpp>
#include <boost/asio/post.hpp>
#include <boost/asio/signal_set.hpp>
#include <boost/asio/steady_timer.hpp>
#include <csignal>

#include "base/assert.h"
#include "real/descriptor.h"
#include "real/disk_ring.h"
#include "real/system_clock.h"
#include "real/worker_pool.h"
#include "runtime/log_event.h"

namespace rmq::real {
namespace {

namespace asio = boost::asio;
using boost::system::error_code;

// How many entries run between two looks at the sockets. A look costs about as much as 20 switches
// of fibers.
constexpr size_t kBatch = 64;
// Long entries, such as the copies for a consumer of old messages, end a batch sooner.
constexpr microseconds kLongestBatch{100};
// What may still run after Stop.
constexpr size_t kLastBatch = 100'000;

thread_local EventLoop* current_loop = nullptr;

// nohup, for one, asks for that.
bool IsIgnored(int signal) {
  struct sigaction action{};
  return ::sigaction(signal, nullptr, &action) == 0 && action.sa_handler == SIG_IGN;
}

}  // namespace

LoopExecutor::LoopExecutor(EventLoop& loop, runtime::StackPool& stacks, std::string name)
    : Executor(loop, stacks, std::move(name)), loop_(loop) {}

struct EventLoop::Reactor {
  asio::io_context io{1};  // one thread runs it
  asio::executor_work_guard<asio::io_context::executor_type> work{io.get_executor()};
  asio::steady_timer alarm{io};
  Tick alarm_at = kNever;  // what `alarm` is set to
  std::unique_ptr<asio::signal_set> signals;
  size_t lone_events = 0;  // wake-ups since one has brought several events

  void TakeFurtherEvents();
  void SetAlarm(Tick when, int64_t start_ns);
  void AwaitSignal(std::function<void(int)> caught, int interrupts = 0);
};

// Events that come together are handled in one turn, so that their work is batched. Looking for
// them costs a system call, which is mostly left out while events come alone. An event that is
// not taken here ends the next wait at once.
void EventLoop::Reactor::TakeFurtherEvents() {
  constexpr size_t kLookEvery = 8;
  if (++lone_events > kLookEvery && lone_events % kLookEvery != 0) return;
  if (io.poll() > 0) lone_events = 0;
}

// An alarm that rings too early costs one turn; setting it costs a system call. So it is only ever
// moved forward.
void EventLoop::Reactor::SetAlarm(Tick when, int64_t start_ns) {
  if (when >= alarm_at) return;
  alarm_at = when;
  const Tick at = when + nanoseconds(start_ns);  // Saturates.
  alarm.expires_at(asio::steady_timer::time_point(nanoseconds(at.ns)));
  alarm.async_wait([this](error_code failed) {
    if (!failed) alarm_at = kNever;
  });
}

// More signals than one for the same wish are normal: Ctrl-C reaches a script and its children, and
// the script then ends them with SIGTERM; a terminal that closes sends SIGHUP twice.
void EventLoop::Reactor::AwaitSignal(std::function<void(int)> caught, int interrupts) {
  signals->async_wait(
      [this, caught = std::move(caught), interrupts](error_code failed, int signal) {
        if (failed) return;
        const int now = interrupts + (signal == SIGINT ? 1 : 0);
        if (now == 2) ::_exit(130);
        caught(signal);
        AwaitSignal(caught, now);
      });
}

Result<std::unique_ptr<EventLoop>> EventLoop::Create(Options options, WorkerPools& pools) try {
  return std::unique_ptr<EventLoop>(
      new EventLoop(std::move(options), pools, std::make_unique<Reactor>()));
} catch (const boost::system::system_error& error) {
  return Fail(ErrorCode::kResourceExhausted, fmt::format("event loop: {}", error.what()));
}

EventLoop::EventLoop(Options options, WorkerPools& pools, std::unique_ptr<Reactor> reactor)
    : options_(std::move(options)),
      pools_(pools),
      reactor_(std::move(reactor)),
      stacks_(std::make_unique<runtime::StackPool>(/*guard_pages=*/true)),
      executor_(std::make_unique<LoopExecutor>(*this, *stacks_, options_.name)) {}

EventLoop::~EventLoop() {
  if (executor_->fiber_count() > 0) {
    // What is left of these fibers stays where it is: others may still point at it.
    executor_->Kill(/*unwind=*/false);
    (void)stacks_.release();
  }
}

EventLoop& EventLoop::Of(runtime::Context& ctx) {
  return static_cast<LoopExecutor&>(ctx.executor()).loop();
}

EventLoop* EventLoop::Current() {
  return current_loop;
}

Tick EventLoop::Now() const {
  if (!now_is_fresh_) {
    now_ = MonotonicNow(options_.start_ns);
    now_is_fresh_ = true;
  }
  return now_;
}

void EventLoop::Run() {
  current_loop = this;
  while (!stopping_.load(std::memory_order_relaxed)) Turn();
  TakePosted();
  RunBatch(kLastBatch, kNever);
  current_loop = nullptr;
}

void EventLoop::Turn() {
  TakePosted();
  now_is_fresh_ = false;
  if (Now() >= armed_) {
    armed_ = kNever;
    executor_->RunTimers();
  }
  RunBatch(kBatch, Now() + kLongestBatch);
  if (ring_ != nullptr) ring_->SubmitAndReap();
  const bool stuck = ring_ != nullptr && ring_->unsubmitted();
  if (stuck || executor_->ready_count() > 0) {
    reactor_->io.poll();
  } else {
    WaitForEvents();
  }
}

// The end of one step is the time of the next, so measuring adds no reading of the clock to a step
// that asks for the time.
void EventLoop::RunBatch(size_t limit, Tick until) {
  for (size_t i = 0; i < limit && executor_->ready_count() > 0; ++i) {
    const Tick began = Now();
    if (began >= until) break;
    executor_->RunReady(0);
    NoteStep(FreshNow() - began);
  }
  now_is_fresh_ = false;
}

// STEP-4.
void EventLoop::NoteStep(nanoseconds elapsed) {
  const std::optional<nanoseconds> used = step_timer_.Measure(elapsed);
  if (!used.has_value() || !executor_->NoteStepTime(*used) || options_.log == nullptr) return;
  RMQ_LOG_EVENT(*options_.log, kWarn, "runtime", "runtime.long-step",
                "the step \"{}\" took {} ms of CPU, in which the thread {} served nothing else",
                executor_->step_name(), *used / milliseconds(1), executor_->name());
}

void EventLoop::WaitForEvents() {
  if (armed_ != kNever) reactor_->SetAlarm(armed_, options_.start_ns);
  if (!PrepareToSleep()) {
    reactor_->io.poll();  // Posts that keep coming must not starve the sockets.
    return;
  }
  reactor_->io.run_one();
  {
    const std::lock_guard lock(mutex_);
    sleeping_ = false;
  }
  reactor_->TakeFurtherEvents();
}

// From here until it wakes, a Post must wake the loop. False: one came already.
bool EventLoop::PrepareToSleep() {
  const std::lock_guard lock(mutex_);
  sleeping_ = posted_.empty() && !stopping_.load(std::memory_order_relaxed);
  return sleeping_;
}

void EventLoop::Post(UniqueFunction<void()> function) {
  bool wake = false;
  {
    const std::lock_guard lock(mutex_);
    posted_.push_back(std::move(function));
    has_posted_.store(true, std::memory_order_relaxed);
    wake = std::exchange(sleeping_, false);
  }
  if (wake) asio::post(reactor_->io, [] {});
}

void EventLoop::Stop() {
  {
    const std::lock_guard lock(mutex_);
    stopping_.store(true, std::memory_order_relaxed);
  }
  asio::post(reactor_->io, [] {});
}

void EventLoop::TakePosted() {
  if (!has_posted_.load(std::memory_order_relaxed)) return;
  {
    const std::lock_guard lock(mutex_);
    posted_.swap(taken_);
    has_posted_.store(false, std::memory_order_relaxed);
  }
  for (UniqueFunction<void()>& function : taken_) executor_->Enqueue(std::move(function));
  taken_.clear();
}

void EventLoop::Offload(UniqueFunction<void()> work, UniqueFunction<void()> done) {
  pools_.computation.Submit(ThenPost(std::move(work), std::move(done)));
}

void EventLoop::OffloadToDisk(UniqueFunction<void()> work, UniqueFunction<void()> done,
                              WorkerPool::Kind kind) {
  pools_.disk.Submit(ThenPost(std::move(work), std::move(done)), kind);
}

UniqueFunction<void()> EventLoop::ThenPost(UniqueFunction<void()> work,
                                           UniqueFunction<void()> done) {
  return [this, work = std::move(work), done = std::move(done)]() mutable {
    work();
    work = nullptr;  // Before `done`: it may own what the waiter wants back.
    Post(std::move(done));
  };
}

void EventLoop::CatchSignals(UniqueFunction<void(int)> caught) {
  reactor_->signals = std::make_unique<asio::signal_set>(reactor_->io, SIGINT, SIGTERM);
  if (!IsIgnored(SIGHUP)) reactor_->signals->add(SIGHUP);
  auto shared = std::make_shared<UniqueFunction<void(int)>>(std::move(caught));
  reactor_->AwaitSignal(
      [this, shared](int signal) { executor_->Defer([shared, signal] { (*shared)(signal); }); });
}

DiskRing* EventLoop::ring() {
  if (ring_ == nullptr && options_.use_ring && !ring_failed_) {
    ring_ = DiskRing::Create(*this);
    ring_failed_ = ring_ == nullptr;
  }
  return ring_.get();
}

struct Descriptor::State : std::enable_shared_from_this<State> {
  struct Side {
    UniqueFunction<void()> ready;
    bool armed = false;   // Asio will call
    bool queued = false;  // the run queue will call
  };

  State(asio::io_context& io, runtime::Executor& owner) : descriptor(io), executor(owner) {}

  void Arm(Direction direction);
  void Queue(Direction direction);
  void Run(Direction direction);

  asio::posix::stream_descriptor descriptor;
  runtime::Executor& executor;
  std::array<Side, 2> sides;
};

void Descriptor::State::Arm(Direction direction) {
  sides[direction].armed = true;
  const auto what = direction == kRead ? asio::posix::stream_descriptor::wait_read
                                       : asio::posix::stream_descriptor::wait_write;
  descriptor.async_wait(what, [self = shared_from_this(), direction](error_code) {
    self->sides[direction].armed = false;
    self->Queue(direction);
  });
}

void Descriptor::State::Queue(Direction direction) {
  Side& side = sides[direction];
  if (!side.ready || side.queued) return;
  side.queued = true;
  executor.Defer([self = shared_from_this(), direction] { self->Run(direction); });
}

void Descriptor::State::Run(Direction direction) {
  sides[direction].queued = false;
  UniqueFunction<void()> ready = std::exchange(sides[direction].ready, nullptr);
  if (ready) ready();  // May destroy the Descriptor.
}

Result<Descriptor> Descriptor::Watch(EventLoop& loop, int fd) {
  auto state = std::make_shared<State>(loop.reactor_->io, *loop.executor_);
  error_code failed;
  state->descriptor.assign(fd, failed);
  if (failed) {
    ::close(fd);
    return Fail(ErrorCode::kResourceExhausted, fmt::format("epoll: {}", failed.message()));
  }
  return Descriptor(std::move(state));
}

Descriptor::~Descriptor() {
  if (state_ == nullptr) return;
  for (State::Side& side : state_->sides) side.ready = nullptr;
  Close();
}

int Descriptor::fd() const {
  return state_->descriptor.native_handle();
}

void Descriptor::When(Direction direction, UniqueFunction<void()> ready) {
  State::Side& side = state_->sides[direction];
  side.ready = std::move(ready);
  if (!side.ready || side.armed || side.queued) return;
  if (state_->descriptor.is_open()) {
    state_->Arm(direction);
  } else {
    state_->Queue(direction);
  }
}

int Descriptor::Release() {
  for (State::Side& side : state_->sides) side.ready = nullptr;
  return std::exchange(state_, nullptr)->descriptor.release();
}

void Descriptor::Close() {
  error_code ignored;
  state_->descriptor.close(ignored);  // What is armed is called, as aborted.
}

}  // namespace rmq::real
