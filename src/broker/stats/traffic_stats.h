// TrafficStats: how many messages topics take and groups are given, how their timers and
// transactions end, and where the next pulls of groups begin. What has been idle for a day is
// forgotten. One executor.
#pragma once

#include <array>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>

#include "base/histogram.h"
#include "base/ids.h"
#include "base/rows.h"
#include "base/time.h"
#include "broker/config/message_type.h"
#include "runtime/context.h"

namespace rmq::broker {

class TrafficStats {
 public:
  static constexpr seconds kSamplePeriod{10};

  struct Amount {
    uint64_t messages = 0;
    uint64_t bytes = 0;  // as they are stored
  };
  void Stored(std::string_view topic, MessageType type, const Amount& amount) {
    Stored(FindOrMakeTopic(topic), type, amount);
  }
  // The same in two steps, for several sends. The topic is valid until the next Sample.
  struct StoredTopic;
  StoredTopic& FindOrMakeTopic(std::string_view topic);
  void Stored(StoredTopic& topic, MessageType type, const Amount& amount);
  // A pull of `group` was answered; the next one begins at `next`.
  void Read(std::string_view group, std::string_view topic, int32_t queue_id, const Amount& amount,
            QueueOffset next);
  // A member of `group` gave a message of `topic` back.
  void SentBack(std::string_view group, std::string_view topic);
  void GaveUp(std::string_view group, std::string_view topic);
  // POP-23.
  void AckedLate(std::string_view group, std::string_view topic);
  void TimerSet(std::string_view topic, seconds delay);
  void TimerDelivered(std::string_view topic);
  void TransactionEnded(std::string_view topic, bool committed, seconds took);
  // Every kSamplePeriod.
  Result<void> Sample(Context& ctx);

  std::optional<QueueOffset> Next(std::string_view group, std::string_view topic,
                                  int32_t queue_id) const;
  // Messages over the last minute.
  double StoredPerSecond(std::string_view topic) const;
  double ReadPerSecond(std::string_view group, std::string_view topic) const;

  // How much there was in the last minute, hour and day, and up to a sixth, a sixth and a 24th of
  // that before.
  struct Sums {
    uint64_t minute = 0;
    uint64_t hour = 0;
    uint64_t day = 0;
  };
  // By Apache's names and keys (BROKER-ADMIN-16). Empty: there was none, or nobody counts that.
  std::optional<Sums> SumsOf(std::string_view statistic, std::string_view key) const;

  class Rate {
   public:
    void Add(uint64_t count);
    void Sample();
    double PerSecond() const;
    Sums sums() const;
    int64_t total() const { return static_cast<int64_t>(count_); }
    // For ten minutes, and for a day.
    bool idle() const { return idle_samples_ > 10 * kSamplesOfAMinute; }
    bool forgotten() const { return idle_samples_ > 24 * 60 * kSamplesOfAMinute; }

   private:
    static constexpr int kSamplesOfAMinute = minutes(1) / kSamplePeriod;

    uint64_t count_ = 0;
    // What the count was, the newest first: every ten seconds, ten minutes and hour.
    std::array<uint64_t, kSamplesOfAMinute + 1> minute_{};
    std::array<uint64_t, 7> hour_{};
    std::array<uint64_t, 25> day_{};
    int64_t sample_count_ = 0;
    int idle_samples_ = 0;
  };
  struct Traffic {
    Rate messages;
    Rate bytes;

    void Add(const Amount& amount);
    void Sample();
  };
  struct ReadTopic {
    std::map<int32_t, QueueOffset> next;
    Traffic traffic;
    std::optional<Rate> sent_back;
    int64_t dead_letters = 0;
    int64_t late_acks = 0;
  };
  // The bounds of all histograms are Apache's.
  struct StoredTopic {
    Traffic traffic;
    std::map<MessageType, Histogram<1 << 10, 4 << 10, 512 << 10, 1 << 20, 2 << 20, 4 << 20>> sizes;
  };
  struct TimedTopic {
    Histogram<60, 600, 3600, 43'200, 86'400, 259'200> delay_seconds;
    int64_t delivered = 0;
    Rate activity;
  };
  struct TransactedTopic {
    Histogram<5, 60, 600, 3600, 43'200, 86'400> open_seconds;
    int64_t committed = 0;
    Rate activity;
  };
  template <typename T>
  using ByName = Rows<std::string, T>;

  const ByName<StoredTopic>& topics() const { return stored_; }
  const ByName<ByName<ReadTopic>>& groups() const { return groups_; }
  const ByName<TimedTopic>& timed() const { return timed_; }
  const ByName<TransactedTopic>& transacted() const { return transacted_; }

 private:
  ReadTopic& FindOrMake(std::string_view group, std::string_view topic);
  const ReadTopic* Find(std::string_view group, std::string_view topic) const;

  Rate all_stored_;
  Rate all_read_;
  ByName<StoredTopic> stored_;
  ByName<ByName<ReadTopic>> groups_;
  ByName<TimedTopic> timed_;
  ByName<TransactedTopic> transacted_;
};

}  // namespace rmq::broker
