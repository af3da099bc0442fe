// ByteCounts says how many bytes of the log belong to each name. The bytes of a name are kept in a
// few portions, so that its count falls when messages pass the retention time or their file is
// deleted. No I/O. Rule USAGE-3.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::broker {

class ByteCounts {
 public:
  static constexpr size_t kMostPortions = 16;

  // Its messages lie in this file or an earlier one, and were stored at about this time or earlier.
  struct Portion {
    int64_t file = 0;  // the log offset at which the file begins
    int64_t time_ms = 0;
    int64_t bytes = 0;
  };
  using Portions = std::vector<Portion>;  // the oldest first
  struct Horizon {
    int64_t log_begin = 0;
    int64_t expired_ms = 0;  // Messages of this time or earlier have passed the retention time.
  };
  struct Sums {
    int64_t on_disk = 0;
    int64_t retained = 0;  // the part of `on_disk` that is within the retention time
  };
  using ByName = std::map<std::string, Portions, std::less<>>;
  using Texts = std::map<std::string, std::string>;

  [[nodiscard]] const ByName& all() const { return names_; }
  [[nodiscard]] bool empty() const { return names_.empty(); }
  [[nodiscard]] Sums SumsOf(std::string_view name, const Horizon& horizon) const;

  void Add(std::string_view name, const Portion& portion, const Horizon& horizon);
  // Adds what ToTexts has written. It leaves out what can't be read.
  void Add(const Texts& texts, const Horizon& horizon);
  // Forgets the files in front of `log_begin`, and the names that have no others.
  void DropBefore(int64_t log_begin);
  // For each name "FILE:TIME:BYTES", with a blank between two portions.
  [[nodiscard]] Texts ToTexts() const;

 private:
  ByName names_;
  int64_t dropped_before_ = 0;
};

}  // namespace rmq::broker
