#include "serve/gateway.h"

#include <utility>
#include <vector>

namespace rmq::simtest {
namespace {

constexpr seconds kConnectTimeout{30};
constexpr size_t kReadBytes = 64 << 10;
// As a socket's buffer: beyond it the client has to wait.
constexpr size_t kMostUnsentBytes = 1 << 20;

}  // namespace

Gateway::Gateway(sim::Simulation& sim, Clients& clients)
    : sim_(sim), clients_(clients), machine_(sim.AddMachine("clients")) {}

void Gateway::Open() {
  process_ = &sim_.Start(machine_, "gateway", [](Context& ctx, runtime::Runtime& runtime) {
    Context until_stop = ctx.WithCancellation(runtime.stop());
    static_cast<void>(until_stop.SleepUntil(kNever));
  });
  sim_.scheduler().OpenTo(*this);
}

Input::Kind Gateway::AwaitStop(Context& ctx) {
  const Input::Kind kind = *stop_.Get(ctx).value();
  gate_.Cancel();
  sim_.Stop(*process_);
  return kind;
}

Result<void> Gateway::Hurry(Context& ctx, nanoseconds duration) {
  clients_.GetAhead(duration);
  return ctx.SleepFor(duration);
}

void Gateway::Skip(nanoseconds duration) {
  sim_.scheduler().Skip(duration);
  clients_.GetAhead(duration);
}

std::optional<Tick> Gateway::AwaitInput(Tick /*now*/, Tick next_event) {
  return stop_.ready() ? std::nullopt : clients_.AwaitInput(sim_, next_event);
}

void Gateway::DeliverInput() {
  using enum Input::Kind;
  const Input input = clients_.TakeInput(sim_);
  sim_.hash().Add(sim::TraceKind::kMark, std::to_underlying(input.kind), input.connection,
                  sim::HashBytes(AsBytes(input.bytes), input.port));
  if (input.kind == kStop || input.kind == kStopAtLimit) return stop_.Set(input.kind);
  if (input.kind == kConnect) {
    if (!connections_.try_emplace(input.connection).second) return;
    process_->main_executor().Spawn(
        gate_, "connection", [this, number = input.connection, port = input.port](Context& ctx) {
          Carry(ctx, number, port);
        });
    return;
  }
  const auto found = connections_.find(input.connection);
  if (found == connections_.end()) return;  // The server has closed it meanwhile.
  Connection& connection = found->second;
  connection.unsent += input.bytes;
  connection.has_ended |= input.kind == kEndOfStream;
  if (input.kind == kReset) connection.closed.Cancel();
  if (connection.unsent.size() > kMostUnsentBytes && !std::exchange(connection.is_held, true)) {
    clients_.Hold(input.connection, true);
  }
  connection.changed.NotifyAll();
}

void Gateway::Carry(Context& ctx, uint32_t number, uint16_t port) {
  Connection& connection = connections_.at(number);
  bool is_reset = true;
  {
    Context open = ctx.WithCancellation(connection.closed);
    Context connecting = open.WithTimeout(kConnectTimeout);
    const auto stream = process_->runtime().network().Connect(
        connecting, {.ip = IpAddress::Loopback(), .port = port});
    if (stream.has_value()) {
      runtime::TaskGroup writer(open);
      writer.Spawn("to server", [&](Context& own) { CarryToServer(own, number, **stream); });
      is_reset = !CarryToClient(open, number, **stream);
      connection.closed.Cancel();
      writer.Wait();
    }
  }
  clients_.Close(number, is_reset);
  connections_.erase(number);
}

// A failed write needs no handling: the reader meets the same reset.
void Gateway::CarryToServer(Context& ctx, uint32_t number, runtime::Stream& stream) {
  Connection& connection = connections_.at(number);
  for (;;) {
    while (connection.unsent.empty()) {
      if (connection.has_ended) return stream.CloseWrite();
      if (!connection.changed.Wait(ctx).has_value()) return;
    }
    const std::string bytes = std::exchange(connection.unsent, {});
    if (std::exchange(connection.is_held, false)) clients_.Hold(number, false);
    if (!runtime::WriteFully(ctx, stream, AsBytes(bytes)).has_value()) return;
  }
}

bool Gateway::CarryToClient(Context& ctx, uint32_t number, runtime::Stream& stream) {
  std::vector<std::byte> buffer(kReadBytes);
  for (;;) {
    const Result<size_t> count = runtime::ReadSome(ctx, stream, buffer);
    if (!count.has_value() || *count == 0) return count.has_value();
    clients_.Write(number, AsText(Slice(buffer).first(*count)));
  }
}

}  // namespace rmq::simtest
