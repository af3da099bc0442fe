// A BackgroundService is work of a master that no request drives: it watches one system topic and
// delivers the messages that wait there. BrokerService lists them, and a master's role session
// loads, starts and stops the list. One executor.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "metrics/page.h"
#include "runtime/gate.h"
#include "store/message_store.h"

namespace rmq::broker {

class BackgroundService {
 public:
  virtual ~BackgroundService() = default;

  [[nodiscard]] virtual std::string_view topic() const = 0;

  // Reads what earlier masters have stored. Called before Start and before the first request, and
  // again after kIoError.
  virtual Result<void> Load(Context& ctx) = 0;
  // Spawns the service's fibers.
  virtual void Start(runtime::Gate& gate) = 0;
  // Called for each new message of topic().
  virtual void Arrived(const store::MessageArrival& arrival) = 0;
  // Stores what is still in memory. REQUIRES: the gate is closed, and no more requests come.
  virtual void Finish(Context& /*ctx*/) {}
  // Saves the progress. REQUIRES: the gate is closed, and the log is durable.
  virtual Result<void> SaveProgress(Context& /*ctx*/) { return {}; }

  // The oldest record that the service still needs; beyond the log if there is none.
  [[nodiscard]] virtual CommitLogOffset OldestNeeded() const = 0;
  // What that record is to an operator.
  [[nodiscard]] virtual store::Pin::Holder holder() const = 0;
  // Adds rows to brokerStatus. Also called at a replica, where nothing is loaded.
  virtual void Describe(std::map<std::string, std::string>& table) const = 0;
  // Adds metrics. Reads the store until `reading` ends at the latest.
  virtual Result<void> Measure(Context& /*ctx*/, Context& /*reading*/, metrics::Page& /*page*/) {
    return {};
  }
};

// Each method does for all services what BackgroundService describes.
class BackgroundServices {
 public:
  // All outlive it.
  BackgroundServices(runtime::Runtime& runtime, const store::MessageStore& store,
                     const std::vector<BackgroundService*>& services);

  // kCancelled: the broker was told to stop meanwhile.
  Result<void> Load(Context& ctx);
  void Start(runtime::Gate& gate);
  void Arrived(const store::MessageArrival& arrival);
  void Finish(Context& ctx);
  Result<void> SaveProgress(Context& ctx);

  // All of the log, until the services are loaded.
  [[nodiscard]] store::Pin OldestNeeded() const;
  void Describe(std::map<std::string, std::string>& table) const;
  Result<void> Measure(Context& ctx, Context& reading, metrics::Page& page);

 private:
  runtime::Runtime& runtime_;
  const store::MessageStore& store_;
  std::vector<std::pair<std::string_view, BackgroundService*>> services_;  // with their topics
  bool loaded_ = false;
};

}  // namespace rmq::broker
