// ChecksumFiles owns the directory `checksums`, which has the PageChecksums of queues and index.
//
//   checkpoint-1, checkpoint-2     all checksums as of one checkpoint, which names one of the two
//   queues/{topic}/{id}/{file}     sealed checksums of a complete ConsumeQueue file
//   index/{file}                   those of a full IndexFile
//
// The checkpoint has the CRC of its file, and that file has the CRCs of the sealed ones. A program
// that writes a checkpoint of its own so drops all checksums. Pages whose checksums are lost are
// made anew from the log, with a warning. Rules: spec/store/checksums.md.
//
// Belongs to MessageStore's executor. One Save at a time; any fiber may make the other calls.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/result.h"
#include "runtime/file_system.h"
#include "runtime/log.h"
#include "store/files/checkpoint.h"
#include "store/files/page_checksums.h"

namespace rmq::store {

class ChecksumFiles {
 public:
  // What ConsumeQueueStore and IndexService have encoded. Empty: they have saved nothing.
  struct Saved {
    std::string queues;
    std::string index;
    bool is_lost = false;  // The file is missing, corrupt or unreadable.
  };

  ChecksumFiles(runtime::FileSystem& files, runtime::Log& log, std::string path)
      : files_(files), log_(log), path_(std::move(path)) {}

  // Reads the file that a checkpoint names. Changes no file.
  Result<Saved> Load(Context& ctx, Checkpoint::Checksums named);
  // Durable when it returns. The file that the checkpoint on the disk names stays as it is.
  Result<Checkpoint::Checksums> Save(Context& ctx, const Saved& saved);
  // The checkpoint on the disk now names the result of a Save.
  void NoteNamed(Checkpoint::Checksums named) { named_ = named; }
  // Empty: it names no good file.
  [[nodiscard]] std::optional<Checkpoint::Checksums> named() const { return named_; }

  // `folder` is a path below this directory. The calls take copies, because they suspend.

  // Returns `checksums`, sealed and not loaded. REQUIRES: they are loaded and not empty.
  Result<PageChecksums> Seal(Context& ctx, std::string_view folder, std::string_view name,
                             PageChecksums checksums);
  // Returns `sealed`, loaded. If their file is missing, corrupt or unreadable, each of the
  // `page_count` pages gets a wrong checksum, so that it is repaired.
  Result<PageChecksums> LoadSealed(Context& ctx, std::string_view folder, std::string_view name,
                                   PageChecksums sealed, size_t page_count);
  // Removes the files of `folder` whose names sort in front of `first_kept`. No checkpoint needs
  // them, so a failure is ignored.
  void RemoveBefore(Context& ctx, std::string_view folder, std::string_view first_kept);
  // The same for all files, for `folder` itself, and for its parent if that is empty then.
  void RemoveFolder(Context& ctx, std::string_view folder);

 private:
  Result<std::optional<std::string>> ReadVerified(Context& ctx, const std::string& path,
                                                  uint32_t crc);
  Result<void> Overwrite(Context& ctx, const std::string& folder, std::string_view name,
                         std::string_view contents);
  bool RemoveFiles(Context& ctx, std::string_view folder,
                   std::optional<std::string_view> first_kept);

  runtime::FileSystem& files_;
  runtime::Log& log_;
  const std::string path_;
  std::optional<Checkpoint::Checksums> named_;
};

}  // namespace rmq::store
