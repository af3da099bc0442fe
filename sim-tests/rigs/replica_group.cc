// The replica group's rig: a master with a slave, a controller's brokers or a DLedger group, also
// with a second site. Whatever happens to one member at a time, the replica group must respond as
// the reference's one broker does. It must serve again within a fixed time, also while the fault
// lasts, and a replaced master must acknowledge nothing.

#include <fmt/format.h>

#include <algorithm>
#include <deque>
#include <ranges>

#include "controller/controller.h"
#include "namesrv/name_server.h"
#include "rigs/broker/deployment.h"
#include "rigs/broker/stage.h"
#include "wire/json_bean.h"
#include "wire/send_headers.h"
#include "wire/sites.h"
#include "wire/stats_bodies.h"

namespace rmq::simtest::rigs {
namespace {

using wire::RequestCode;
using enum BrokerMachine::Crash;

constexpr seconds kLongestOutage{15};
constexpr seconds kLongestCatchUp{30};

enum class Mode : uint8_t { kMasterAndSlave, kController, kDLedger };

class ReplicaGroup final : public Deployment {
 public:
  explicit ReplicaGroup(History& history)
      : history_(history),
        sim_(history.sim()),
        mode_(
            history.Pick("knob: mode", {Mode::kDLedger, Mode::kController, Mode::kMasterAndSlave})),
        home_size_(mode_ == Mode::kDLedger      ? 3
                   : mode_ == Mode::kController ? history.Pick("knob: members", {2, 3})
                                                : 2),
        has_far_site_(mode_ != Mode::kMasterAndSlave && history.OneIn("knob: second site", 3)),
        name_server_(sim_.AddMachine("namesrv")) {
    const sim::DiskOptions disk = DrawDisk(history);
    for (int i = 0; i < home_size_ + (has_far_site_ ? 1 : 0); ++i) {
      members_.emplace_back(history, fmt::format("n{}", i), disk);
    }
    const int controller_count =
        mode_ == Mode::kController
            ? history.Pick("knob: controllers", {1, 3}) + (has_far_site_ ? 1 : 0)
            : 0;
    for (int i = 0; i < controller_count; ++i) {
      controllers_.push_back(&sim_.AddMachine(fmt::format("controller-{}", i), disk));
    }
  }

  void Start(const KeyValues& keys, Judge& judge) override {
    judge_ = &judge;
    for (const auto& key : keys) {
      if (key.first == "authenticationEnabled" || key.first == "initAuthenticationUser") {
        access_keys_.push_back(key);
      }
    }
    for (int i = 0; i < size(); ++i) {
      members_[i].keys = keys;
      members_[i].keys.append_range(KeysOf(i));
    }
    StartAll();
    BackUp();
  }

  BrokerMachine& master() override { return members_[master_]; }
  [[nodiscard]] bool has_replicas() const override { return true; }

  Fault DrawFault() override {
    // A member that has missed messages may come back just as another one fails.
    const bool returns_late = absent_.has_value() && history_.OneIn("command: late return", 2);
    if (!returns_late) MakeWhole();
    if (!returns_late && history_.OneIn("command: backup", 3)) BackUp();
    if (master_ >= home_size_) return SwitchTo("east");
    if (!returns_late) {
      if (has_far_site_ && history_.OneIn("command: switch", 3)) return SwitchTo("west");
      if (history_.OneIn("command: all members", 4)) return DrawFaultOfAll();
    }
    const bool hits_master = returns_late || !history_.OneIn("command: a follower", 3);
    const int member = hits_master
                           ? master_
                           : (master_ + 1 + history_.Draw("command: which", size() - 1)) % size();
    Fault fault = DrawFaultOf(member, /*is_whole=*/!returns_late);
    fault.kind += hits_master ? " of the master" : " of a follower";
    fault.ends_master &= hits_master;
    fault.strike = [this, member, strike = fault.strike] {
      Return();
      strike();
      absent_ = member;
    };
    // The majority of a DLedger group includes a member with all committed messages.
    const bool can_go_on =
        !hits_master || mode_ == Mode::kDLedger || (mode_ == Mode::kController && !returns_late);
    fault.recover = [this, can_go_on, recover = fault.recover] {
      if (recover) recover();
      if (!can_go_on) {
        history_.Sleep(milliseconds(history_.Pick("command: downtime", {1, 5000})));
        Return();
      }
      AwaitMaster();
    };
    return fault;
  }

