// Poller keeps the State of a live cluster. In each round every server is asked by a fiber of its
// own, so one that hangs delays no other, and no request to the API. Rounds come every 2 s while
// somebody looks, else every 15 s. Rules: CONSOLE-3, CONSOLE-4, CONSOLE-52.
//
// No call fails for a server's sake: one that does not answer is marked in the State, with the
// reason.
//
// One executor. The owner closes the gate of Start before `client`.
#pragma once

#include <map>
#include <memory>
#include <string>

#include "client/client_instance.h"
#include "console/apache_surveyor.h"
#include "console/model.h"
#include "console/resend_detector.h"
#include "console/state_source.h"
#include "console/user_comparison.h"
#include "runtime/mutex.h"

namespace rmq::console {

class Poller final : public StateSource {
 public:
  // `marks` outlive it.
  Poller(client::ClientInstance& client, const DeadLetterMarks& marks);

  // The rounds go on until `gate` closes.
  void Start(runtime::Gate& gate);
  // After a change: returns when the State shows it, after two seconds, or when `ctx` ends; the
  // caller is not told which.
  void Refresh(Context& ctx);
  // Leaves a broker out of the next States, or returns the reason to keep it. It first waits for a
  // request to that broker that is under way, and fails only if `ctx` ends meanwhile.
  Result<std::optional<KeepReason>> Forget(Context& ctx, const std::string& address);

  std::shared_ptr<const State> At(Context& ctx, std::optional<int64_t> time) override;
  Result<void> WaitForNews(Context& ctx) override;
  const History& history() const override { return history_; }
  // Unlike At, it does not make the rounds faster.
  std::shared_ptr<const State> newest() const { return state_; }

 private:
  struct Server {
    bool busy = false;
    bool answers = true;
    // Of a broker.
    Registration node;
    Tick rests_until;
    bool hurry = false;  // something was changed since it was asked last
    std::string version;
    std::unique_ptr<ApacheSurveyor> apache;
    ResendDetector resends;
  };

  void Run(Context& ctx);
  void Round(Context& ctx);
  bool IsBusy(const std::string& address) const;
  void Erase(const std::string& address);
  bool AnswersAreAwaited() const;
  void Ask(const std::string& address, Server& server, bool name_server);
  Result<Observation> AskNameServer(Context& ctx, const std::string& address);
  Result<Observation> AskBroker(Context& ctx, const std::string& address, Server& server);
  bool HasMaster(const std::string& broker_name) const;
  bool HasOtherGroups(const wire::BrokerSurvey& broker) const;
  void Publish();

  client::ClientInstance& client_;
  const DeadLetterMarks& marks_;
  runtime::Gate* gate_ = nullptr;
  Model model_;
  UserComparison users_;
  History history_;
  std::shared_ptr<const State> state_;
  std::map<std::string, Server> name_servers_;  // by address
  std::map<std::string, Server> brokers_;
  Tick watched_until_;
  Tick published_at_;
  bool hurry_ = false;
  int64_t rounds_begun_ = 0;
  int64_t rounds_done_ = 0;
  runtime::Condition woken_;
  runtime::Condition answered_;
  runtime::Condition published_;
};

}  // namespace rmq::console
