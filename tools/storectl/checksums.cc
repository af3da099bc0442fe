#include "storectl/checksums.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <string_view>

namespace rmq::storectl {
namespace {

// Takes fields from the front of some bytes. Behind their end, fields are empty or 0.
class Fields {
 public:
  explicit Fields(std::string_view bytes) : rest_(bytes) {}

  std::string_view Text(uint64_t size) {
    const std::string_view taken = rest_.substr(0, size);
    rest_.remove_prefix(taken.size());
    return taken;
  }
  uint64_t Unsigned(size_t size) {
    const std::string_view taken = Text(size);
    return taken.size() == size ? BigEndian(taken, 0, size) : 0;
  }
  [[nodiscard]] bool empty() const { return rest_.empty(); }

 private:
  std::string_view rest_;
};

class ChecksumComparison {
 public:
  explicit ChecksumComparison(const StoreFiles& files) : files_(files) {}

  std::vector<std::string> Run() {
    CompareWithCheckpoint();
    ComparePrimaryFile();
    CompareReplicaFile();
    return wrong_;
  }

 private:
  void CompareWithCheckpoint() {
    constexpr size_t kNameAt = 152;
    const std::string_view page = Contents("checkpoint").value_or("");
    const std::optional<CheckpointPage> checkpoint = ReadCheckpointPage(page);
    if (!checkpoint.has_value() || !checkpoint->ours || page.size() < kNameAt + 8 ||
        Int64(page, kNameAt) == 0) {
      return;
    }
    Fields all(Verified(fmt::format("checksums/checkpoint-{}", BigEndian(page, kNameAt, 4)),
                        BigEndian(page, kNameAt + 4, 4)));
    if (all.Text(8) != "rmq-ck-1") return;
    CompareQueues(Fields(all.Text(all.Unsigned(8))));
    CompareIndexFiles(Fields(all.Text(all.Unsigned(8))));
  }

  // STATE-10.
  void ComparePrimaryFile() {
    constexpr size_t kPage = 4096;
    const std::optional<std::string_view> file = Contents("config/primary");
    for (size_t number = 0; file.has_value() && number < 2; ++number) {
      std::string copy;
      for (size_t at = number * kPage; at < file->size(); at += 2 * kPage)
        copy += file->substr(at, kPage);
      Fields fields(copy);
      const bool has_magic = fields.Text(8) == "rmq-pr-1";
      const uint64_t crc = fields.Unsigned(4);
      const uint64_t json_size = Fields(fields).Unsigned(4);
      if (has_magic && Crc32(fields.Text(12 + json_size)) == crc) continue;
      wrong_.push_back(fmt::format("config/primary: copy {} has a wrong checksum", number));
    }
  }

  // HA-19. Only releases up to 0.4.0 wrote this file, and those before 0.3 without a checksum.
  void CompareReplicaFile() {
    const std::string_view text = Contents("config/replica.json").value_or("");
    if (!text.contains("\"checksum\":") && !text.contains("rmq-crc-")) return;
    const std::string_view rest = text.substr(text.find(',') + 1);
    if (text == fmt::format("{{\n\t\"checksum\":\"rmq-crc-{:08x}\",{}", Crc32(rest), rest)) return;
    wrong_.emplace_back("config/replica.json has a wrong checksum");
  }

  [[nodiscard]] std::optional<std::string_view> Contents(const std::string& path) const {
    const auto file = files_.find(path);
    return file == files_.end() ? std::nullopt : std::optional(file->second);
  }

  // Empty if the file is of no use.
  std::string_view Verified(const std::string& path, uint64_t crc) {
    const std::optional<std::string_view> contents = Contents(path);
    if (contents.has_value() && Crc32(*contents) == crc) return *contents;
    wrong_.push_back(path + (contents.has_value() ? " has a wrong checksum" : " is missing"));
    return {};
  }

  // Those of the file `path`, which may have expired.
  Fields TakeChecksums(Fields& from, const std::string& path, const std::string& sealed_path) {
    const uint64_t count = from.Unsigned(4);
    if (count != 0xffffffff) return Fields(from.Text(4 * count));
    const uint64_t crc = from.Unsigned(4);
    return Fields(files_.contains(path) ? Verified(sealed_path, crc) : "");
  }

  // The bytes [from, to) of a file, with the next of `checksums` for each page.
  void ComparePages(const std::string& path, uint64_t from, uint64_t to, uint64_t page_size,
                    Fields& checksums) {
    const std::optional<std::string_view> bytes = Contents(path);
    for (uint64_t at = from; bytes.has_value() && at < to && !checksums.empty(); at += page_size) {
      const uint64_t crc = checksums.Unsigned(4);
      const std::string_view page =
          bytes->substr(std::min<uint64_t>(at, bytes->size()), std::min(page_size, to - at));
      if (crc == 0 || Crc32(page) == crc) continue;
      wrong_.push_back(fmt::format("{}: the page at byte {} has a wrong checksum", path, at));
    }
  }

  void CompareQueues(Fields from) {
    const uint64_t file_size = from.Unsigned(4) * kUnitSize;
    const uint64_t page_size = from.Unsigned(4) * kUnitSize;
    while (!from.empty()) {
      const std::string_view topic = from.Text(from.Unsigned(2));
      const uint64_t queue_id = from.Unsigned(4);
      const uint64_t end = from.Unsigned(8) * kUnitSize;
      for (Fields files(from.Text(from.Unsigned(4))); !files.empty();) {
        const uint64_t begin = files.Unsigned(8) * file_size;
        const std::string name = fmt::format("{}/{}/{:020}", topic, queue_id, begin);
        const std::string path = "consumequeue/" + name;
        Fields checksums = TakeChecksums(files, path, "checksums/queues/" + name);
        ComparePages(path, 0, std::min(file_size, end - std::min(end, begin)), page_size,
                     checksums);
      }
    }
  }

  void CompareIndexFiles(Fields from) {
    const uint64_t slots_end = kIndexHeaderSize + 4 * from.Unsigned(4);
    const uint64_t page_entries = std::clamp<uint64_t>(from.Unsigned(4) / 4, 1, 256);
    while (!from.empty()) {
      const std::string path = fmt::format("index/{}", from.Text(17));
      const std::string_view header = from.Text(kIndexHeaderSize);
      Fields checksums = TakeChecksums(from, path, "checksums/" + path);
      if (header.size() < kIndexHeaderSize) return;
      if (!Contents(path).value_or(header).starts_with(header)) {
        wrong_.push_back(path + ": the header differs from the checkpoint's copy");
      }
      ComparePages(path, kIndexHeaderSize, slots_end, 4096, checksums);
      ComparePages(path, slots_end + kIndexEntrySize,
                   slots_end + ReadIndexHeader(header).next_entry * kIndexEntrySize,
                   page_entries * kIndexEntrySize, checksums);
    }
  }

  const StoreFiles& files_;
  std::vector<std::string> wrong_;
};

}  // namespace

std::vector<std::string> WrongChecksums(const StoreFiles& files) {
  return ChecksumComparison(files).Run();
}

}  // namespace rmq::storectl
