// Runs the scripts in testdata/ on a ModelGroup, and tries every order of a few steps.
#include "raft/configuration.h"

#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <optional>
#include <sstream>

#include "base/source_path_for_test.h"
#include "raft/model_group.h"

namespace rmq::raft {
namespace {

std::vector<Peer> PeersOf(const Ids& words) {
  std::vector<Peer> peers;
  for (const std::string& word : words) {
    const size_t mark = word.find("/learner");
    peers.push_back({.id = word.substr(0, mark),
                     .target_role = mark == word.npos ? TargetRole::kVoter : TargetRole::kLearner});
  }
  return peers;
}

// One command of testdata/README.md.
std::string RunCommand(std::optional<ModelGroup>& group, Ids& machines, const std::string& line) {
  std::istringstream words(line);
  std::string verb;
  std::string id;
  words >> verb >> id;
  std::map<std::string, Ids> after;
  std::string clause;
  for (std::string word; words >> word;) {
    if (word.ends_with(':')) {
      clause = word;
    } else {
      after[clause].insert(word);
    }
  }
  if (verb == "bootstrap") {
    Ids initial_voters = after["with:"];
    initial_voters.insert(id);
    machines = initial_voters;
    machines.merge(after["spare:"]);
    group.emplace(initial_voters, machines);
    std::string said = group->Elect(id, initial_voters);
    for (const std::string& other : after["with:"]) group->Copy(id, other, SIZE_MAX, machines);
    return said;
  }
  if (verb == "elect") return group->Elect(id, after["by:"]);
  if (verb == "target") return group->SetTarget(id, PeersOf(after["for:"]));
  if (verb == "step") return group->Step(id);
  if (verb == "restart") return group->Restart(id);
  if (verb == "empty") return group->LoseDisk(id);
  if (verb != "copy") return "no such command";
  const size_t count = after.contains("epochs:") ? std::stoul(*after["epochs:"].begin()) : SIZE_MAX;
  std::string said;
  for (const std::string& follower : after["to:"]) {
    said =
        group->Copy(id, follower, count, after.contains("asking:") ? after["asking:"] : machines);
  }
  return said;
}

// DLEDGER-3, DLEDGER-6, DLEDGER-11, DLEDGER-12, DLEDGER-13, M22.
TEST(Configuration, EachScriptGoesAsItIsWritten) {
  int commands = 0;
  for (const auto& script : std::filesystem::directory_iterator(SourcePath("src/raft/testdata"))) {
    if (script.path().extension() != ".txt") continue;
    std::ifstream lines(script.path());
    std::optional<ModelGroup> group;
    Ids machines;
    int number = 0;
    for (std::string line; std::getline(lines, line);) {
      SCOPED_TRACE(script.path().filename().string() + ":" + std::to_string(++number));
      if (line.empty() || line.starts_with('#')) continue;
      const size_t arrow = line.find("-> ");
      ASSERT_NE(arrow, line.npos);
      EXPECT_EQ(RunCommand(group, machines, line.substr(0, arrow)), line.substr(arrow + 3));
      EXPECT_EQ(group.value().violation(), "");
      ++commands;
    }
  }
  EXPECT_GT(commands, 50);
}

const Ids kFour = {"a", "b", "c", "d"};

// At most one of the initial voters has lost data at a time.
std::vector<ModelGroup> NextGroups(const ModelGroup& group) {
  std::vector<ModelGroup> next;
  const bool all_intact =
      group.HasIntactLog("a") && group.HasIntactLog("b") && group.HasIntactLog("c");
  for (const std::string& id : kFour) {
    if (all_intact && id != "d") next.emplace_back(group).LoseDisk(id);
    if (group.Leads(id)) next.emplace_back(group).Step(id);
    for (const std::string& other : kFour) {
      if (other == id) continue;
      Ids but_other = kFour;
      but_other.erase(other);
      if (!group.Leads(id)) {
        next.emplace_back(group).Elect(id, {other});
        next.emplace_back(group).Elect(id, but_other);
        continue;
      }
      next.emplace_back(group).Copy(id, other, SIZE_MAX, kFour);
      if (group.KnowsTerm(other)) continue;
      for (const std::string& third : kFour) {
        next.emplace_back(group).Copy(id, other, SIZE_MAX, {id, third});
      }
    }
  }
  return next;
}

// DLEDGER-11.
TEST(Configuration, NoOrderOfSixStepsLosesAnEpochWhileOneMemberReplacesAnother) {
  ModelGroup first({"a", "b", "c"}, kFour);
  first.Elect("a", kFour);
  for (const char* id : {"b", "c"}) first.Copy("a", id, SIZE_MAX, kFour);
  first.SetTarget("a", PeersOf({"a", "b", "d"}));
  for (const char* id : {"b", "c", "d"}) first.Copy("a", id, SIZE_MAX, kFour);

  std::set<ModelGroup> seen = {first};
  std::vector<const ModelGroup*> front = {&*seen.begin()};
  std::set<Ids> voters;
  for (int depth = 0; depth < 6; ++depth) {
    for (const ModelGroup* group : std::exchange(front, {})) {
      for (ModelGroup& after : NextGroups(*group)) {
        ASSERT_EQ(after.violation(), "");
        voters.insert(after.CommittedConfiguration().Voters());
        const auto [at, is_new] = seen.insert(std::move(after));
        if (is_new) front.push_back(&*at);
      }
    }
  }
  EXPECT_EQ(voters, (std::set<Ids>{{"a", "b", "c"}, kFour, {"a", "b", "d"}}));
}

}  // namespace
}  // namespace rmq::raft
