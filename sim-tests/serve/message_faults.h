// MessageFaults decides which requests and responses the faults of messages hit. The watches of the
// connections ask it, and carry the faults out. SERVE-7, SERVE-8, SERVE-20 to SERVE-24.
//
// Called from any process; nothing here suspends. A number is that of a fault in the FaultLog, and
// 0 means that no fault hits.
#pragma once

#include <deque>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "serve/message_ledger.h"

namespace rmq::simtest {

// A fault that waits for a request.
struct Trap {
  std::string topic;     // empty: any
  uint64_t skips = 0;    // so many requests pass first
  nanoseconds lasts{0};  // from that request on; 0: it hits that request alone
  bool is_random = false;
};

class MessageFaults {
 public:
  MessageFaults(sim::Simulation& sim, FaultLog& log) : sim_(sim), log_(log) {}

  // The kinds that aim at the application come at random from now on.
  void Start(const ServedSetup& setup);
  // Ends all faults and traps, and the random ones.
  void Heal();

  std::deque<Trap>& traps(FaultKind kind) { return traps_[kind]; }
  // Takes the first trap that a request about `topic` springs.
  std::optional<Trap> Spring(FaultKind kind, std::string_view topic);

  // `id` is that of this send of the message.
  int RefuseSend(const TrackedMessage& message, std::string_view id);
  // The message has entered its topic, or waits for its time. Whether it is stored once more.
  int Duplicate(TrackedMessage& message);
  // Whether a producer's commit or rollback is to be lost. The caller logs the fault.
  bool LosesOutcome(const TrackedMessage& message, bool commits);
  int Reorder(std::string_view topic);
  // Whether an ack of this message would set off a kill of the application.
  [[nodiscard]] bool AwaitsAck(const TrackedMessage& message, const std::string& group) const;
  // The same, for an ack that goes to the broker now. The caller kills.
  bool KillsAtAck(TrackedMessage& message, const std::string& group);

 private:
  // How many occasions pass before the first random fault, and between two of them.
  struct Spacing {
    int64_t least_at_first = 0;
    int64_t most_at_first = 0;
    int64_t least = 0;
    int64_t most = 0;
    nanoseconds pause{0};  // between two of them, at least
  };
  struct Turn {
    int64_t skips = 0;
    Tick not_before;
  };
  struct Lasting {
    FaultKind kind{};
    std::string topic;  // empty: all
    Tick until;
    int number = 0;
  };
  struct Refused {
    int number = 0;
    int attempts = 0;
    Tick until;
  };

  // Counts an occasion for a random fault. Each `subject` has its own count.
  bool IsTurn(FaultKind kind, const std::string& subject, const Spacing& spacing);
  // The fault that lasts, or that a trap begins now. `what` names what it hits: "sends".
  int Hit(FaultKind kind, std::string_view topic, std::string_view what);
  int Begin(FaultKind kind, const Trap& trap, std::string_view topic, std::string_view what);

  sim::Simulation& sim_;
  FaultLog& log_;
  std::set<FaultKind> random_;
  nanoseconds interval_{0};
  std::map<FaultKind, std::deque<Trap>> traps_;
  std::map<std::pair<FaultKind, std::string>, Turn> turns_;
  std::vector<Lasting> lasting_;
  std::map<std::string, Refused, std::less<>> refused_;  // by the id of a send
};

}  // namespace rmq::simtest
