// Node is one broker as a member of its group: what the parts of replication share.
//
//   MasterSlave or DLedger ── decides the role ──► Shifts ──► the broker serves
//        │ as a replica                 │ as the master
//   LogCopier ──── Link ────► another node's LogServer ──► Replicas ──► confirms the log
//
// The broker owns it and is its Host. Belongs to the store's executor. Calls with a Context fail
// with it, and with the errors of the disk or the Link. Rules: spec/ha/.
#pragma once

#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "ha/epochs.h"
#include "ha/link.h"
#include "ha/options.h"
#include "ha/replicas.h"
#include "ha/shifts.h"
#include "runtime/runtime.h"
#include "store/message_store.h"

namespace rmq::ha {

// Another broker of the same name.
struct Member {
  int64_t broker_id = 0;
  std::string address;     // for clients; empty: not known
  std::string ha_address;  // for replication
  bool java = false;       // Apache's broker, which speaks its own wire alone
  History java_log;        // of such a master; it has no epochs
};

// What replication needs of its broker.
class Host {
 public:
  virtual ~Host() = default;
  // Those that NameServers know and that answer.
  virtual std::vector<Member> FindMembers(Context& ctx) = 0;
  // Two members with one state id derive the same tables from the same log (META-8).
  virtual int64_t StateId() const = 0;
  // The tables with their state id, for InstallSnapshot at another member. That is durable when it
  // returns.
  virtual Bytes TakeSnapshot(Context& ctx) = 0;
  virtual Result<void> InstallSnapshot(Context& ctx, std::string_view snapshot) = 0;
  // More of the log may be committed.
  virtual void Committed() = 0;
  // What consumers have committed at a slave, for TakeUnloggedOffsets at its master (HA-43).
  virtual Bytes UnloggedOffsets() const = 0;
  virtual Result<void> TakeUnloggedOffsets(std::string_view offsets) = 0;
  // Keeps the tables as a master of Apache's has them, until `ctx` ends.
  virtual void FollowJavaTables(Context& ctx, const Member& master) = 0;
  // Forgets, durably, what rests on the end of the log. Between shifts.
  virtual Result<void> LogWillBeCut(Context& ctx) = 0;
  // The configuration says master, and another broker has been promoted.
  virtual void Fenced() = 0;
  // With DLedger: the members in the log may be others than before.
  virtual void MembersChanged() = 0;
};

// config/replica.json (HA-11). A broker that never had a replica has none.
struct Note {
  std::vector<Epoch> epochs;
  int64_t term = 0;
  std::string voted_for;          // DLedger
  bool whole = false;             // likewise
  raft::Ids shown_voters;         // likewise
  bool knows_term = false;        // likewise: `term` is no less than any that it has voted in
  std::set<std::string> members;  // without DLedger: where others were found last
  bool was_slave = false;
  bool promoted = false;  // and has not served yet
  bool fenced = false;
  // A master does not serve before a replica has answered, and its log is at least so long.
  std::optional<int64_t> owed_until;
  bool operator==(const Note&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("epochs", epochs);
    v.Field("fenced", fenced);
    v.Field("knowsTerm", knows_term);
    v.Field("members", members);
    v.Field("owedUntil", owed_until);
    v.Field("promoted", promoted);
    v.Field("shownVoters", shown_voters);
    v.Field("term", term);
    v.Field("votedFor", voted_for);
    v.Field("wasSlave", was_slave);
    v.Field("whole", whole);
  }
};

struct Identity {
  std::string group;      // the same for all members
  std::string member;     // dLegerSelfId, or the address for clients
  int64_t broker_id = 0;  // as a replica; 0: it takes one that is free
};

class Node {
 public:
  // All but `who` outlive it.
  Node(runtime::Runtime& world, store::MessageStore& own_store, const Options& chosen, Host& broker,
       Identity who)
      : runtime(world),
        store(own_store),
        log(own_store.log()),
        options(chosen),
        host(broker),
        identity(std::move(who)),
        replicas(log, chosen) {}

  // Reads the note below `store_root`.
  Result<void> Load(Context& ctx, const std::string& store_root);
  // Makes the note durable as it is now.
  Result<void> Save(Context& ctx);

  History history() const;
  // Begins an epoch in note.term at the end of the log, durably; `members` if they change with it.
  // After a failure the note may have the epoch, and the disk not.
  Result<void> BeginEpoch(Context& ctx, std::optional<raft::Members> members = {});
  // A question with this node's name and term.
  Question Asking(Ask ask) const;
  // One question over a connection of its own.
  Result<Reply> AskOnce(Context& ctx, std::string_view address, const Question& question,
                        nanoseconds silence);
  // Stops being the master, at once: puts fail, replicas are refused.
  void Resign();
  // Logs `text` as a warning unless it was the last one.
  void Complain(std::string text);

  // No replica has a use for the log in front of this.
  CommitLogOffset OldestNeeded() const;

  runtime::Runtime& runtime;
  store::MessageStore& store;
  store::ReplicatedLog& log;
  const Options& options;
  Host& host;
  Identity identity;
  Note note;
  Shifts shifts;
  Replicas replicas;
  bool leads = false;  // replicas may follow it
  // A leader begins an epoch within its term. No replica gets a byte meanwhile (DLEDGER-13).
  std::optional<Tick> changing_since;
  uint64_t cut_count = 0;  // odd while the log is being cut

  // The master that is being copied.
  struct Source {
    std::string address;
    CommitLogOffset end;
    Tick heard;
  };
  std::optional<Source> source;
  Pace copying;
  CommitLogOffset source_begin;  // of the last one's log

 private:
  std::unique_ptr<runtime::Directory> directory_;
  Note saved_;
  runtime::Mutex saving_;
  std::string complaint_;
};

// What decides a node's role: MasterSlave or DLedger.
class Protocol {
 public:
  virtual ~Protocol() = default;
  // Runs until Stop. `ctx` is not cancelled before: a cut of the log must not end half-way.
  virtual void Run(Context& ctx) = 0;
  virtual void Stop() = 0;
  // Sees each question before the LogServer replies, and fills in its own part.
  virtual Result<void> OnQuestion(Context& ctx, const Question& question, Reply& reply) = 0;
  // The addresses of the other members, as far as they are known.
  virtual std::vector<std::string> Others() const = 0;
  // brokerRole has changed.
  virtual void RoleChanged() = 0;
};

}  // namespace rmq::ha
