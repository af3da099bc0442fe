// Draws the steps of a history: bursts of commands, pauses and faults.

#include <fmt/format.h>

#include <algorithm>
#include <ranges>

#include "rigs/broker/deployment.h"
#include "rigs/broker/stage.h"
#include "wire/send_headers.h"

namespace rmq::simtest::rigs {
namespace {

struct Weighted {
  DrawCommand draw;
  int weight;
  // Such a command takes several steps, between which others would see neither state.
  bool goes_alone = false;
};
constexpr Weighted kCommands[] = {{DrawSend, 10},
                                  {DrawBatch, 2},
                                  {DrawLaterSend, 4},
                                  {DrawHalf, 3},
                                  {DrawRepeatedSend, 3},
                                  {DrawEndOfTransaction, 4},
                                  {DrawRecall, 2},
                                  {DrawPull, 4},
                                  {DrawCommit, 3},
                                  {DrawSendBack, 3},
                                  {DrawLock, 2},
                                  {DrawMembership, 1},
                                  {DrawPop, 8},
                                  {DrawLitePop, 3},
                                  {DrawLiteSubscription, 2},
                                  {DrawAck, 6},
                                  {DrawChangeOfLease, 3},
                                  {DrawUserChange, 2},
                                  {DrawUnlock, 1, /*goes_alone=*/true},
                                  {DrawTopicChange, 2, /*goes_alone=*/true},
                                  {DrawPurge, 1, /*goes_alone=*/true},
                                  {DrawGroupChange, 1, /*goes_alone=*/true},
                                  {DrawAdoption, 4, /*goes_alone=*/true}};

// A pop takes one step for each due message, and a change between two steps may come too late for
// one message and hold up the next. A change is refused at once after an ack that a fault may undo.
// A change of a user ends the pulls and pops that wait for their turn (ACCESS-9).
bool Clash(DrawCommand other, DrawCommand change, bool is_cut_off) {
  if (change == DrawUserChange)
    return other == DrawPull || other == DrawPop || other == DrawLitePop;
  return change == DrawChangeOfLease &&
         (other == DrawPop || other == DrawLitePop || (other == DrawAck && is_cut_off));
}

Setup DrawSetup(History& history) {
  Setup setup{.has_access_control = history.OneIn("knob: access control", 3),
              .has_message_groups = history.OneIn("knob: message groups", 2),
              .awaits_locks = history.OneIn("knob: await locks", 4),
              .gives_transactions_up = !history.OneIn("knob: transactionCheckMax", 4),
              .log_file_size = history.Pick("knob: log files", {65'536, 16'384, 8192})};
  for (const std::string& name : Stage::kPlainTopics) {
    Topic& topic = setup.topics[name];
    topic.queue_count = 1 + history.Draw("knob: queues", 3);
    topic.is_fifo = history.OneIn("knob: FIFO", 4);
    topic.deduplicates = history.OneIn("knob: deduplication", 3);
    topic.expires = history.OneIn("knob: reserve.time", 3);
  }
  setup.topics[Stage::kLiteParent] = {.is_lite_parent = true};
  for (const auto* names : {&Stage::kPullGroups, &Stage::kPopGroups}) {
    for (const std::string& name : *names) {
      Group& group = setup.groups[name];
      group.filter = history.Pick("knob: filter", {Filter::kAll, Filter::kTags, Filter::kSql});
      group.is_orderly = names == &Stage::kPopGroups && history.OneIn("knob: orderly", 3);
      group.max_retries = history.Draw("knob: retries", 3);
    }
  }
  setup.groups[Stage::kLiteGroup] = {.max_retries = history.Draw("knob: retries", 3)};
  setup.groups[Stage::kAuditGroup] = setup.groups[Stage::kMemberGroup] = {};
  return setup;
}

// What the reference assumes, and sizes with which files roll and reads miss the memory.
KeyValues DrawKeys(History& history, const Setup& setup) {
  const auto pick = [&](runtime::Site site, std::initializer_list<int> values) {
    return KeyValues::value_type(site.name.substr(site.name.find(' ') + 1),
                                 fmt::to_string(history.Pick(site, values)));
  };
  KeyValues keys = {{"brokerName", std::string(kBrokerName)},
                    {"brokerClusterName", "rig"},
                    {"storePathRootDir", "/store"},
                    {"autoCreateTopicEnable", "false"},
                    {"messageDelayLevel", "1s 2s 3s 4s 5s 1h"},
                    {"maxMessageSize", fmt::to_string(kMaxBodySize)},
                    {"recallMessageEnable", "true"},
                    {"transactionTimeOut", fmt::to_string(kTransactionTimeout)},
                    {"transactionCheckInterval", fmt::to_string(kTransactionCheckInterval)},
                    {"cleanResourceInterval", "2000"},
                    {"deleteFileBatchMax", "1000"},
                    {"deleteCommitLogFilesInterval", "5"},
                    {"deleteConsumeQueueFilesInterval", "5"},
                    {"channelExpiredTimeout", "86400000"},
                    {"serverChannelMaxIdleTimeSeconds", "86400"},
                    {"liteSubscriptionCheckTimeoutMills", "86400000"},
                    {"maxTransferCountOnMessageInMemory", "1000"},
                    {"maxTransferCountOnMessageInDisk", "1000"},
                    {"maxTransferBytesOnMessageInMemory", "4000000"},
                    {"maxTransferBytesOnMessageInDisk", "4000000"},
                    {"maxHashSlotNum", "64"},
                    {"mappedFileSizeTimerLog", "4096"},
                    {"mappedFileSizeCommitLog", fmt::to_string(setup.log_file_size)},
                    pick("knob: mappedFileSizeConsumeQueue", {2000, 320}),
                    pick("knob: maxIndexNum", {1000, 32}),
                    pick("knob: hotTailSize", {65'536, 0}),
                    pick("knob: flushConsumeQueueThoroughInterval", {60'000, 5000, 1000}),
                    pick("knob: queueSnapshotFrom", {1000, 0}),
                    pick("knob: flushConsumerOffsetInterval", {5000, 30'000}),
                    pick("knob: flushDelayOffsetInterval", {10'000, 1000}),
                    pick("knob: timerFlushIntervalMs", {10'000, 1000}),
                    pick("knob: timerRollWindowSlot", {172'800, 172'800, 9}),
                    pick("knob: transactionOpMsgMaxSize", {4096, 8}),
                    pick("knob: maxDueAtOnce", {2000, 1}),
                    pick("knob: maxColdReads", {64, 1}),
                    pick("knob: serverSelectorThreads", {0, 2}),
                    pick("knob: serverSelectorAfter", {0, 10})};
  if (!setup.gives_transactions_up) keys.emplace_back("transactionCheckMax", "100000");
  if (setup.has_access_control) {
    keys.emplace_back("authenticationEnabled", "true");
    keys.emplace_back("authorizationEnabled", "true");
    keys.emplace_back(
        "initAuthenticationUser",
        fmt::format(R"({{"username":"{}","password":"{}"}})", kSuperUser, PasswordNumber(0)));
  }
  return keys;
}

class Steps {
 public:
  Steps(History& history, Deployment& deployment)
      : history_(history), deployment_(deployment), stage_(history, DrawSetup(history)) {
    // Each history leaves out some kinds of commands, so that the others meet more often.
    for (const Weighted& kind : kCommands) {
      if (kind.draw != DrawSend && history.OneIn("knob: without a command", 4)) continue;
      kinds_.insert(kinds_.end(), kind.weight, kind);
    }
  }

  void Run(int step_count) {
    deployment_.Start(DrawKeys(history_, stage_.setup), stage_.judge);
    Reconnect();
    CreateAll(stage_);
    for (int step = 0; step < step_count; ++step) {
      if (history_.BeginCommand()) RunStep();
    }
    if (history_.BeginCommand()) RunFault();
    stage_.Settle(/*span=*/15'000);
    stage_.Audit();
    for (int i = 0; i < 4; ++i) {
      stage_.Settle(kLongestBurst);
      if (history_.BeginCommand()) ConsumeAll(stage_);
    }
  }

 private:
  void RunStep() {
    stage_.Settle(kPollTime + kLongestBurst);
    switch (history_.Draw("command: kind of step", 64)) {
      case 63:
        return RunTakeover();
      case 61:
      case 60:
        return MoveMessagesAway(stage_);
      case 62:
      case 59:
        return history_.Pick("command: limit", {ReachSendRateLimit, ReachStoredByteLimit,
                                                ReachPullRateLimit, ReachPullSizeLimit})(stage_);
      case 58:
        return history_.OneIn("command: hours pass", 2) ? LetHoursPass() : DropConnection();
      case 57:
      case 56:
        return ResetOffsets(stage_);
      case 55:
      case 54:
        deployment_.MakeWhole();  // The list of what can be recovered waits for all members.
        return RecoverTopic(stage_);
      case 53:
        return LookUpMessages(stage_);
      case 52:
      case 51:
        return ConsumeAll(stage_);
      case 50:
        return stage_.Audit();
      case 49:
      case 48:
      case 47:
        return RunFault();
      case 46:
      case 45:
      case 44:
        return LetTimePass();
      case 43:
        if (history_.OneIn("command: read-only", 2)) return SendBackWhileReadOnly(stage_);
        return BeginNewGroup(stage_, [this] { RunFault(); });
      default:
        return stage_.judge.Run(DrawBurst(/*is_cut_off=*/false));
    }
  }

  // `is_cut_off`: a fault may take its responses.
  std::vector<Command> DrawBurst(bool is_cut_off) {
    std::vector<Command> burst;
    std::vector<DrawCommand> drawn;
    for (int count = 1 + history_.Draw("command: burst", 4); count > 0; --count) {
      if (!history_.BeginCommand()) continue;
      const Weighted kind = history_.PickOf("command: kind", kinds_);
      const auto clashes = [&](DrawCommand other) {
        return Clash(kind.draw, other, is_cut_off) || Clash(other, kind.draw, is_cut_off);
      };
      if ((kind.goes_alone && !burst.empty()) || std::ranges::any_of(drawn, clashes)) continue;
      // An audit learns of due messages only from a pull that begins at the queue's minimum.
      if (is_cut_off && kind.draw == DrawPurge && !stage_.reference().waiting.empty()) continue;
      std::optional<Command> command = kind.draw(stage_);
      if (!command.has_value() || (is_cut_off && !command->may_be_cut_off)) continue;
      burst.push_back(*std::move(command));
      if (kind.goes_alone) break;
      drawn.push_back(kind.draw);
    }
    // A pop reads one lite topic after the other, so it may find only the second of two sends.
    const auto is_send = [](const Command& one) {
      return wire::IsSend(one.request.request_code());
    };
    if (std::ranges::count_if(burst, is_send) > 1) {
      std::erase_if(burst, [](const Command& one) {
        return one.request.request_code() == wire::RequestCode::kPopLiteMessage;
      });
    }
    return burst;
  }

  // The first waiting message that falls due soon.
  std::optional<Span> NextDelivery() {
    std::optional<Span> next;
    for (const Waiting& one : stage_.reference().waiting) {
      if (one.due.from < history_.now() + 15'000) next = std::min(next.value_or(one.due), one.due);
    }
    return next;
  }

  void LetTimePass() {
    const std::optional<Span> next = NextDelivery();
    if (!next.has_value()) {
      return history_.Sleep(milliseconds(history_.Pick("command: pause", {10, 500, 2000, 6000})));
    }
    // It must not have come yet.
    history_.SleepUntil(next->from - 50);
    stage_.Audit();
  }

  void DropConnection() {
    const int client = history_.Draw("command: client", kClientCount);
    history_.Note(fmt::format("client {} drops its connection", client));
    stage_.judge.Disconnect(client);
    stage_.judge.Change([&](Reference& state) { state.members.erase(fmt::format("c{}", client)); });
    history_.Sleep(milliseconds(50));
    stage_.JoinProducers();
  }

  void Reconnect() {
    master_process_ = &deployment_.master().process();
    stage_.judge.ConnectTo(deployment_.master().address());
    history_.Sleep(milliseconds(50));
    stage_.JoinProducers();
  }

  // No broker has run for the first `downtime` of the outage.
  void Resume(Ms outage_began, bool was_clean, Ms downtime = 0) {
    const Span outage{outage_began, history_.now()};
    const bool is_same = master_process_ == &deployment_.master().process();
    stage_.judge.Change([&](Reference& state) { state.Interrupt(outage, was_clean, is_same); });
    Reconnect();
    if (is_same) return;
    // BROKER-87: a new master begins with short waits.
    for (Stage::Half& half : stage_.halves) {
      half.backoff_from = std::max(half.backoff_from, outage_began + downtime);
    }
  }

  // A fault strikes right after a burst, or at some moment of a burst or of a delivery.
  void RunFault() {
    const Deployment::Fault fault = deployment_.DrawFault();
    stage_.Settle(kPollTime + kLongestBurst);
    const std::optional<Span> delivery = NextDelivery();
    const int moment = history_.Draw("command: moment", delivery.has_value() ? 5 : 3);
    const bool meets_delivery = moment >= 3;
    sim::Disk& disk = deployment_.master().machine().disk();
    const uint64_t operation = 1 + history_.Draw("command: operation", 8);
    const microseconds delay(history_.Draw("command: delay of the fault", 1500));

    if (moment == 0 && !fault.lies_in_wait) stage_.judge.Run(DrawBurst(/*is_cut_off=*/false));
    // POP-8: an empty response does not wait until the lease of a dead letter has ended on disk.
    if (std::exchange(stage_.may_have_new_dead_letters, false)) history_.Sleep(milliseconds(20));
    std::vector<Command> burst;
    if (meets_delivery) {
      history_.SleepUntil(delivery.value_or({}).from);
    } else if (moment > 0 || fault.lies_in_wait) {
      burst = DrawBurst(/*is_cut_off=*/true);
    }
    const Ms began = history_.now();
    const auto strike = [&](const std::function<bool()>& is_answered) {
      const auto await = [&](const std::function<bool()>& has_come) {
        const Ms end = meets_delivery ? delivery.value_or({}).until : began + kLongestBurst;
        history_.Await(milliseconds(end - began),
                       [&] { return has_come() || (!meets_delivery && is_answered()); });
      };
      if (!fault.lies_in_wait && moment == 1) history_.Sleep(delay);
      if (!fault.lies_in_wait && moment >= 2) {
        const uint64_t count = disk.operation_count();
        if (fault.ends_master) disk.CrashBefore(operation);
        await([&] { return disk.operation_count() >= count + operation; });
      }
      history_.NoteFault(fault.kind);
      fault.strike();
      if (fault.lies_in_wait) await([] { return false; });
      fault.recover();
    };
    stage_.judge.RunWith(strike, std::move(burst));
    if (fault.records_loss) stage_.rewound.insert_range(Stage::kPlainTopics);
    Resume(began, fault.is_clean);
    stage_.Audit();
  }

  // The new master must be as the old one was when the copy stopped. What it lacks must be listed
  // when the old master has returned, and a recovery must deliver it once.
  void RunTakeover() {
    deployment_.MakeWhole();
    const std::optional<Deployment::Takeover> takeover = deployment_.DrawTakeover();
    if (!takeover.has_value()) return;
    stage_.Settle(/*span=*/3 * kTimeToSave + kLongestBurst);
    stage_.Audit();
    // RIG-5: a given-up copy among the lost records would be listed as one more message.
    if (MayGiveUpTransaction(stage_, kTimeToSave + 2 * kTransactionCheckInterval)) return;
    history_.Sleep(milliseconds(kTimeToSave));
    const std::vector<wire::Recoverable> known = ListRecoverable(stage_);
    const Reference copied = stage_.reference();
    takeover->stop_copy();
    SendSome(stage_, history_.Draw("command: lost sends", 6));
    stage_.repeatable_sends.clear();
    history_.Sleep(milliseconds(kLatency));  // Each member at the home notes the commit (HA-121).
    stage_.judge.Change([&](Reference& state) { state.CutBackTo(copied.queues); });
    const Ms began = history_.now();
    history_.NoteFault(takeover->kind);
    takeover->force();
    stage_.rewound.insert_range(Stage::kPlainTopics);
    Resume(began, /*was_clean=*/false);
    stage_.Audit();
    stage_.Settle(kLongestBurst);
    SendSome(stage_, 2);
    takeover->rejoin();
    RecoverSavedRecords(stage_, known);
  }

  // Long enough for the longest delay, for reserve.time, and for log files to expire.
  void LetHoursPass() {
    constexpr hours kDowntime{2};
    constexpr Ms kTimeToExpire = 3000 + kLatency;
    const bool files_expire = !deployment_.has_replicas() && !history_.OneIn("command: keep", 4);
    stage_.Settle(/*span=*/15'000);
    const int64_t expiring_end = files_expire ? CatchUpAllConsumers(stage_) : 0;
    const Ms began = history_.now();
    history_.NoteFault("two hours of downtime");
    deployment_.Pause(kDowntime);
    stage_.repeatable_sends.clear();
    stage_.moved.clear();
    stage_.judge.Change([&](Reference& state) {
      state.now = {history_.now(), history_.now() + kTimeToExpire};
      state.Expire();
      state.adopted.clear();
      // POP-3: leases do not run meanwhile.
      for (Cursor& cursor : state.cursors | std::views::values) {
        for (Lease& lease : cursor.leases | std::views::values) {
          if (lease.due.from > began) lease.due.from += milliseconds(kDowntime).count();
        }
      }
    });
    Resume(began, /*was_clean=*/true, milliseconds(kDowntime).count());
    history_.Sleep(milliseconds(kTimeToExpire));
    stage_.Audit();
    if (files_expire) ExpireLogFiles(stage_, began, expiring_end);
  }

  History& history_;
  Deployment& deployment_;
  Stage stage_;
  const sim::Process* master_process_ = nullptr;
  std::vector<Weighted> kinds_;  // each as often as its weight
};

}  // namespace

void RunCommands(History& history, Deployment& deployment, int step_count) {
  Steps(history, deployment).Run(step_count);
}

}  // namespace rmq::simtest::rigs
