#include "store/files/primary_file.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <span>

#include "base/bytes.h"
#include "runtime/log_event.h"
#include "runtime/remove_file.h"
#include "runtime/replace_file.h"
#include "wire/checksum.h"
#include "wire/json_bean.h"
#include "wire/json_file.h"

namespace rmq::store {
namespace {

constexpr size_t kPrimaryPageSize = 4096;
constexpr size_t kPrimarySparePages = 4;  // of each copy
constexpr uint64_t kLargestPrimaryFile = 256 << 20;

// STATE-10. A copy: 0 magic, 8 CRC of all that follows, 12 size of the JSON, 16 sequence, 24 JSON.
constexpr std::string_view kPrimaryMagic = "rmq-pr-1";
constexpr size_t kPrimaryCrcAt = 8;
constexpr size_t kPrimarySizeAt = 12;
constexpr size_t kPrimarySequenceAt = 16;
constexpr size_t kPrimaryJsonAt = 24;

struct PrimaryCopy {
  uint64_t sequence = 0;  // 0: the copy is bad
  PrimaryState state;
};

// Returns whole pages.
std::string EncodePrimaryCopy(uint64_t sequence, const PrimaryState& state) {
  const std::string json = wire::ToJson(state);
  std::string checked;
  AppendBigEndian(checked, static_cast<uint32_t>(json.size()));
  AppendBigEndian(checked, sequence);
  checked += json;
  std::string copy(kPrimaryMagic);
  AppendBigEndian(copy, wire::Crc32(AsBytes(checked)));
  copy += checked;
  // To write a part of a page, the kernel would have to read it, which fails on a bad sector.
  copy.resize((copy.size() + kPrimaryPageSize - 1) / kPrimaryPageSize * kPrimaryPageSize);
  return copy;
}

PrimaryCopy DecodePrimaryCopy(std::string_view file, size_t number) {
  std::string copy;
  for (size_t at = number * kPrimaryPageSize; at < file.size(); at += 2 * kPrimaryPageSize) {
    copy += file.substr(at, kPrimaryPageSize);
  }
  if (copy.size() < kPrimaryJsonAt || !copy.starts_with(kPrimaryMagic)) return {};
  const size_t size = LoadBigEndian<uint32_t>(AsBytes(copy).data() + kPrimarySizeAt);
  if (size > copy.size() - kPrimaryJsonAt) return {};
  const Slice bytes = AsBytes(copy).first(kPrimaryJsonAt + size);
  if (LoadBigEndian<uint32_t>(bytes.data() + kPrimaryCrcAt) !=
      wire::Crc32(bytes.subspan(kPrimarySizeAt))) {
    return {};
  }
  auto state = wire::FromJsonFile<PrimaryState>(AsText(bytes.subspan(kPrimaryJsonAt)));
  if (!state.has_value()) return {};
  return {.sequence = LoadBigEndian<uint64_t>(bytes.data() + kPrimarySequenceAt),
          .state = *std::move(state)};
}

// Where the byte `at` of the copy `number` lies in the file. REQUIRES: a page begins there.
size_t PlaceInPrimaryFile(size_t number, size_t at) {
  return (2 * at) + (number * kPrimaryPageSize);
}

size_t PrimaryFileSizeFor(std::string_view copy) {
  return 2 * kPrimaryPageSize * ((copy.size() / kPrimaryPageSize) + kPrimarySparePages);
}

// The zeros are written, because a file system may need space to fill a range that is only
// reserved.
std::string LayOutPrimaryFile(std::string_view copy) {
  std::string bytes(PrimaryFileSizeFor(copy), '\0');
  for (size_t at = 0; at < copy.size(); at += kPrimaryPageSize) {
    const std::string_view page = copy.substr(at, kPrimaryPageSize);
    for (const size_t number : {0U, 1U})
      bytes.replace(PlaceInPrimaryFile(number, at), page.size(), page);
  }
  return bytes;
}

Result<void> MakePrimaryFile(Context& ctx, runtime::Directory& directory, std::string_view copy) {
  const std::string bytes = LayOutPrimaryFile(copy);
  Result<void> made =
      runtime::ReplaceFile(ctx, directory, kPrimaryName, bytes, runtime::OldFile::kGoes);
  if (!made.has_value())
    static_cast<void>(runtime::RemoveIfExists(ctx, directory, fmt::format("{}.tmp", kPrimaryName)));
  return made;
}

// On a full disk the spare pages are used up instead.
Result<void> KeepSparePages(Context& ctx, runtime::File& file, std::string_view copy) {
  RMQ_TRY(const uint64_t size, file.Size(ctx));
  if (size >= PrimaryFileSizeFor(copy)) return {};
  const std::string zeros(PrimaryFileSizeFor(copy) - size, '\0');
  Result<void> grown = runtime::WriteFully(ctx, file, size, AsBytes(zeros));
  if (!grown.has_value() && grown.error().code() == ErrorCode::kNoSpace) return {};
  return grown;
}

struct PrimaryBytes {
  std::string bytes;                // A page that can't be read is zeros.
  std::optional<Error> read_error;  // of such a page
};

Result<PrimaryBytes> ReadPrimaryBytes(Context& ctx, runtime::File& file) {
  RMQ_TRY(const uint64_t size, file.Size(ctx));
  PrimaryBytes read{.bytes = std::string(std::min(size, kLargestPrimaryFile), '\0')};
  const auto all = std::as_writable_bytes(std::span(read.bytes));
  if (runtime::ReadFully(ctx, file, 0, all).has_value()) return read;
  for (size_t at = 0; at < all.size(); at += kPrimaryPageSize) {
    const auto page = all.subspan(at, std::min(kPrimaryPageSize, all.size() - at));
    const Result<void> outcome = runtime::ReadFully(ctx, file, at, page);
    if (outcome.has_value()) continue;
    if (outcome.error().code() != ErrorCode::kIoError) return Fail(outcome.error());
    std::ranges::fill(page, std::byte{0});
    read.read_error = outcome.error();
  }
  return read;
}

}  // namespace

std::optional<PrimaryState> DecodePrimaryFile(std::string_view bytes) {
  const std::array copies = {DecodePrimaryCopy(bytes, 0), DecodePrimaryCopy(bytes, 1)};
  const PrimaryCopy& best = *std::ranges::max_element(copies, {}, &PrimaryCopy::sequence);
  return best.sequence == 0 ? std::nullopt : std::optional(best.state);
}

std::string EncodePrimaryFile(const PrimaryState& state) {
  return LayOutPrimaryFile(EncodePrimaryCopy(1, state));
}

Result<void> PrimaryFile::Load(Context& ctx) {
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  if (is_loaded_) return {};
  RMQ_TRY(directory_,
          runtime_.files().OpenDirectory(ctx, store_root_ + "/config", /*create=*/true));
  RMQ_TRY(Read(ctx));
  is_loaded_ = true;
  return {};
}

// STATE-12.
Result<void> PrimaryFile::Read(Context& ctx) {
  auto opened = directory_->Open(ctx, kPrimaryName, runtime::OpenMode::kReadWrite);
  if (!opened.has_value() && opened.error().code() == ErrorCode::kNotFound) return {};
  RMQ_TRY(auto file, std::move(opened));
  // The last process may have died in front of a sync.
  RMQ_TRY(file->SyncData(ctx));
  RMQ_TRY(directory_->Sync(ctx));
  has_durable_name_ = true;
  RMQ_TRY(const PrimaryBytes read, ReadPrimaryBytes(ctx, *file));
  file.reset();

  const std::array copies = {DecodePrimaryCopy(read.bytes, 0), DecodePrimaryCopy(read.bytes, 1)};
  worse_copy_ = copies[1].sequence < copies[0].sequence ? 1 : 0;
  const PrimaryCopy& best = copies.at(1 - worse_copy_);
  const PrimaryCopy& other = copies.at(worse_copy_);
  if (best.sequence == 0) {
    if (read.read_error.has_value()) return Fail(*read.read_error);
    RMQ_LOG_EVENT(log(), kWarn, "store", "store.file-lost",
                  "{}/{}: both copies are corrupt; going on without", directory_->path(),
                  kPrimaryName);
    state_.was_corrupt = true;
    return {};
  }
  state_ = best.state;
  sequence_ = best.sequence;
  if (other.sequence == best.sequence) return {};
  if (other.sequence == 0) {
    RMQ_LOG_EVENT(log(), kWarn, "store", "store.primary-file-repaired",
                  "{}/{}: copy {} is corrupt or torn: it is written again", directory_->path(),
                  kPrimaryName, worse_copy_);
  }
  // A file that was cut short needs space, and a full disk needs a broker that starts.
  Result<void> written = Write(ctx);
  if (!written.has_value() && written.error().code() == ErrorCode::kNoSpace) return {};
  return written;
}

Result<void> PrimaryFile::Update(Context& ctx, const Change& change) {
  RMQ_TRY(Load(ctx));
  RMQ_TRY(const auto busy, busy_.Lock(ctx));
  const PrimaryState before = state_;
  change(state_);
  return state_ == before && !is_unsaved_ ? Result<void>() : Write(ctx);
}

Result<void> PrimaryFile::UpdateUnopened(Context& ctx, const Change& change) const {
  RMQ_TRY(const auto root, runtime_.files().OpenDirectory(ctx, store_root_, /*create=*/false));
  RMQ_TRY(root->OpenDirectory(ctx, "config", /*create=*/false));
  RMQ_TRY(const auto lock, root->Lock(ctx, "lock"));
  // What it reads is outdated once the lock is released.
  return PrimaryFile(runtime_, store_root_).Update(ctx, change);
}

// STATE-11.
Result<void> PrimaryFile::Write(Context& ctx) {
  is_unsaved_ = true;
  const std::string copy = EncodePrimaryCopy(++sequence_, state_);
  auto opened = directory_->Open(ctx, kPrimaryName, runtime::OpenMode::kReadWrite);
  if (!opened.has_value() && opened.error().code() == ErrorCode::kNotFound) {
    RMQ_TRY(MakePrimaryFile(ctx, *directory_, copy));
  } else {
    RMQ_TRY(const auto file, std::move(opened));
    // The directory's sync may have been what failed when the file was made.
    if (!has_durable_name_) RMQ_TRY(directory_->Sync(ctx));
    RMQ_TRY(KeepSparePages(ctx, *file, copy));
    for (int round = 0; round < 2; ++round) {
      for (size_t at = 0; at < copy.size(); at += kPrimaryPageSize) {
        RMQ_TRY(runtime::WriteFully(ctx, *file, PlaceInPrimaryFile(worse_copy_, at),
                                    AsBytes(std::string_view(copy).substr(at, kPrimaryPageSize))));
      }
      RMQ_TRY(file->SyncData(ctx));
      worse_copy_ = 1 - worse_copy_;
    }
  }
  has_durable_name_ = true;
  is_unsaved_ = false;
  return {};
}

}  // namespace rmq::store
