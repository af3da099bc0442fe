// Surveyor answers the Console's surveys (wire/survey.h). It keeps the rows of the last one, and
// numbers their changes, so that any number of Consoles get only what is new to them, a page at a
// time. It holds nothing until it is asked, and costs sends nothing.
//
// Belongs to BrokerService. One executor. Rules: CONSOLE-1, CONSOLE-2.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "base/rows.h"
#include "broker/common/local_broker.h"
#include "broker/stats/traffic_stats.h"
#include "broker/tables/metadata.h"
#include "runtime/mutex.h"
#include "store/message_store.h"
#include "wire/survey.h"

namespace rmq::broker {

class Surveyor {
 public:
  Surveyor(const LocalBroker& self, store::MessageStore& store, Metadata& metadata,
           const TrafficStats& traffic)
      : self_(self), store_(store), metadata_(metadata), traffic_(traffic) {}

  // What has changed since the survey of version `since`; all if that is none of this session's.
  // `status` is left to the caller. Store times are read for some milliseconds; later surveys bring
  // the others.
  Result<wire::BrokerSurvey> Survey(Context& ctx, std::string_view since);
  // The same in one step and without store times: it touches neither the disk nor anything that the
  // broker acts on.
  wire::BrokerSurvey Glance(std::string_view since);

 private:
  template <typename Row>
  struct Known {
    Row row;
    int64_t change = 0;   // the number of its last change
    int64_t seen_in = 0;  // the number of the last look that has found it
    bool gone = false;
  };
  template <typename Row>
  using Table = Rows<std::string, Known<Row>>;
  // The key of a row in one of the two tables.
  struct RowName {
    const std::string* name = nullptr;
    bool is_group = false;
  };

  // A store time that a row lacks: of a queue's last message, or of the first that waits for a
  // group.
  struct Wanted {
    const std::string* group = nullptr;  // keys of the tables
    const std::string* topic = nullptr;
    int32_t queue = 0;
    int64_t offset = 0;
  };

  void MeasureLightQueues(Context& ctx);
  // Without a `ctx` these take one step.
  Result<void> Look(Context* ctx);
  template <typename Row>
  Result<void> MarkGoneRows(Context* ctx, Table<Row>& table);
  Result<wire::BrokerSurvey> Changes(Context* ctx, std::string_view since) const;

  template <typename Row>
  void NoteChange(const std::string& name, Known<Row>& known);
  void LookAtTopic(const std::string& name, const wire::TopicConfig& config,
                   Known<wire::SurveyedTopic>& known);
  void LookAtGroup(const std::string& name, Known<wire::SurveyedGroup>& known);
  std::vector<wire::SurveyedProgress> ProgressOf(const std::string& group,
                                                 const wire::TopicConfig& config,
                                                 const ConsumerGroup* online);
  void WantOldest(const std::string& name, const wire::SurveyedGroup& group);
  void ReadTimes(Context& ctx, const std::vector<Wanted>& wanted, Tick until);
  void NoteTime(const Wanted& wanted, int64_t time);
  int64_t AddRow(const RowName& row, wire::BrokerSurvey& survey) const;

  const LocalBroker& self_;
  store::MessageStore& store_;
  Metadata& metadata_;
  const TrafficStats& traffic_;
  // Tells the versions of this session from those of others, and from those of rows that have gone
  // and are forgotten.
  std::string life_;
  int64_t look_count_ = 0;
  int64_t last_change_ = 0;
  Rows<int64_t, RowName> by_change_;
  int64_t work_ = 0;
  Tick now_;
  Table<wire::SurveyedTopic> topics_;
  Table<wire::SurveyedGroup> groups_;
  std::vector<Wanted> wanted_first_;  // of each group, the queue in which most waits
  std::vector<Wanted> wanted_later_;
  std::map<std::string, wire::SurveyedLite> lite_;  // by group
  Tick next_lite_measure_;
  size_t read_count_ = 0;
  runtime::Mutex looking_;
  bool reading_ = false;  // the tables stand still meanwhile
};

}  // namespace rmq::broker
