#include "client/library/engine.h"

#include <unistd.h>

#include <cstdlib>
#include <system_error>

#include "real/real_runtime.h"
#include "tls/tls_network.h"

namespace rocketmq::internal {

using rmq::Context;

namespace {

rmq::tls::Settings TlsSettingsOf(const TlsOptions& tls) {
  return {.use_tls = true,
          .client = {.policy = {.checks_certificate = tls.verify_certificate,
                                .checks_host = tls.verify_host_name},
                     .certificate = {"tls.certificate_file", tls.certificate_file},
                     .key = {"tls.key_file", tls.key_file},
                     .key_password = tls.key_password,
                     .authorities = {"tls.authorities_file", tls.authorities_file}}};
}

}  // namespace

void Member::Close(Context& ctx) {
  if (closing_) {
    while (!closed_ && done_.Wait(ctx).has_value()) {
    }
    return;
  }
  closing_ = true;
  CloseCore(ctx);
  closed_ = true;
  done_.NotifyAll();
}

// --- the thread ---

Engine::Engine(ClientOptions options) : options_(std::move(options)), process_(::getpid()) {}

Result<std::shared_ptr<Engine>> Engine::Start(ClientOptions options) {
  const char* from_environment = std::getenv("NAMESRV_ADDR");
  if (options.name_servers.empty() && from_environment != nullptr) {
    options.name_servers = from_environment;
  }
  std::shared_ptr<Engine> engine(new Engine(std::move(options)));
  std::promise<Result<void>> started;
  std::future<Result<void>> outcome = started.get_future();
  try {
    engine->thread_ = std::thread([engine, started = std::move(started)]() mutable {
      engine->RunThread(std::move(started));
      const std::lock_guard lock(engine->mutex_);
      engine->engine_thread_ = {};  // Another thread may be given this id.
    });
  } catch (const std::system_error& error) {
    return Error(ErrorCode::kResourceExhausted,
                 std::string("the client's thread can't be started: ") + error.what());
  }
  const Result<void> result = outcome.get();
  if (result) return engine;
  engine->thread_.join();
  return result.error();
}

void Engine::RunThread(std::promise<Result<void>> started) {
  auto runtime = rmq::real::RealRuntime::Create({.log_level = rmq::runtime::LogLevel::kWarn,
                                                 .log_sink =
                                                     [this](std::string_view line) {
                                                       if (options_.log) options_.log(line);
                                                     },
                                                 .handle_signals = false,
                                                 .own_process = false});
  if (!runtime.has_value()) return started.set_value(ToPublic(runtime.error()));
  // Threads and processes that a callback starts inherit what it blocks: a child that can't be
  // terminated, for example.
  callbacks_ = std::make_unique<rmq::real::WorkerPool>(std::max(options_.callback_threads, 1),
                                                       rmq::real::WorkerPool::Signals::kInherited);
  (*runtime)->Run([&](Context& ctx, rmq::runtime::Runtime& world) {
    if (!options_.tls.enabled) return Main(ctx, world, started);
    const auto ran = rmq::tls::RunWithTls(ctx, world, rmq::tls::Role::kClient,
                                          TlsSettingsOf(options_.tls), [&](auto& secured) {
                                            Main(ctx, secured, started);
                                            return rmq::Result<void>();
                                          });
    if (!ran.has_value()) started.set_value(ToPublic(ran.error()));
  });
  callbacks_ = nullptr;  // Before the executor that its threads post to.
}

void Engine::Main(Context& ctx, rmq::runtime::Runtime& runtime,
                  std::promise<Result<void>>& started) {
  auto core = rmq::client::ClientInstance::Create(
      runtime, {.name_servers = options_.name_servers,
                .instance_name = options_.instance_name,
                .trace_topic = options_.trace_topic,
                .credentials = {options_.access_key, options_.secret_key}});
  if (!core.has_value()) return started.set_value(ToPublic(core.error()));
  core_ = *std::move(core);
  client_id_ = core_->client_id();
  {
    const std::lock_guard lock(mutex_);
    open_ = true;
    executor_ = &runtime.executor();
    engine_thread_ = std::this_thread::get_id();
  }
  started.set_value({});
  while (!stop_requested_ && stop_.Wait(ctx).has_value()) {
  }
  CloseAll(ctx);
}

void Engine::CloseAll(Context& ctx) {
  {
    const std::lock_guard lock(mutex_);
    open_ = false;
  }
  CloseMembers(ctx);
  gate_.Close(ctx);
  CloseMembers(ctx);  // Those that were just being made.
  core_->Close(ctx);
  core_.reset();
}

// CLIENT-9: all at once. A consumer that waited for its turn would go on calling its listener,
// whose calls of the library fail by now.
void Engine::CloseMembers(Context& ctx) {
  while (!members_.empty()) {
    const auto members = std::exchange(members_, {});
    rmq::runtime::TaskGroup closers(ctx);
    for (const auto& entry : members) {
      closers.Spawn("close member", [&entry](Context& own) { entry.second->Close(own); });
    }
    closers.Wait();
  }
}

// --- from other threads ---

bool Engine::Forked() const {
  return ::getpid() != process_;
}

Result<void> Engine::CheckProcess() const {
  if (!Forked()) return {};
  return Error(ErrorCode::kClosed, "the client was made before a fork");
}

bool Engine::OnEngineThread() const {
  const std::lock_guard lock(mutex_);
  return std::this_thread::get_id() == engine_thread_;
}

Result<void> Engine::CheckCaller() const {
  if (const Result<void> ours = CheckProcess(); !ours) return ours;
  if (!OnEngineThread()) return {};
  return Error(ErrorCode::kInvalidArgument, "called on the client's own thread");
}

bool Engine::Inside() const {
  const std::lock_guard lock(mutex_);
  const std::thread::id self = std::this_thread::get_id();
  return self == engine_thread_ || callback_threads_.contains(self);
}

bool Engine::Run(rmq::UniqueFunction<void(Context&)> work) {
  return Post([this, work = std::move(work)]() mutable {
    executor_->Spawn(gate_, "library call", std::move(work));
  });
}

bool Engine::Post(rmq::UniqueFunction<void()> work) {
  if (Forked()) return false;
  const std::lock_guard lock(mutex_);
  if (!open_) return false;
  executor_->Post(std::move(work));
  return true;
}

void Engine::RequestStop() {
  const std::lock_guard lock(mutex_);
  if (!open_) return;
  executor_->Post([this] {
    stop_requested_ = true;
    stop_.NotifyAll();
  });
}

Result<void> Engine::Close() {
  if (Forked()) return {};
  if (Inside()) return Error(ErrorCode::kInvalidArgument, "a callback can't close its client");
  RequestStop();
  const std::lock_guard lock(join_mutex_);
  if (thread_.joinable()) thread_.join();
  return {};
}

void Engine::Abandon() {
  RequestStop();
  const std::lock_guard lock(join_mutex_);
  if (thread_.joinable()) thread_.detach();
}

Result<void> Engine::CloseMember(const std::shared_ptr<Member>& member) {
  if (Forked()) return {};
  if (Inside()) return Error(ErrorCode::kInvalidArgument, "callbacks can't wait for a Close");
  const Result<void> closed = Call<void>([this, member](Context& ctx) -> Result<void> {
    member->Close(ctx);
    Remove(*member);
    return {};
  });
  // The client is closing, and its members with it.
  if (!closed) return Close();
  return {};
}

void Engine::AbandonMember(std::shared_ptr<Member> member) {
  Run([this, member = std::move(member)](Context& ctx) {
    member->Close(ctx);
    Remove(*member);
  });
}

void Engine::Remove(const Member& member) {
  std::erase_if(members_, [&](const auto& entry) { return entry.second.get() == &member; });
}

void Engine::CallBack(Context& ctx, rmq::UniqueFunction<void()> callback, Errand* errand) {
  rmq::runtime::Waiter waiter(ctx);
  rmq::UniqueFunction<void()> run = [this, &waiter, callback = std::move(callback)]() mutable {
    RunCallback(std::move(callback));
    executor_->Post([&waiter] { waiter.Wake(); });
  };
  if (errand == nullptr) {
    callbacks_->Submit(std::move(run));
  } else {
    errand->Give(std::move(run));
  }
  waiter.WaitForWake();
}

void Engine::CallBackSoon(rmq::UniqueFunction<void()> callback, rmq::UniqueFunction<void()> after,
                          bool in_turn) {
  if (!in_turn) {
    executor_->Spawn(
        gate_, "library callback",
        [this, callback = std::move(callback), after = std::move(after)](Context& ctx) mutable {
          CallBack(ctx, std::move(callback));
          after();
        });
    return;
  }
  soon_.push_back({.callback = std::move(callback), .after = std::move(after)});
  if (soon_.size() > 1) return;
  executor_->Spawn(gate_, "library callbacks", [this](Context& ctx) {
    std::vector<Soon> taken = std::exchange(soon_, {});
    CallBack(ctx, [&] {
      for (Soon& soon : taken) RunCallback(std::move(soon.callback));
    });
    for (Soon& soon : taken) soon.after();
  });
}

// What the callback owns ends with it, on this thread.
void Engine::RunCallback(rmq::UniqueFunction<void()> callback) {
  const std::thread::id self = std::this_thread::get_id();
  bool outermost = false;  // A callback may have called what has sent this errand.
  {
    const std::lock_guard lock(mutex_);
    outermost = callback_threads_.insert(self).second;
  }
  try {
    callback();
  } catch (...) {
    RMQ_LOG(core_->runtime().log(), kWarn, "client", "a callback threw an exception: {}",
            ExceptionText());
  }
  callback = nullptr;
  const std::lock_guard lock(mutex_);
  if (outermost) callback_threads_.erase(self);
}

}  // namespace rocketmq::internal
