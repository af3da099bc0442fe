// The Judge sends commands to a broker, and compares each response with that of the reference.
//
// The commands of a *burst* are sent together, so the broker may take them in any order. A command
// that a fault has cut off may have had its effect or not. The Judge keeps a copy of the reference
// for each of these possibilities, and drops the copies that a response contradicts. When none is
// left, the broker is wrong.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "remoting/client.h"
#include "rigs/history.h"
#include "rigs/reference/reference.h"
#include "runtime/mutex.h"

namespace rmq::simtest::rigs {

inline constexpr int kClientCount = 3;
// No burst takes longer without a fault, apart from the time for which a poll is held.
inline constexpr Ms kLongestBurst = 400;

struct Command {
  std::string text;            // for people
  std::string_view invariant;  // that a wrong response breaks
  wire::RemotingCommand request;
  // Makes the request's change, and returns the right response.
  std::function<Reply(Reference&)> predict;
  // Puts a response into the reference's words. It runs before `predict`, and may leave it a hint.
  // Without it, only the code counts.
  std::function<std::string(const wire::RemotingCommand&)> read;
  // What a crash may leave of the change, beside all and nothing.
  std::vector<std::function<void(Reference&)>> parts;

  int client = 0;
  // The sends of one client to one queue keep their order.
  std::optional<QueueName> sends_to;
  // Set: it is signed by the Normal user, with this password. Otherwise a Super user signs it.
  std::optional<int> password;
  std::vector<Need> needs;
  Ms poll_time = 0;
  // False: its effect depends on a hint, so that it needs its response.
  bool may_be_cut_off = false;
};

class Judge final : private remoting::RequestHandler {
 public:
  // A broker has asked a producer for the outcome of a transaction.
  struct Check {
    std::string message_id;
    Ms time = 0;
    int64_t queue_offset = 0;  // Both offsets name the record that the outcome is for.
    int64_t log_offset = 0;
    int64_t number = 0;  // TRANSACTION_CHECK_TIMES
  };

  Judge(History& history, bool signs);
  ~Judge() override;

  // One of the states that the broker may be in. Commands are drawn by it.
  [[nodiscard]] const Reference& reference() const { return candidates_.front(); }
  [[nodiscard]] const std::vector<Reference>& candidates() const { return candidates_; }
  // A change that no request makes, such as that of a restart.
  void Change(const std::function<void(Reference&)>& change);

  // Drops all connections.
  void ConnectTo(std::string address);
  void Disconnect(int client);

  // Without a fault, each command must get the right response in time.
  void Run(std::vector<Command> burst);
  void Run(Command command);
  // Sends the burst, and calls `fault`, which may wait for the responses with `is_answered`. When
  // it returns, the commands must have had all the effect that they will have. REQUIRES: all
  // commands may be cut off.
  using Fault = std::function<void(const std::function<bool()>& is_answered)>;
  void RunWith(const Fault& fault, std::vector<Command> burst);
  // A request of the Super user that the reference does not follow.
  Result<wire::RemotingCommand> Ask(const std::string& address, wire::RemotingCommand request);

  std::vector<Check> TakeChecks() { return std::exchange(checks_, {}); }

 private:
  struct Call {
    Command command;
    std::optional<Result<wire::RemotingCommand>> response;
    std::optional<Reply> reply;  // Empty: the outcome is unknown.
    Span time;                   // in which it has had its effect
  };
  using Calls = std::vector<std::shared_ptr<Call>>;

  void HandleRequest(const std::shared_ptr<remoting::Connection>& connection,
                     wire::RemotingCommand request) override;
  void ConnectionClosed(remoting::Connection& /*connection*/) override {}

  Calls Begin(std::vector<Command> burst);
  void Sign(std::optional<int> password, wire::RemotingCommand& request) const;
  void Conclude(const Calls& calls, bool had_fault);
  [[nodiscard]] bool IsInTime(Call& call, bool had_fault);
  static void Search(Reference state, const Calls& left, std::vector<Reference>& found);
  void ReportMismatch(const Calls& calls);
  void Report(const Command& command, const std::string& difference);

  History& history_;
  const bool signs_;
  std::string address_;
  std::vector<std::unique_ptr<remoting::Client>> clients_;  // The last is that of Ask.
  std::vector<Reference> candidates_{1};
  std::vector<Check> checks_;
  runtime::Condition answered_;
};

// Of the users that Judge signs as.
inline constexpr std::string_view kSuperUser = "root";
inline constexpr std::string_view kNormalUser = "alice";
std::string PasswordNumber(int number);

}  // namespace rmq::simtest::rigs
