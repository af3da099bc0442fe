// NoteFile is the format of a small file that a store keeps beside its messages and can do without:
// `damage` and `deletions`. A file that can't be read is as good as none (CONFIG-FILE-1).
#pragma once

#include <string>
#include <string_view>

#include "base/result.h"
#include "runtime/replace_file.h"

namespace rmq::store {

template <typename Value>
struct NoteFile {
  std::string_view name;
  std::string (*encode)(const Value&);
  Result<Value> (*decode)(std::string_view);

  // Leaves `value` as it is if there is no file to be read.
  Result<void> Load(Context& ctx, runtime::Log& log, runtime::Directory& directory,
                    Value& value) const {
    return runtime::LoadDispensableFile(ctx, log, directory, name,
                                        [&](std::string_view text) -> Result<void> {
                                          RMQ_TRY(value, decode(text));
                                          return {};
                                        });
  }

  // Durable when it returns. Nothing happens unless `changed`, which is false afterwards if nothing
  // has changed meanwhile.
  Result<void> Save(Context& ctx, runtime::Directory& directory, const Value& value,
                    bool& changed) const {
    if (!changed) return {};
    changed = false;
    Result<void> saved = runtime::ReplaceFile(ctx, directory, name, encode(value));
    if (!saved.has_value()) changed = true;
    return saved;
  }
};

}  // namespace rmq::store