  std::optional<Takeover> DrawTakeover() override {
    const bool promotes = mode_ == Mode::kMasterAndSlave;
    if (!promotes && (!has_far_site_ || master_ >= home_size_)) return std::nullopt;
    const int successor = promotes ? 1 - master_ : home_size_;
    const auto force = [this, promotes, successor] {
      for (BrokerMachine& member : members_) member.End(kKill);
      if (promotes) std::swap(members_[0].keys, members_[1].keys);  // HA-23
      members_[successor].Start();
      if (!promotes) OrderTakeover(successor);
      AwaitMaster();
    };
    const auto rejoin = [this, promotes] {
      for (BrokerMachine& member : members_) member.Start();
      MakeWhole();
      if (promotes) BackUp();  // With an older image, the master needs a promotion again (HA-24).
    };
    return Takeover{.kind = promotes ? "promotion of a slave that lags" : "takeover of a site",
                    .stop_copy = [this, successor] { members_[successor].End(kKill); },
                    .force = force,
                    .rejoin = rejoin};
  }

  // A member that returns does not disturb the master.
  void MakeWhole() override {
    Return();
    if (!history_.Await(kLongestCatchUp, [this] { return IsWhole(); })) {
      history_.Violate("I11", fmt::format("the members do not all follow n{}", master_));
    }
  }

  void Pause(milliseconds duration) override {
    MakeWhole();
    for (int i = 0; i < size(); ++i) members_[(master_ + i) % size()].End(kStop);
    for (sim::Machine* machine : controllers_) sim_.PowerCut(*machine);
    sim_.PowerCut(name_server_);
    history_.Sleep(duration);
    StartAll();
  }

 private:
  [[nodiscard]] int size() const { return static_cast<int>(members_.size()); }

  // SITE-5: the last controller is that of the second site.
  [[nodiscard]] bool IsFarController(int64_t i) const {
    return has_far_site_ && i + 1 == std::ssize(controllers_);
  }

  std::string ControllerAddresses(bool is_far, bool with_ids) {
    std::string list;
    for (const auto [i, machine] : std::views::enumerate(controllers_)) {
      if (IsFarController(i) != is_far) continue;
      list += fmt::format("{}{}:9878;", with_ids ? fmt::format("n{}-", i) : "",
                          machine->ip().ToString());
    }
    return list;
  }

  KeyValues KeysOf(int member) {
    KeyValues keys = {{"namesrvAddr", Endpoint{name_server_.ip(), 9876}.ToString()}};
    const bool is_far = member >= home_size_;
    if (has_far_site_) keys.emplace_back("zone", is_far ? "west" : "east");
    if (mode_ == Mode::kMasterAndSlave) {
      keys.emplace_back("brokerRole", member == 0 ? "MASTER" : "SLAVE");
      keys.emplace_back("brokerId", fmt::to_string(member));
    } else if (mode_ == Mode::kController) {
      keys.emplace_back("enableControllerMode", "true");
      keys.emplace_back("controllerAddr", ControllerAddresses(is_far, /*with_ids=*/false));
      if (is_far) keys.emplace_back("asyncLearner", "true");
    } else {
      std::string peers;
      for (int i = 0; i < size(); ++i) {
        peers += fmt::format("n{}-{}:10912{};", i, members_[i].machine().ip().ToString(),
                             i < home_size_ ? "" : "/learner");
      }
      keys.emplace_back("enableDLegerCommitLog", "true");
      keys.emplace_back("dLegerPeers", peers);
      keys.emplace_back("dLegerSelfId", fmt::format("n{}", member));
    }
    return keys;
  }

  void StartAll() {
    const auto watch = [&history = history_](std::string_view server, const Result<void>& ran) {
      if (!ran) history.Violate("I13", fmt::format("{} ended: {}", server, ran.error().message()));
    };
    sim_.Start(name_server_, "namesrv",
               [watch, keys = access_keys_](Context& ctx, runtime::Runtime& runtime) {
                 watch("the NameServer", namesrv::RunNameServer(ctx, runtime, {.overrides = keys}));
               });
    for (const auto [i, machine] : std::views::enumerate(controllers_)) {
      KeyValues keys = {
          {"controllerDLegerGroup", "rig"},
          {"controllerDLegerPeers", ControllerAddresses(IsFarController(i), /*with_ids=*/true)},
          {"controllerDLegerSelfId", fmt::format("n{}", i)},
          {"controllerStorePath", "/store"}};
      keys.append_range(access_keys_);
      sim_.Start(*machine, "controller", [watch, keys](Context& ctx, runtime::Runtime& runtime) {
        watch("a controller", controller::RunController(ctx, runtime, {.overrides = keys}));
      });
    }
    for (BrokerMachine& member : members_) member.Start();
    AwaitMaster();
    MakeWhole();
  }

