#include "wire/remoting_command.h"

#include <fmt/format.h>

#include <algorithm>

#include "base/assert.h"
#include "wire/header_encoding.h"

namespace rmq::wire {
namespace {

std::unexpected<Error> Corrupt(std::string message) {
  return Fail(ErrorCode::kCorruption, std::move(message));
}

Result<void> CheckHeaderLength(uint32_t header_length, uint32_t total) {
  if (header_length > total - (kFramePrefixSize - kLengthWordSize)) {
    return Corrupt(fmt::format("frame: header of {} bytes in a frame of {}", header_length, total));
  }
  return {};
}

// What clients of other protocols begin with, where this one has a length; "" if it is none of
// them.
std::string_view ForeignProtocol(Slice received) {
  const std::string_view begin(reinterpret_cast<const char*>(received.data()), kLengthWordSize);
  if (begin == "PRI ") {
    return "an HTTP/2 client; this port speaks the remoting protocol, and gRPC clients need a "
           "proxy, "
           "whose port is 8081";
  }
  for (const std::string_view method : {"GET ", "POST", "PUT ", "HEAD", "OPTI", "DELE", "CONN"}) {
    if (begin == method) return "an HTTP client; this port speaks the remoting protocol";
  }
  if (begin.starts_with("\x16\x03")) return "a TLS client; this port speaks without TLS";
  return "";
}

// What is sent in place of a command whose header does not fit its length field.
RemotingCommand WithoutHeader(const RemotingCommand& command) {
  RemotingCommand small;
  small.code =
      command.IsResponse() ? static_cast<int32_t>(ResponseCode::kSystemError) : command.code;
  small.opaque = command.opaque;
  small.flag = command.flag;
  small.remark = "the header was too large to be sent";
  small.header_type = command.header_type;
  return small;
}

Result<void> FillFromFrame(const Bytes& frame, RemotingCommand& command) {
  if (frame.size() < kFramePrefixSize || frame.size() > UINT32_MAX) {
    return Corrupt(fmt::format("frame: {} bytes", frame.size()));
  }
  const auto total = LoadBigEndian<uint32_t>(frame.data());
  if (total != frame.size() - kLengthWordSize) {
    return Corrupt(fmt::format("frame: length {} but {} bytes", total, frame.size()));
  }
  const uint32_t header_length = HeaderLength(frame.data());
  RMQ_TRY(CheckHeaderLength(header_length, total));

  const auto type = std::to_integer<uint8_t>(frame.data()[kLengthWordSize]);
  if (type == static_cast<uint8_t>(HeaderType::kJson)) {
    RMQ_TRY(DecodeJsonHeader(frame, kFramePrefixSize, header_length, command));
  } else if (type == static_cast<uint8_t>(HeaderType::kRocketmq)) {
    RMQ_TRY(DecodeBinaryHeader(frame, kFramePrefixSize, header_length, command));
  } else {
    return Corrupt(fmt::format("frame: unknown header type {}", type));
  }
  command.header_type = static_cast<HeaderType>(type);
  const size_t body_at = kFramePrefixSize + header_length;
  if (body_at < frame.size()) command.body = frame.Sub(body_at, frame.size() - body_at);
  return {};
}

}  // namespace

RemotingCommand MakeRequest(RequestCode code) {
  RemotingCommand request;
  request.code = static_cast<int32_t>(code);
  return request;
}

// WIRE-8.
RemotingCommand MakeResponse(const RemotingCommand& request, ResponseCode code,
                             std::string remark) {
  RemotingCommand response;
  response.code = static_cast<int32_t>(code);
  response.opaque = request.opaque;
  response.flag = RemotingCommand::kResponseFlag;
  response.remark = std::move(remark);
  response.header_type = request.header_type;
  return response;
}

uint32_t FrameSizeFor(int32_t max_body) {
  constexpr int64_t kRoomForHeaders = 1 << 20;
  return static_cast<uint32_t>(
      std::clamp<int64_t>(max_body + kRoomForHeaders, kMaxFrameSize, INT32_MAX));
}

// WIRE-1, WIRE-2.
Result<std::optional<uint32_t>> PeekFrameSize(Slice received, uint32_t max_size) {
  if (received.size() < kLengthWordSize) return std::nullopt;
  const auto total = LoadBigEndian<uint32_t>(received.data());
  if (total > max_size - kLengthWordSize) {
    const std::string_view foreign = ForeignProtocol(received);
    if (!foreign.empty()) return Corrupt(std::string(foreign));
    return Corrupt(fmt::format("frame: length {} is above the limit of {}",
                               static_cast<int32_t>(total), max_size));
  }
  if (total < kFramePrefixSize - kLengthWordSize) {
    return Corrupt(fmt::format("frame: length {} leaves no room for the header length", total));
  }
  if (received.size() >= kFramePrefixSize)
    RMQ_TRY(CheckHeaderLength(HeaderLength(received.data()), total));
  return total + static_cast<uint32_t>(kLengthWordSize);
}

Result<RemotingCommand> DecodeFrame(const Bytes& frame) {
  Result<RemotingCommand> command;
  if (Result<void> filled = FillFromFrame(frame, *command); !filled.has_value()) {
    command = Fail(std::move(filled).error());
  }
  return command;
}

Result<void> DecodeFrameInto(const Bytes& frame, RemotingCommand& command) {
  command = {.ext_fields = std::move(command.ext_fields)};
  return FillFromFrame(frame, command);
}

// WIRE-18.
void EncodeFrameHeader(const RemotingCommand& command, size_t body_size, std::string& out) {
  const size_t begin = out.size();
  out.append(kFramePrefixSize, '\0');
  if (command.header_type == HeaderType::kJson) {
    EncodeJsonHeader(command, out);
  } else {
    EncodeBinaryHeader(command, out);
  }
  const size_t header_size = out.size() - begin - kFramePrefixSize;
  if (header_size > kHeaderLengthMask) {
    out.resize(begin);
    EncodeFrameHeader(WithoutHeader(command), body_size, out);
    return;
  }
  RMQ_ASSERT(body_size <= INT32_MAX - kFramePrefixSize - kHeaderLengthMask);
  StoreFramePrefix(reinterpret_cast<std::byte*>(out.data() + begin), command.header_type,
                   header_size, body_size);
}

std::string EncodeFrame(const RemotingCommand& command) {
  std::string out;
  EncodeFrameHeader(command, command.body.size(), out);
  out.append(command.body.text());
  return out;
}

}  // namespace rmq::wire
