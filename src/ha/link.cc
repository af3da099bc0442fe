#include "ha/link.h"

#include <fmt/format.h>

#include <algorithm>

#include "runtime/secure_network.h"

namespace rmq::ha {
namespace {

constexpr uint32_t kMaxRequestBytes = 64 << 10;
constexpr uint32_t kMaxReplyBytes = 256 << 20;  // large enough for a snapshot

}  // namespace

Result<void> CheckLinkVersion(int32_t theirs) {
  if (theirs == kLinkVersion) return {};
  return Fail(ErrorCode::kRejected,
              fmt::format("replication protocol versions {} and {} do not work together; stop all "
                          "brokers of this group, and start them with one release",
                          std::min(theirs, kLinkVersion), std::max(theirs, kLinkVersion)));
}

Result<Link> Link::Connect(Context& ctx, runtime::Network& network, std::string_view address,
                           nanoseconds idle_timeout, int64_t first) {
  Context dialing = ctx.WithTimeout(idle_timeout);
  RMQ_TRY(auto stream,
          runtime::DialFor(dialing, network, runtime::Protocol::kReplication, address));
  Link link(std::move(stream), idle_timeout);
  const Tick greeted = ctx.Now();
  RMQ_TRY(link.WriteOffset(ctx, first));
  if (first != kLinkGreeting) return link;
  // HA-32: waits for the echo, because a Java master would take a request for an acknowledgement.
  RMQ_TRY(const int64_t returned, link.ReadOffset(ctx));
  link.round_trip_ = ctx.Now() - greeted;
  if (returned == kLinkGreeting) return link;
  return Fail(ErrorCode::kUnavailable, fmt::format("{} is not a replication port", address));
}

Result<void> Link::Read(Context& ctx, std::span<std::byte> into) {
  while (!into.empty()) {
    Context timed = ctx.WithTimeout(idle_timeout_);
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
    Context timed = ctx.WithTimeout(idle_timeout_);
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

Result<std::pair<Bytes, Bytes>> Link::ReadFrame(Context& ctx, uint32_t max_bytes) {
  std::array<std::byte, 2 * sizeof(uint32_t)> sizes{};
  RMQ_TRY(Read(ctx, sizes));
  const size_t header = LoadBigEndian<uint32_t>(sizes.data());
  const size_t body = LoadBigEndian<uint32_t>(sizes.data() + sizeof(uint32_t));
  if (header == 0 || header + body > max_frame_bytes_.value_or(max_bytes)) {
    return Fail(
        ErrorCode::kCorruption,
        fmt::format("invalid replication frame: header of {} bytes, body of {}", header, body));
  }
  std::span<std::byte> memory;
  const Bytes frame = Bytes::Make(header + body, [&](std::span<std::byte> into) { memory = into; });
  RMQ_TRY(Read(ctx, memory));
  return std::pair(frame.Sub(0, header), body == 0 ? Bytes() : frame.Sub(header, body));
}

Result<Reply> Link::Call(Context& ctx, const Request& request) {
  RMQ_TRY(SendRequest(ctx, request));
  return ReceiveReply(ctx);
}

Result<void> Link::SendRequest(Context& ctx, Request request) {
  request.version = kLinkVersion;
  return WriteFrame(ctx, wire::ToJson(request), {});
}

Result<Reply> Link::ReceiveReply(Context& ctx) {
  RMQ_TRY(auto frame, ReadFrame(ctx, kMaxReplyBytes));
  RMQ_TRY(Reply reply, wire::FromJson<Reply>(frame.first));
  if (!reply.refusal.empty()) return Fail(ErrorCode::kRejected, std::move(reply.refusal));
  RMQ_TRY(CheckLinkVersion(reply.version));
  reply.body = std::move(frame.second);
  return reply;
}

Result<Request> Link::ReceiveRequest(Context& ctx) {
  RMQ_TRY(const auto frame, ReadFrame(ctx, kMaxRequestBytes));
  return wire::FromJson<Request>(frame.first);
}

Result<void> Link::SendReply(Context& ctx, Reply reply) {
  reply.version = kLinkVersion;
  return WriteFrame(ctx, wire::ToJson(reply), reply.body.view());
}

}  // namespace rmq::ha
