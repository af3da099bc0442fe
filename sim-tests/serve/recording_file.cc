#include "serve/recording_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include <array>
#include <cerrno>
#include <cstring>
#include <utility>

#include "base/version.h"
#include "replay/run_record.h"
#include "wire/binary_reader.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"

namespace rmq::simtest {
namespace {

constexpr int kRecordingFormat = 1;
constexpr char kSetupFrame = 'S';
constexpr char kInputFrame = 'I';
constexpr char kEndingFrame = 'E';
constexpr size_t kFrameHeadBytes = 8;  // size and checksum
constexpr size_t kInputFieldBytes = 19;
constexpr size_t kEndingBytes = 28;
constexpr uint32_t kLargestFrame = 16 << 20;
constexpr size_t kFlushBytes = 64 << 10;

std::string VersionLine() {
  return fmt::format("version {}, format {}", kVersion, kRecordingFormat);
}

uint32_t ShortHash(sim::Simulation& sim) {
  return static_cast<uint32_t>(sim.hash().value().low);
}

wire::BinaryReader FieldsOf(std::string_view bytes) {
  return {AsBytes(bytes).data(), 0, bytes.size()};
}

bool ReadMagic(std::istream& file) {
  std::string magic(kServedRecordingMagic.size(), '\0');
  file.read(magic.data(), std::ssize(magic));
  return magic == kServedRecordingMagic;
}

std::unexpected<Error> IsCut() {
  return Fail(ErrorCode::kCorruption,
              "the served run is cut off: rmq-sim was killed, or the file was not copied whole");
}

}  // namespace

Ending EndingOf(sim::Simulation& sim, int signal) {
  return {.hash = sim.hash().value(), .steps = sim.scheduler().steps(), .signal = signal};
}

bool IsServedRecording(const std::string& path) {
  std::ifstream file(path, std::ios::binary);
  std::string begin(kServedRecordingMagic.size(), '\0');
  file.read(begin.data(), std::ssize(begin));
  begin.resize(static_cast<size_t>(file.gcount()));
  return !begin.empty() && kServedRecordingMagic.starts_with(begin);
}

RecordingWriter::RecordingWriter(OwnedDescriptor file) : file_(std::move(file)) {
  buffer_.reserve(2 * kFlushBytes);
}

Result<RecordingWriter> RecordingWriter::Create(const std::string& path, const ServedSetup& setup) {
  const auto fail = [&](int error) {
    return Fail(ErrorCode::kIoError, fmt::format("{}: {}", path, std::strerror(error)));
  };
  OwnedDescriptor file(::open(path.c_str(), O_WRONLY | O_CREAT | O_CLOEXEC, S_IRUSR | S_IWUSR));
  struct stat status{};
  if (file.get() < 0 || ::fstat(file.get(), &status) != 0) return fail(errno);
  if (S_ISREG(status.st_mode)) {
    if (::flock(file.get(), LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
      return Fail(ErrorCode::kAlreadyExists,
                  fmt::format("{}: another run writes it; name another file with --save", path));
    }
    if (::ftruncate(file.get(), 0) != 0) return fail(errno);
  }
  RecordingWriter writer(std::move(file));
  writer.buffer_ += fmt::format("{}{}\n", kServedRecordingMagic, VersionLine());
  writer.AddFrame(kSetupFrame, wire::ToJson(setup, wire::kStandardJson), {});
  writer.Flush();
  if (writer.error_ != 0) return fail(writer.error_);
  return writer;
}

void RecordingWriter::Add(sim::Simulation& sim, const Input& input) {
  std::string fields;
  AppendBigEndian(fields, sim.Now().ns);
  AppendBigEndian(fields, ShortHash(sim));
  AppendBigEndian(fields, std::to_underlying(input.kind));
  AppendBigEndian(fields, input.connection);
  AppendBigEndian(fields, input.port);
  AddFrame(kInputFrame, fields, input.bytes);
  if (buffer_.size() >= kFlushBytes) Flush();
}

void RecordingWriter::Finish(const Ending& ending) {
  std::array<std::byte, kEndingBytes> fields{};
  StoreBigEndian(&fields[0], ending.hash.high);
  StoreBigEndian(&fields[8], ending.hash.low);
  StoreBigEndian(&fields[16], ending.steps);
  StoreBigEndian(&fields[24], ending.signal);
  AddFrame(kEndingFrame, AsText(fields), {});
  Flush();
}

void RecordingWriter::AddFrame(char kind, std::string_view fields, std::string_view bytes) {
  const std::array parts = {std::string_view(&kind, 1), fields, bytes};
  const auto size = static_cast<uint32_t>(1 + fields.size() + bytes.size());
  uint32_t checksum = 0;
  for (const std::string_view part : parts) {
    if (!part.empty()) checksum = wire::Crc32(checksum, AsBytes(part));
  }
  AppendBigEndian(buffer_, size);
  AppendBigEndian(buffer_, checksum);
  for (const std::string_view part : parts) buffer_ += part;
  size_bytes_ += kFrameHeadBytes + size;
}

void RecordingWriter::Flush() {
  for (std::string_view rest = buffer_; !rest.empty() && error_ == 0;) {
    const ssize_t count = ::write(file_.get(), rest.data(), rest.size());
    if (count < 0 && errno != EINTR) error_ = errno;
    if (count > 0) rest.remove_prefix(static_cast<size_t>(count));
  }
  buffer_.clear();
}

Result<std::unique_ptr<RecordedClients>> RecordedClients::Open(const std::string& path) {
  std::unique_ptr<RecordedClients> clients(new RecordedClients(path));
  Result<void> checked = clients->ReadSetup();
  if (checked.has_value()) checked = clients->FindEnding();
  if (!checked.has_value()) return Fail(WithContext(checked.error(), path));
  clients->ReadNextInput();
  return clients;
}

Result<void> RecordedClients::ReadSetup() {
  std::array<char, 100> line{};
  if (!ReadMagic(file_) || !file_.getline(line.data(), line.size()) || file_.eof()) return IsCut();
  if (line.data() != VersionLine()) {
    return Fail(ErrorCode::kInvalidArgument,
                fmt::format("it was recorded by {:?}, and this is {:?}. Only the rmq-sim that has "
                            "recorded a run can replay it",
                            std::string_view(line.data()), VersionLine()));
  }
  RMQ_TRY(const std::string frame, ReadFrame());
  RMQ_TRY(setup_, wire::FromJson<ServedSetup>(std::string_view(frame).substr(1)));
  if (setup_.groups < 1 || setup_.groups > kMostGroups || setup_.fault_interval_ms < 1 ||
      std::ssize(setup_.broker_ports) != int64_t{setup_.groups} * setup_.members()) {
    return Fail(ErrorCode::kCorruption, "the served run describes no cluster");
  }
  return {};
}

Result<void> RecordedClients::FindEnding() {
  const std::streampos first_input = file_.tellg();
  for (;;) {
    RMQ_TRY(const std::string frame, ReadFrame());
    const std::string_view contents = std::string_view(frame).substr(1);
    if (frame.front() == kInputFrame && contents.size() >= kInputFieldBytes) continue;
    if (frame.front() != kEndingFrame || contents.size() != kEndingBytes) {
      return Fail(ErrorCode::kCorruption, "the served run has a frame of an unknown kind");
    }
    wire::BinaryReader fields = FieldsOf(contents);
    ending_.hash.high = fields.Read<uint64_t>();
    ending_.hash.low = fields.Read<uint64_t>();
    ending_.steps = fields.Read<uint64_t>();
    ending_.signal = fields.Read<int32_t>();
    file_.seekg(first_input);
    return {};
  }
}

Result<std::string> RecordedClients::ReadFrame() {
  const std::streamoff at = file_.tellg();
  const auto damaged = [at] {
    return Fail(ErrorCode::kCorruption, fmt::format("the served run is damaged at byte {}", at));
  };
  std::array<char, kFrameHeadBytes> head{};
  if (!file_.read(head.data(), head.size())) return IsCut();
  wire::BinaryReader fields = FieldsOf({head.data(), head.size()});
  const auto size = fields.Read<uint32_t>();
  if (size == 0 || size > kLargestFrame) return damaged();
  std::string frame(size, '\0');
  if (!file_.read(frame.data(), size)) return IsCut();
  if (wire::Crc32(AsBytes(frame)) != fields.Read<uint32_t>()) return damaged();
  return frame;
}

// If the file has changed since Open, the inputs end early, and the run is seen to differ.
void RecordedClients::ReadNextInput() {
  next_.reset();
  const Result<std::string> frame = ReadFrame();
  if (!frame.has_value() || frame->front() != kInputFrame || frame->size() <= kInputFieldBytes) {
    return;
  }
  wire::BinaryReader fields = FieldsOf(std::string_view(*frame).substr(1));
  Placed& next = next_.emplace(Placed{});
  next.at = Tick{fields.Read<int64_t>()};
  next.hash = fields.Read<uint32_t>();
  next.input.kind = static_cast<Input::Kind>(fields.Read<uint8_t>());
  next.input.connection = fields.Read<uint32_t>();
  next.input.port = fields.Read<uint16_t>();
  next.input.bytes = frame->substr(1 + kInputFieldBytes);
}

std::optional<Tick> RecordedClients::AwaitInput(sim::Simulation& sim, Tick next_event) {
  const bool is_due = next_.has_value() && next_->at < next_event;
  if (sim.scheduler().steps() > ending_.steps ||
      (is_due && (next_->at < sim.Now() || next_->hash != ShortHash(sim)))) {
    sim.EndRun();
    return std::nullopt;
  }
  return is_due ? std::optional(next_->at) : std::nullopt;
}

Input RecordedClients::TakeInput(sim::Simulation& /*sim*/) {
  Input input = std::move(next_.value().input);
  ReadNextInput();
  return input;
}

}  // namespace rmq::simtest
