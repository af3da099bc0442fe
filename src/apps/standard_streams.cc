#include "apps/standard_streams.h"

#include <fmt/format.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>

#include "runtime/executor.h"

namespace rmq::apps {

Result<size_t> ReadStandardInput(Context& ctx, std::span<char> buffer) {
  // Offloaded work can't be cancelled, so it waits only this long at a time.
  constexpr int kWaitMs = 100;
  for (;;) {
    RMQ_TRY(ctx.Check());
    ssize_t count = -1;
    int error = EAGAIN;
    ctx.executor().Offload(ctx, [&] {
      pollfd input{.fd = STDIN_FILENO, .events = POLLIN};
      const int ready = ::poll(&input, 1, kWaitMs);
      if (ready > 0) count = ::read(STDIN_FILENO, buffer.data(), buffer.size());
      if (ready != 0) error = errno;
    });
    if (count >= 0) return static_cast<size_t>(count);
    if (error == EAGAIN || error == EINTR) continue;
    return Fail(ErrorCode::kIoError, fmt::format("stdin can't be read: {}", std::strerror(error)));
  }
}

void EndOnBrokenPipe() {
  (void)std::signal(SIGPIPE, SIG_DFL);
}

bool CheckStandardOutput() {
  pollfd output{.fd = STDOUT_FILENO};
  if (::poll(&output, 1, 0) <= 0) return std::ferror(stdout) == 0;
  (void)std::raise(SIGPIPE);
  return false;
}

bool IsStandardOutputATerminal() {
  return ::isatty(STDOUT_FILENO) == 1;
}

}  // namespace rmq::apps
