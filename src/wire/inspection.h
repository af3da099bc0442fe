// An inspection is a look into a part of one of our servers for which Apache has no request. A
// request asks for it with the field `inspect`; an answer that is one has the field, too. Apache's
// servers pass over it. Rule CONSOLE-31.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

inline constexpr std::string_view kInspectField = "inspect";
// Of GET_BROKER_RUNTIME_INFO. With the fields `topic` and `queueId`, the store's has that queue's
// files.
inline constexpr std::string_view kInspectStore = "store";
inline constexpr std::string_view kInspectTransactions = "transactions";
// Of GET_KVLIST_BY_NAMESPACE: the answer is a list of names.
inline constexpr std::string_view kInspectNamespaces = "namespaces";

struct InspectedFile {
  std::string name;
  int64_t size_bytes = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("name", name);
    v.Field("size", size_bytes);
  }
};

struct InspectedDirectory {
  std::string kind;  // commitlog, index or consumequeue
  std::string path;
  int64_t file_count = 0;
  std::vector<InspectedFile> files;  // the last 100, by name

  template <typename V>
  void Fields(V& v) {
    v.Field("kind", kind);
    v.Field("path", path);
    v.Field("count", file_count);
    v.Field("files", files);
  }
};

struct InspectedStore {
  // Positions in the log.
  int64_t min = 0;
  int64_t written = 0;
  int64_t flushed = 0;
  int64_t readable = 0;
  int64_t indexed = 0;
  std::vector<InspectedDirectory> directories;

  template <typename V>
  void Fields(V& v) {
    v.Field("min", min);
    v.Field("written", written);
    v.Field("flushed", flushed);
    v.Field("readable", readable);
    v.Field("indexed", indexed);
    v.Field("directories", directories);
  }
};

// The answer is a list of the 50 oldest that are open, from the offset in the field `from` on.
struct InspectedTransaction {
  int64_t offset = 0;  // in RMQ_SYS_TRANS_HALF_TOPIC
  int32_t checks = 0;  // since this broker has become the master

  template <typename V>
  void Fields(V& v) {
    v.Field("offset", offset);
    v.Field("checks", checks);
  }
};

}  // namespace rmq::wire