  // --- faults ---

  sim::Simulation::Machines OthersThan(int member) {
    sim::Simulation::Machines others = controllers_;
    for (int i = 0; i < size(); ++i) {
      if (i != member) others.push_back(&members_[i].machine());
    }
    return others;
  }

  // `recover` only ends what must not last.
  Fault DrawFaultOf(int member, bool is_whole) {
    BrokerMachine& broker = members_[member];
    switch (history_.Draw("command: kind of fault", is_whole ? 9 : 3)) {
      case 0:
        return {.kind = "kill", .strike = [&] { broker.End(kKill); }, .ends_master = true};
      case 1:
      case 2:
        return {.kind = "power cut", .strike = [&] { broker.End(kPowerCut); }, .ends_master = true};
      case 3:
        return {.kind = "stop", .strike = [&] { broker.End(kStop); }};
      case 4:
      case 5:
        return {.kind = "isolation", .strike = [this, member] { Isolate(member); }};
      case 6:
        return {.kind = "disk error",
                .strike = [&] { broker.FailDisk(); },
                .recover =
                    [this, &broker] {
                      broker.GetOverDiskError(*judge_);
                      if (broker.runs()) absent_.reset();
                    },
                .lies_in_wait = true};
      case 7:
        return ReplaceDisk("lost disk", member, {});
      default:
        return ReplaceDisk("restore", member, backups_[member]);
    }
  }

  void BackUp() {
    backups_.clear();
    for (BrokerMachine& member : members_) backups_.push_back(member.machine().disk().Image());
  }

  // ROLE-10: the member returns after the others have a master, as docs/production.md demands.
  Fault ReplaceDisk(std::string kind, int member, const sim::DiskImage& image) {
    return {.kind = std::move(kind),
            .strike =
                [&broker = members_[member], image] {
                  broker.End(kPowerCut);
                  broker.machine().disk().Restore(image);
                },
            .recover =
                [this] {
                  if (mode_ != Mode::kMasterAndSlave) AwaitMaster();
                  Return();
                  AwaitMaster();
                  MakeWhole();
                },
            .ends_master = true,
            .records_loss = mode_ == Mode::kMasterAndSlave && member == master_};
  }

  Fault DrawFaultOfAll() {
    const auto recover = [this] {
      for (BrokerMachine& member : members_) member.Start();
      AwaitMaster();
    };
    switch (history_.Draw("command: kind of fault", 3)) {
      case 0:
        return {.kind = "power cut of all members",
                .strike =
                    [this] {
                      for (BrokerMachine& member : members_) member.End(kPowerCut);
                    },
                .recover = recover,
                .ends_master = true};
      case 1:
        return {.kind = "reset of the master's connections",
                .strike =
                    [this] {
                      for (sim::Machine* other : OthersThan(master_)) {
                        sim_.ResetConnections(master().machine(), *other);
                      }
                    },
                .recover = [this] { AwaitCalm(); }};
      default:
        return {.kind = "failing calls between servers",
                .strike = [this] { history_.AllowFailures(true); },
                .recover =
                    [this] {
                      history_.Sleep(seconds(2));
                      history_.AllowFailures(false);
                      AwaitCalm();
                    },
                .lies_in_wait = true};
    }
  }

  // SITE-20.
  Fault SwitchTo(const std::string& site) {
    const auto order = [this, site] {
      wire::RemotingCommand request = wire::MakeRequest(RequestCode::kSwitchSite);
      request.body = Bytes::Copy(wire::ToJson(wire::SiteOrder{.site = site}));
      static_cast<void>(judge_->Ask(master().address(), std::move(request)));
    };
    const auto recover = [this, site] {
      // A learner may still lack the probe that FindMaster has just sent.
      const auto has_moved = [&] {
        return FindMaster() && (master_ >= home_size_) == (site == "west");
      };
      const Ms began = history_.now();
      if (!history_.Await(kLongestOutage, has_moved) ||
          !history_.Await(kLongestOutage - milliseconds(history_.now() - began),
                          [this] { return IsWhole(); })) {
        history_.Violate("I15", "the replica group does not move to " + site);
      }
      AwaitCalm();
    };
    return {.kind = "switch of sites", .strike = order, .recover = recover};
  }

