#include "benchmarks/store/raw_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace rmq::bench_store {
namespace {

Result<void> Checked(bool done, std::string_view what) {
  if (done) return {};
  return Fail(ErrorCode::kIoError, fmt::format("{}: {}", what, ::strerrorname_np(errno)));
}

}  // namespace

Result<RawFile> RawFile::Make(const std::string& path, int64_t size) {
  RawFile file(::open(path.c_str(), O_RDWR | O_CREAT | O_TRUNC | O_CLOEXEC, 0644));
  RMQ_TRY(Checked(file.fd_ >= 0, path));
  RMQ_TRY(Checked(::fallocate(file.fd_, 0, 0, size) == 0, "fallocate"));
  RMQ_TRY(Checked(::fsync(file.fd_) == 0, "fsync"));
  return file;
}

Result<RawFile> RawFile::Open(const std::string& path) {
  RawFile file(::open(path.c_str(), O_RDWR | O_CLOEXEC));
  RMQ_TRY(Checked(file.fd_ >= 0, path));
  return file;
}

RawFile::~RawFile() {
  if (fd_ >= 0) ::close(fd_);
}

Result<void> RawFile::Write(int64_t at, int64_t size, int64_t chunk) {
  buffer_.resize(static_cast<size_t>(chunk), std::byte{'x'});
  for (const int64_t end = at + size; at < end;) {
    const auto count = static_cast<size_t>(std::min(chunk, end - at));
    const ssize_t written = ::pwrite(fd_, buffer_.data(), count, at);
    RMQ_TRY(Checked(written > 0, "pwrite"));
    at += written;
  }
  return {};
}

Result<void> RawFile::Sync() {
  return Checked(::fdatasync(fd_) == 0, "fdatasync");
}

Result<void> RawFile::Read(int64_t at, int64_t size, int64_t chunk) {
  buffer_.resize(static_cast<size_t>(chunk));
  for (const int64_t end = at + size; at < end;) {
    const auto count = static_cast<size_t>(std::min(chunk, end - at));
    const ssize_t read = ::pread(fd_, buffer_.data(), count, at);
    RMQ_TRY(Checked(read > 0, "pread"));
    at += read;
  }
  return {};
}

Result<void> RawFile::LeaveCache(int64_t size) {
  return Checked(::posix_fadvise(fd_, 0, size, POSIX_FADV_DONTNEED) == 0, "fadvise");
}

}  // namespace rmq::bench_store
