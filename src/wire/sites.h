// The requests with which an operator looks at the sites of a replica group, and moves its home to
// another site. They are not Apache's. Beans: see json_bean.h. Rules: spec/ha/sites.md.
#pragma once

#include <compare>
#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace rmq::wire {

// Where the log of a member ends. Of two logs the greater one is the more recent.
struct LogPlace {
  int64_t term = 0;
  int64_t epoch = 0;
  int64_t offset = 0;

  auto operator<=>(const LogPlace&) const = default;

  template <typename V>
  void Fields(V& v) {
    v.Field("epoch", epoch);
    v.Field("offset", offset);
    v.Field("term", term);
  }
};

// What a copy of a log lacks, and what a takeover with that copy would lose.
struct CopyGap {
  int64_t millis = 0;  // For so long the copy has been incomplete.
  int64_t message_count = 0;
  // The count is projected from the recent rate of messages. Otherwise the master has counted.
  bool is_estimate = false;

  template <typename V>
  void Fields(V& v) {
    v.Field("estimate", is_estimate);
    v.Field("messageCount", message_count);
    v.Field("millis", millis);
  }
};

// The body of GET_SITE_STATUS. It may be empty.
struct SiteQuestion {
  // The site to which the operator thinks of moving. It asks for `obstacle` and `own_gap`.
  std::string site;
  // These two ask a master for `gap_of_copy`. They are as in the SiteStatus of the copy's member.
  std::string member;
  std::optional<LogPlace> copy;

  template <typename V>
  void Fields(V& v) {
    v.Field("copy", copy);
    v.Field("member", member);
    v.Field("site", site);
  }
};

struct SiteMember {
  std::string id;       // as haStatus shows it
  std::string address;  // for clients; empty if the member has never connected
  std::string site;
  bool is_learner = false;
  // Only a master knows these two. The lag is measured for the learners at other sites.
  bool follows = false;
  std::optional<int64_t> lag_millis;

  template <typename V>
  void Fields(V& v) {
    v.Field("address", address);
    v.Field("follows", follows);
    v.Field("id", id);
    v.Field("lagMillis", lag_millis);
    v.Field("learner", is_learner);
    v.Field("site", site);
  }
};

// The response to GET_SITE_STATUS: a replica group, as one of its members sees it.
struct SiteStatus {
  std::string member;  // The id of that member in elections.
  std::string site;    // Its zone. It is empty if the member has none.
  // The site of all members that may lead. It is empty if they do not have the same one.
  std::string home;
  int64_t generation = 0;
  bool elects = false;     // The replica group runs with DLedger or in controller mode.
  bool is_master = false;  // The member leads, and takes messages.
  bool is_moving = false;  // At a master: a switch is under way.
  LogPlace log;
  std::vector<SiteMember> members;  // including the one that responds
  std::string waiting;              // as in the HA status
  // Why this member can't do its part in a switch to the site of the question. Empty: it can.
  std::string obstacle;
  std::optional<CopyGap> own_gap;  // at a replica in the site of the question
  std::optional<CopyGap> gap_of_copy;

  template <typename V>
  void Fields(V& v) {
    v.Field("elects", elects);
    v.Field("gapOfCopy", gap_of_copy);
    v.Field("generation", generation);
    v.Field("home", home);
    v.Field("log", log);
    v.Field("master", is_master);
    v.Field("member", member);
    v.Field("members", members);
    v.Field("moving", is_moving);
    v.Field("obstacle", obstacle);
    v.Field("ownGap", own_gap);
    v.Field("site", site);
    v.Field("waiting", waiting);
  }
};

// The body of SWITCH_SITE, which goes to the master, and of TAKE_OVER_SITE, which goes to the
// member that is to lead. The response says that the order is taken, and not that it has been
// carried out.
struct SiteOrder {
  std::string site;
  // TAKE_OVER_SITE: the generation that the member has reported. A late order is refused by it.
  int64_t generation = 0;
  // TAKE_OVER_SITE: the members of the site that run, as in SiteStatus::member. All must agree.
  std::set<std::string> members;

  template <typename V>
  void Fields(V& v) {
    v.Field("generation", generation);
    v.Field("members", members);
    v.Field("site", site);
  }
};

}  // namespace rmq::wire
