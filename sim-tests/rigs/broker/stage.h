// The Stage is what the commands of the broker's rig share: the Judge, what the history has drawn
// for itself, and what clients have learned from responses, such as receipt handles.
#pragma once

#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "rigs/broker/judge.h"
#include "wire/message.h"
#include "wire/recovery.h"

namespace rmq::simtest::rigs {

inline constexpr std::string_view kBrokerName = "broker-a";
inline constexpr std::string_view kProducerGroup = "producers";
inline constexpr Ms kTransactionTimeout = 500;
inline constexpr Ms kTransactionCheckInterval = 1500;
inline constexpr int kChecksBeforeGivingUp = 15;
// Polls are held for this long. A response that comes sooner than kLongestBurst was woken.
inline constexpr Ms kPollTime = 600;

// What a history draws before its first command.
struct Setup {
  bool has_access_control = false;
  bool has_message_groups = false;  // in all messages, or in none
  // False: while a lock may be ending, which can take a minute, the other commands go on.
  bool awaits_locks = false;
  // True: transactionCheckMax is not set, so a transaction is given up after 15 checks.
  bool gives_transactions_up = false;
  int64_t log_file_size = 0;
  std::map<std::string, Topic> topics;
  std::map<std::string, Group> groups;
};

struct Stage {
  // The names of Setup.
  static inline const std::vector<std::string> kPlainTopics = {"t0", "t1"};
  static inline const std::string kLiteParent = "parent";
  static inline const std::vector<std::string> kLiteTopics = {"x", "y"};
  static inline const std::vector<std::string> kPullGroups = {"pull0", "pull1"};
  static inline const std::vector<std::string> kPopGroups = {"pop0", "pop1"};
  static inline const std::string kLiteGroup = "lite";
  static inline const std::string kAuditGroup = "audit";
  static inline const std::string kMemberGroup = "members";

  // Where an audit has seen a message.
  struct Place {
    Message message;
    int64_t log_offset = 0;
    Ms store_time = 0;
    int64_t size = 0;  // of its record
    bool operator==(const Place&) const = default;
  };
  struct Half {
    std::string id;
    std::string topic;
    int64_t queue_offset = 0;
    int64_t log_offset = 0;
    Ms last_asked = 0;  // or when the broker could begin to ask
    // BROKER-87: the waits between its checks grow from this time on, or from a later one.
    Ms backoff_from = 0;
    std::optional<Judge::Check> given_up;  // the last check that has named a given-up copy
    std::optional<Ms> first_given_up;      // the first such check since the producer has connected
    bool has_expired = false;              // The log no longer has the half message.
  };
  struct Timer {
    std::string id;
    std::string topic;
    std::string recall_handle;
  };
  struct Handle {
    Delivery delivery;
    std::string text;
    std::string lite_topic;
  };

  // A message that a drain has taken.
  struct Moved {
    Waiting original;
    std::string body;  // of the request that adopts it
  };

  Stage(History& own, Setup drawn)
      : history(own), setup(std::move(drawn)), judge(own, setup.has_access_control) {}

  [[nodiscard]] const Reference& reference() const { return judge.reference(); }
  // The id of the message, with a remark if it is not what its producer has sent.
  [[nodiscard]] std::string IdOf(const wire::StoredMessage& message) const;
  // The messages of a pull, a pop or a search. They are views of `response`.
  std::vector<wire::StoredMessage> MessagesIn(const wire::RemotingCommand& response);
  QueueName DrawQueue(const std::string& topic);
  // Draws the client of a command, and its user.
  Command From(Command command, std::vector<Need> needs);

  // Waits until nothing falls due within the next `span`, and audits what has.
  void Settle(Ms span);
  // Reads all queues and offsets.
  void Audit();
  // Makes client 0 a member of the producer group, which a new connection is not.
  void JoinProducers();

  History& history;
  const Setup setup;
  Judge judge;

