// LIST_CHANGES, with which a broker, a NameServer or a controller says who has changed what. It is
// not Apache's. Beans: see json_bean.h. Rules: spec/wire/changes.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace rmq::wire {

// A tool that keeps its own audit log sets this field of its requests to a secret. It recognizes
// its changes by ChangeEntry::origin, which is derived from that secret (CHANGE-8).
inline constexpr std::string_view kChangeOriginField = "changeOrigin";
// This stands in place of a password or a secret setting.
inline constexpr std::string_view kHiddenValue = "(hidden)";

struct ChangedValue {
  std::string name;                   // such as "Topic:orders perm"
  std::optional<std::string> before;  // Empty: it did not exist.
  std::optional<std::string> after;   // Empty: it is deleted.

  template <typename V>
  void Fields(V& v) {
    v.Field("after", after);
    v.Field("before", before);
    v.Field("name", name);
  }
};

// The values that one request changes. Their size is bounded (CHANGE-4).
struct ChangedValues {
  std::vector<ChangedValue> items;
  int64_t omitted_count = 0;  // There was no room for so many more.

  // Notes nothing if the two are equal.
  void Note(std::string_view name, std::optional<std::string_view> before,
            std::optional<std::string_view> after);
  // Notes that a secret was set.
  void NoteSecret(std::string_view name, bool existed);

  template <typename V>
  void Fields(V& v) {
    v.Field("items", items);
    v.Field("omittedCount", omitted_count);
  }
};

// The beginning of `text` and "...", if it is longer than `most_bytes`. No character is split.
std::string AbridgedText(std::string_view text, size_t most_bytes);

struct ChangeEntry {
  std::string id;  // It is unique among all servers.
  int64_t time_ms = 0;
  std::string server;        // "broker-a 10.0.0.1:10911"
  std::string user;          // Empty: the request was not signed.
  std::string on_behalf_of;  // Only in stored entries of releases before 0.5.0.
  std::string source;        // The client's address, also behind a replica or a proxy.
  std::string origin;
  std::string action;   // The name of the request code.
  std::string subject;  // "topic orders perm 4"
  std::string result;   // The name of the response code.
  ChangedValues values;

  template <typename V>
  void Fields(V& v) {
    v.Field("action", action);
    v.Field("id", id);
    v.Field("onBehalfOf", on_behalf_of);
    v.Field("origin", origin);
    v.Field("result", result);
    v.Field("server", server);
    v.Field("source", source);
    v.Field("subject", subject);
    v.Field("time", time_ms);
    v.Field("user", user);
    v.Field("values", values);
  }
};

// A place in one of a server's sequences of entries.
struct ChangePosition {
  std::string sequence;  // A server ignores a position in a sequence that is not its present one.
  int64_t next = 0;

  template <typename V>
  void Fields(V& v) {
    v.Field("next", next);
    v.Field("sequence", sequence);
  }
};

// Where a reader goes on. It passes the cursor of a page unchanged into its next query.
struct ChangeCursor {
  ChangePosition in_memory;
  ChangePosition stored;

  template <typename V>
  void Fields(V& v) {
    v.Field("inMemory", in_memory);
    v.Field("stored", stored);
  }
};

inline constexpr int32_t kMostChangesOfPage = 200;

// The body of LIST_CHANGES.
struct ChangeQuery {
  int64_t since_ms = 0;
  int32_t max_count = kMostChangesOfPage;
  ChangeCursor cursor;

  template <typename V>
  void Fields(V& v) {
    v.Field("cursor", cursor);
    v.Field("maxCount", max_count);
    v.Field("since", since_ms);
  }
};

// The body of its response.
struct ChangePage {
  std::vector<ChangeEntry> changes;
  ChangeCursor cursor;
  bool has_more = false;

  template <typename V>
  void Fields(V& v) {
    v.Field("changes", changes);
    v.Field("cursor", cursor);
    v.Field("more", has_more);
  }
};

}  // namespace rmq::wire
