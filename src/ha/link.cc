#include "ha/link.h"

#include <fmt/format.h>

#include <algorithm>

namespace rmq::ha {
namespace {

constexpr uint32_t kLargestQuestion = 64 << 10;
constexpr uint32_t kLargestReply = 256 << 20;  // a snapshot

}  // namespace

Result<void> CheckLinkVersion(int32_t theirs) {
  if (theirs == kLinkVersion) return {};
  return Fail(ErrorCode::kRejected,
              fmt::format("replication protocol versions {} and {} do not work together; stop all "
                          "brokers of this group, and start them with one release",
                          std::min(theirs, kLinkVersion), std::max(theirs, kLinkVersion)));
}

Result<Link> Link::Connect(Context& ctx, runtime::Network& network, std::string_view address,
                           nanoseconds silence, int64_t first) {
  RMQ_TRY(const HostPort host, HostPort::Parse(address));
  Context resolving = ctx.WithTimeout(silence);
  RMQ_TRY(const std::vector<IpAddress> ips, network.Resolve(resolving, host.host));
  Result<std::unique_ptr<runtime::Stream>> stream = Fail(ErrorCode::kNotFound, host.host);
  for (size_t i = 0; i < ips.size() && !stream.has_value(); ++i) {
    Context timed = ctx.WithTimeout(silence);
    stream = network.Connect(timed, {.ip = ips[i], .port = host.port});
  }
  if (!stream.has_value()) return Fail(std::move(stream).error());
  Link link(*std::move(stream), silence);
  const Tick greeted = ctx.Now();
  RMQ_TRY(link.WriteOffset(ctx, first));
  if (first != kLinkGreeting) return link;
  // HA-32.
  RMQ_TRY(const int64_t returned, link.ReadOffset(ctx));
  link.round_trip_ = ctx.Now() - greeted;
  if (returned == kLinkGreeting) return link;
  return Fail(ErrorCode::kUnavailable, fmt::format("{} is no port for replication", address));
}

Result<void> Link::Read(Context& ctx, std::span<std::byte> into) {
  while (!into.empty()) {
    Context timed = ctx.WithTimeout(silence_);
    RMQ_TRY(const size_t read, runtime::ReadSome(timed, *stream_, into));
    if (read == 0) return Fail(ErrorCode::kClosed, "the peer has closed the connection");
    into = into.subspan(read);
  }
  return {};
}

Result<void> Link::Write(Context& ctx, Slice head, Slice body) {
  while (!head.empty() || !body.empty()) {
    if (head.empty()) std::swap(head, body);
    const std::array slices{head, body};
    Context timed = ctx.WithTimeout(silence_);
    RMQ_TRY(const size_t written,
            runtime::WriteSome(timed, *stream_, std::span(slices).first(body.empty() ? 1 : 2)));
    const size_t of_head = std::min(written, head.size());
    head = head.subspan(of_head);
    body = body.subspan(written - of_head);
  }
  return {};
}

Result<int64_t> Link::ReadOffset(Context& ctx) {
  std::array<std::byte, sizeof(int64_t)> raw{};
  RMQ_TRY(Read(ctx, raw));
  return LoadBigEndian<int64_t>(raw.data());
}

Result<void> Link::WriteOffset(Context& ctx, int64_t offset) {
  std::string raw;
  AppendBigEndian(raw, offset);
  return Write(ctx, AsBytes(raw));
}

Result<void> Link::WriteFrame(Context& ctx, const std::string& header, Slice body) {
  std::string head;
  AppendBigEndian(head, static_cast<uint32_t>(header.size()));
  AppendBigEndian(head, static_cast<uint32_t>(body.size()));
  head += header;
  return Write(ctx, AsBytes(head), body);
}

Result<std::pair<Bytes, Bytes>> Link::ReadFrame(Context& ctx, uint32_t most) {
  std::array<std::byte, 2 * sizeof(uint32_t)> sizes{};
  RMQ_TRY(Read(ctx, sizes));
  const size_t header = LoadBigEndian<uint32_t>(sizes.data());
  const size_t body = LoadBigEndian<uint32_t>(sizes.data() + sizeof(uint32_t));
  if (header == 0 || header + body > most) {
    return Fail(ErrorCode::kCorruption,
                fmt::format("a frame of {} and {} bytes is none of replication", header, body));
  }
  std::span<std::byte> memory;
  const Bytes frame = Bytes::Make(header + body, [&](std::span<std::byte> into) { memory = into; });
  RMQ_TRY(Read(ctx, memory));
  return std::pair(frame.Sub(0, header), body == 0 ? Bytes() : frame.Sub(header, body));
}

Result<Reply> Link::Call(Context& ctx, const Question& question) {
  RMQ_TRY(Pose(ctx, question));
  return Await(ctx);
}

Result<void> Link::Pose(Context& ctx, Question question) {
  question.version = kLinkVersion;
  return WriteFrame(ctx, wire::ToJson(question), {});
}

Result<Reply> Link::Await(Context& ctx) {
  RMQ_TRY(auto frame, ReadFrame(ctx, kLargestReply));
  RMQ_TRY(Reply reply, wire::FromJson<Reply>(frame.first));
  if (!reply.refusal.empty()) return Fail(ErrorCode::kRejected, std::move(reply.refusal));
  RMQ_TRY(CheckLinkVersion(reply.version));
  reply.body = std::move(frame.second);
  return reply;
}

Result<Question> Link::Receive(Context& ctx) {
  RMQ_TRY(const auto frame, ReadFrame(ctx, kLargestQuestion));
  return wire::FromJson<Question>(frame.first);
}

Result<void> Link::Send(Context& ctx, Reply reply) {
  reply.version = kLinkVersion;
  return WriteFrame(ctx, wire::ToJson(reply), reply.body.view());
}

}  // namespace rmq::ha
