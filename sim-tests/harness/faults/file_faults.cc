#include "harness/faults/file_faults.h"

#include <fmt/format.h>

#include <utility>
#include <vector>

namespace rmq::simtest {
namespace {

class FileWithFaults final : public runtime::File {
 public:
  FileWithFaults(std::unique_ptr<runtime::File> file, std::string path,
                 const FileFaults::BeforeOperation& before)
      : file_(std::move(file)), path_(std::move(path)), before_(before) {}

  Result<size_t> ReadAt(Context& ctx, uint64_t at, std::span<std::byte> into) override {
    RMQ_TRY(before_({"read", path_, at, into.size()}));
    return file_->ReadAt(ctx, at, into);
  }
  void Prefetch(std::span<const runtime::FileRange> ranges) override { file_->Prefetch(ranges); }
  Result<size_t> WriteAt(Context& ctx, uint64_t at, std::span<const Slice> from) override {
    RMQ_TRY(before_({"write", path_, at}));
    return file_->WriteAt(ctx, at, from);
  }
  Result<void> Allocate(Context& ctx, uint64_t at, uint64_t length) override {
    return file_->Allocate(ctx, at, length);
  }
  Result<void> Truncate(Context& ctx, uint64_t size) override { return file_->Truncate(ctx, size); }
  Result<void> SyncData(Context& ctx) override { return file_->SyncData(ctx); }
  Result<void> SyncAll(Context& ctx) override { return file_->SyncAll(ctx); }
  Result<uint64_t> Size(Context& ctx) override { return file_->Size(ctx); }
  Result<nanoseconds> ModificationTime(Context& ctx) override {
    return file_->ModificationTime(ctx);
  }

 private:
  const std::unique_ptr<runtime::File> file_;
  const std::string path_;
  const FileFaults::BeforeOperation& before_;
};

class DirectoryWithFaults final : public runtime::Directory {
 public:
  DirectoryWithFaults(std::unique_ptr<runtime::Directory> directory,
                      const FileFaults::BeforeOperation& before)
      : directory_(std::move(directory)), before_(before) {}

  Result<std::unique_ptr<runtime::File>> Open(Context& ctx, std::string_view name,
                                              runtime::OpenMode mode) override {
    RMQ_TRY(auto file, directory_->Open(ctx, name, mode));
    return std::make_unique<FileWithFaults>(std::move(file), fmt::format("{}/{}", path(), name),
                                            before_);
  }
  Result<std::unique_ptr<runtime::Directory>> OpenDirectory(Context& ctx, std::string_view name,
                                                            bool create) override {
    RMQ_TRY(auto below, directory_->OpenDirectory(ctx, name, create));
    return std::make_unique<DirectoryWithFaults>(std::move(below), before_);
  }
  Result<void> Rename(Context& ctx, std::string_view from, runtime::Directory& to,
                      std::string_view name) override {
    return directory_->Rename(ctx, from, *static_cast<DirectoryWithFaults&>(to).directory_, name);
  }
  void TakeOverRights(Context& ctx, std::string_view name, std::string_view model) override {
    directory_->TakeOverRights(ctx, name, model);
  }
  Result<void> Remove(Context& ctx, std::string_view name) override {
    RMQ_TRY(before_({"remove", fmt::format("{}/{}", path(), name)}));
    return directory_->Remove(ctx, name);
  }
  Result<std::vector<runtime::DirectoryEntry>> List(Context& ctx) override {
    return directory_->List(ctx);
  }
  Result<void> Sync(Context& ctx) override { return directory_->Sync(ctx); }
  Result<void> SyncFileSystem(Context& ctx) override { return directory_->SyncFileSystem(ctx); }
  Result<std::unique_ptr<runtime::FileLock>> Lock(Context& ctx, std::string_view name) override {
    return directory_->Lock(ctx, name);
  }
  [[nodiscard]] const std::string& path() const override { return directory_->path(); }

 private:
  const std::unique_ptr<runtime::Directory> directory_;
  const FileFaults::BeforeOperation& before_;
};

}  // namespace

Result<std::unique_ptr<runtime::Directory>> FileFaults::OpenDirectory(Context& ctx,
                                                                      std::string_view path,
                                                                      bool create) {
  RMQ_TRY(auto directory, files_.OpenDirectory(ctx, path, create));
  return std::make_unique<DirectoryWithFaults>(std::move(directory), before_);
}

}  // namespace rmq::simtest