  // SITE-12, SITE-32.
  void OrderTakeover(int member) {
    const std::string address = members_[member].address();
    wire::SiteStatus status;
    history_.Await(kLongestOutage, [&] {
      const auto response = judge_->Ask(address, wire::MakeRequest(RequestCode::kGetSiteStatus));
      if (response) status = wire::FromJson<wire::SiteStatus>(response->body).value_or({});
      return !status.member.empty();
    });
    const wire::RemotingCommand order =
        WithBody(wire::MakeRequest(RequestCode::kTakeOverSite),
                 wire::ToJson(wire::SiteOrder{status.site, status.generation, {status.member}}));
    for (int attempt = 0; attempt < 3; ++attempt) {
      static_cast<void>(judge_->Ask(address, order));
      if (history_.Await(seconds(2), [this] { return FindMaster(); })) return;
    }
  }

  void Isolate(int member) {
    sim_.Partition({&members_[member].machine()}, OthersThan(member));
    is_isolated_ = true;
  }

  // Ends the fault of the absent member.
  void Return() {
    if (!absent_.has_value()) return;
    history_.Note(fmt::format("n{} returns", *absent_));
    if (std::exchange(is_isolated_, false)) {
      sim_.EndPartition({&members_[*absent_].machine()}, OthersThan(*absent_));
    }
    members_[*absent_].Start();
    absent_.reset();
  }

  // --- what the replica group must do ---

  std::optional<wire::HaRuntimeInfo> StatusOf(int member) {
    if (!members_[member].has_started()) return std::nullopt;
    const auto response =
        judge_->Ask(members_[member].address(), wire::MakeRequest(RequestCode::kGetBrokerHaStatus));
    if (!response.has_value()) return std::nullopt;
    return wire::FromJson<wire::HaRuntimeInfo>(response->body).value_or({});
  }

  // Each broker has a topic with its own name, which the reference leaves out.
  bool Acknowledges(int member) {
    wire::RemotingCommand request = wire::MakeRequest(RequestCode::kSendMessageV2);
    wire::EncodeSendMessageHeader({.producer_group = "probe", .topic = std::string(kBrokerName)},
                                  request.ext_fields);
    request.body = Bytes::Copy("probe");
    const auto response = judge_->Ask(members_[member].address(), std::move(request));
    return response.has_value() && response->response_code() == wire::ResponseCode::kSuccess;
  }

  bool FindMaster() {
    for (int member = 0; member < size(); ++member) {
      if (member == absent_ || !StatusOf(member).value_or({}).master) continue;
      master_ = member;
      if (Acknowledges(member)) return true;
    }
    return false;
  }

  void AwaitMaster() {
    if (!history_.Await(kLongestOutage, [this] { return FindMaster(); })) {
      history_.Violate("I15", "no member acknowledges a send");
    }
    history_.Note(fmt::format("n{} is the master", master_));
    if (is_isolated_ && Acknowledges(absent_.value_or(0))) {
      history_.Violate("I11", "an isolated member acknowledges a send beside the master");
    }
  }

  bool IsWhole() {
    // The master may still list the connection of a member that has lost power.
    for (int member = 0; member < size(); ++member) {
      const auto link = StatusOf(member).value_or({}).ha_client_runtime_info;
      if (member != master_ && link.value_or({}).master_addr.empty()) return false;
    }
    const wire::HaRuntimeInfo status = StatusOf(master_).value_or({});
    const auto is_up_to_date = [](const wire::HaConnectionRuntimeInfo& replica) {
      if (replica.catching_up.value_or(false)) return false;
      return replica.in_sync || (replica.learner.value_or(false) && replica.diff == 0);
    };
    return status.master && !status.pending_change.has_value() &&
           std::ranges::count_if(status.ha_connection_info, is_up_to_date) == size() - 1;
  }

  // An election may follow the fault after a moment.
  void AwaitCalm() {
    history_.Sleep(seconds(4));
    AwaitMaster();
    MakeWhole();
  }

  History& history_;
  sim::Simulation& sim_;
  const Mode mode_;
  const int home_size_;
  const bool has_far_site_;  // with one learner, the last member
  sim::Machine& name_server_;
  std::deque<BrokerMachine> members_;
  std::vector<sim::DiskImage> backups_;  // by member
  sim::Simulation::Machines controllers_;
  KeyValues access_keys_;  // for the NameServer and the controllers
  Judge* judge_ = nullptr;
  int master_ = 0;
  std::optional<int> absent_;  // the member whose fault lasts
  bool is_isolated_ = false;   // that member
};

}  // namespace

void RunReplicaGroupRig(History& history) {
  ReplicaGroup group(history);
  RunCommands(history, group, /*step_count=*/50);
}

}  // namespace rmq::simtest::rigs
