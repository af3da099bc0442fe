// DeadLetterFile keeps the DeadLetterMarks of one cluster in the Console's directory, and drops the
// marks of messages that are gone. Belongs to a LiveCluster. One executor. Rule CONSOLE-58.
#pragma once

#include <set>
#include <string>

#include "client/client_instance.h"
#include "client/message.h"
#include "console/dead_letter_marks.h"
#include "runtime/mutex.h"

namespace rmq::console {

class DeadLetterFile {
 public:
  // Without a directory the marks end with the process.
  DeadLetterFile(client::ClientInstance& client, const std::string& cluster, std::string directory);

  // kInvalidArgument names the file.
  Result<void> Load(Context& ctx);
  // Drops outdated marks, and stores what an earlier Save could not. Call it for each new State.
  void Tidy(Context& ctx, const State& state);

  // Drops the outdated marks of a topic. While the guard lives, only its owner changes marks.
  Result<runtime::Mutex::Guard> Lock(Context& ctx, const State& state, std::string_view topic);
  // Both REQUIRE the guard of Lock.
  void Set(const client::MessageExt& message, DeadLetterMark mark);
  Result<void> Save(Context& ctx);

  [[nodiscard]] DeadLetterMark Find(const client::MessageExt& message) const;
  [[nodiscard]] const DeadLetterMarks& marks() const { return marks_; }

 private:
  // Drops the marks of a queue if its master no longer has their anchor.
  void Verify(Context& ctx, const State& state, const DeadLetterMarks::Key& key);
  [[nodiscard]] std::vector<DeadLetterMarks::Key> Keys() const;

  client::ClientInstance& client_;
  const std::string directory_;
  const std::string file_;
  DeadLetterMarks marks_;
  std::set<DeadLetterMarks::Key> unverified_;  // since they were loaded
  bool unsaved_ = false;
  runtime::Mutex changing_;
};

}  // namespace rmq::console