  std::map<std::string, ContentPtr> contents;  // by id
  std::vector<Send> repeatable_sends;
  std::vector<Half> halves;
  std::set<std::string> unanswered_halves;       // ids
  std::map<std::string, int64_t> check_numbers;  // of the last check of a transaction, by id
  std::vector<Timer> timers;
  std::vector<Handle> handles;
  std::vector<Delivery> acked;
  bool may_have_new_dead_letters = false;  // A pop since the last fault may have made some.
  std::vector<Moved> moved;
  std::set<std::string> moved_dead_letters;              // by topic and id
  std::map<QueueName, std::map<int64_t, Place>> places;  // by offset
  // The topics whose readers are sent back after a deletion or a loss (BROKER-52), which the
  // reference leaves out.
  std::set<std::string> rewound;
  // A timer that outlasts two hours keeps its log file, also after a recall or a drain.
  bool has_far_timer = false;
  int new_group_count = 0;
  int password = 0;  // the last that the Normal user was given
};

// Each returns nothing if the state offers no such command.
using DrawCommand = std::optional<Command> (*)(Stage&);
std::optional<Command> DrawSend(Stage& stage);
std::optional<Command> DrawBatch(Stage& stage);
std::optional<Command> DrawLaterSend(Stage& stage);
std::optional<Command> DrawHalf(Stage& stage);
std::optional<Command> DrawRepeatedSend(Stage& stage);
std::optional<Command> DrawEndOfTransaction(Stage& stage);
std::optional<Command> DrawRecall(Stage& stage);

std::optional<Command> DrawPull(Stage& stage);
std::optional<Command> DrawCommit(Stage& stage);
std::optional<Command> DrawSendBack(Stage& stage);
std::optional<Command> DrawLock(Stage& stage);
std::optional<Command> DrawUnlock(Stage& stage);
std::optional<Command> DrawMembership(Stage& stage);

std::optional<Command> DrawPop(Stage& stage);
std::optional<Command> DrawLitePop(Stage& stage);
std::optional<Command> DrawLiteSubscription(Stage& stage);
std::optional<Command> DrawAck(Stage& stage);
std::optional<Command> DrawChangeOfLease(Stage& stage);

std::optional<Command> DrawTopicChange(Stage& stage);
std::optional<Command> DrawPurge(Stage& stage);
std::optional<Command> DrawGroupChange(Stage& stage);
std::optional<Command> DrawUserChange(Stage& stage);
std::optional<Command> DrawAdoption(Stage& stage);

// These take several requests, one after the other.
void LookUpMessages(Stage& stage);
void ResetOffsets(Stage& stage);
void RecoverTopic(Stage& stage);
std::vector<wire::Recoverable> ListRecoverable(Stage& stage);
// Recovers each entry that is not among `known`.
void RecoverSavedRecords(Stage& stage, const std::vector<wire::Recoverable>& known);
void MoveMessagesAway(Stage& stage);
void BeginNewGroup(Stage& stage, const std::function<void()>& fault);
void SendBackWhileReadOnly(Stage& stage);
void ReachStoredByteLimit(Stage& stage);
void ReachSendRateLimit(Stage& stage);
void ReachPullRateLimit(Stage& stage);
void ReachPullSizeLimit(Stage& stage);
void ConsumeAll(Stage& stage);
// `was_connected`: the producer has had one connection to one master since the last call.
void CheckTransactionChecks(Stage& stage, bool was_connected);
// Whether the broker may give a transaction up within the next `span`.
bool MayGiveUpTransaction(const Stage& stage, Ms span);
void SendSome(Stage& stage, int count);
// Returns a position in the log. Nothing that is known to need a file lies before it.
int64_t CatchUpAllConsumers(Stage& stage);
// REQUIRES: two hours have passed since `caught_up_at`, when that function returned `end`.
void ExpireLogFiles(Stage& stage, Ms caught_up_at, int64_t end);

void CreateAll(Stage& stage);
wire::RemotingCommand WithBody(wire::RemotingCommand request, std::string_view body);
// A request that always succeeds.
Command ChangeOf(std::string text, wire::RemotingCommand request,
                 std::function<void(Reference&)> change);
// `lines` are settings, as in the broker's file.
void Set(Stage& stage, const std::string& lines, std::function<void(Reference&)> change);
Command PurgeOf(const std::string& topic);
Command ResetOf(const CursorName& name, int64_t offset);
Command PullOf(Stage& stage, const std::string& group, const QueueName& from, int64_t offset,
               int max_count, std::optional<int64_t> commit = std::nullopt, Ms poll_time = 0);
Command CommitOf(const CursorName& name, int64_t offset);
// The type and the text of the expression.
std::pair<std::string, std::string> ExpressionOf(Filter filter);

}  // namespace rmq::simtest::rigs
