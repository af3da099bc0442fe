// StoreImage is what the files of a store say that nobody has open, read by code that shares
// nothing with src/store and src/wire: an independent witness for I3, "derived state equals a
// rebuild from the CommitLog". ORACLE-14, ORACLE-15, STORECTL-1 to 4 (spec/store/storectl.md).
//
// `storectl verify` makes one of a directory's mapped files, the simulator's oracle one of a
// simulated disk. What can't be read is no error but a finding. Nothing is copied but the positions
// of the messages and the keys of the index: about 100 bytes for each message.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "storectl/formats.h"

namespace rmq::storectl {

// Files by path, relative to the root of the store.
using StoreFiles = std::map<std::string, std::string_view>;
// The views are into `files`.
StoreFiles ViewsOf(const std::map<std::string, std::string>& files);

struct ImageOptions {
  uint32_t index_slots = 0;  // maxHashSlotNum; 0: found out of each index file
  // What another broker than ours leaves, or a killed one: bytes behind the end of the log, queues
  // and index that are behind the log. These are notes then.
  bool lenient = false;
};
// Not lenient if our broker has closed the store cleanly.
ImageOptions OptionsFor(const StoreFiles& files);

class StoreImage {
 public:
  struct Range {
    int64_t from = 0;
    int64_t to = 0;
    bool operator==(const Range&) const = default;
  };

  StoreImage(const StoreFiles& files, ImageOptions options);

  // What is wrong, in words; empty if the queues and the index are exactly what the log says.
  const std::vector<std::string>& findings() const { return findings_; }
  // What is not as it should be, but explained.
  const std::vector<std::string>& notes() const { return notes_; }
  // The parts of the log that the store itself calls lost.
  const std::vector<Range>& known_damage() const { return known_damage_; }

  size_t message_count() const { return starts_.size(); }
  int64_t log_begin() const { return log_begin_; }
  int64_t log_end() const { return log_end_; }
  size_t log_file_count() const { return log_.size(); }
  size_t queue_count() const { return queues_.size(); }
  size_t unit_count() const { return unit_count_; }
  size_t index_file_count() const { return index_file_count_; }
  size_t index_entry_count() const { return index_.size(); }

 private:
  using QueueName = std::pair<std::string, int32_t>;
  struct File {
    int64_t begin = 0;  // of its first byte
    std::string_view bytes;
  };
  struct Queue {
    std::vector<File> files;
    int64_t end = 0;       // of its units
    int64_t expected = 0;  // behind the newest message of the log
    int64_t behind = 0;    // messages that have no unit yet
  };
  using IndexKey = std::pair<int64_t, int32_t>;  // CommitLog offset, hash

  void FindFiles(const StoreFiles& files);
  void FindEnds();
  void ReadKnownDamage(std::string_view json);
  void ReadDeletions(std::string_view json);
  bool WasDeleted(const Record& record) const;
  void ReadLog();
  bool SkipTo(int64_t at, size_t& file, size_t& position);
  bool SkipDamage(size_t& file, size_t& position, const std::string& why);
  bool FindNext(size_t& file, size_t& position) const;
  void CheckBehind(const File& file, size_t from);
  void Count(const Record& record);
  void CompareUnit(const QueueName& name, Queue& queue, const Record& record);
  const Unit* UnitAt(const Queue& queue, int64_t offset, Unit& unit) const;
  const Record* RecordAt(int64_t at, Record& record) const;
  void CheckUnits();
  void ReadIndexFile(const std::string& path, std::string_view bytes);
  void CompareIndex();
  void CheckCheckpoint(const StoreFiles& files);
  void CheckTwin(const StoreFiles& files, const std::string& path);
  void CheckConfig(const StoreFiles& files);
  std::string LogPath(const File& file) const;

  const ImageOptions options_;
  std::vector<File> log_;
  std::map<QueueName, Queue> queues_;
  std::vector<int64_t> starts_;  // of the messages, ascending
  int64_t log_begin_ = 0;
  int64_t log_end_ = 0;
  size_t unit_count_ = 0;
  size_t index_file_count_ = 0;
  int64_t index_begin_ = 0;  // of what the index files are about
  int64_t index_end_ = 0;
  std::vector<IndexKey> index_;     // what a search finds
  std::vector<IndexKey> expected_;  // what the log says
  std::vector<Range> known_damage_;
  std::map<std::string, int64_t> deleted_before_;  // by topic
  std::vector<std::string> findings_;
  std::vector<std::string> notes_;
};

}  // namespace rmq::storectl
