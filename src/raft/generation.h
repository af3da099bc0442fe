// A generation is a rank above the term. An operator's takeover begins a new one at another site.
//
// The generation is kept in the upper digits of the term. Whatever compares terms therefore ranks
// generations too: votes, epochs, witnesses, and the NameServers of any release.
//
// Members pass terms on, so the old site soon has a term of the new generation. It must not use
// that term to campaign, which is what MayCampaign says. No I/O. Rules: spec/ha/sites.md.
#pragma once

#include <cstdint>
#include <iterator>
#include <string>

#include "raft/log_end.h"
#include "raft/write_quorum.h"

namespace rmq::raft {

inline constexpr int64_t kTermsPerGeneration = 1'000'000'000;

constexpr int64_t GenerationOf(int64_t term) {
  return term / kTermsPerGeneration;
}

// The lower digits of a term. They fit into the 32 bits that Apache's tools have for a term.
constexpr int64_t TermInGeneration(int64_t term) {
  return term % kTermsPerGeneration;
}

// SITE-11: whether a member in `term` may stand for the next term. It may only if the last epoch of
// its `own` log is of that generation, because only then does it know who votes there.
constexpr bool MayCampaign(int64_t term, LogEnd own) {
  return GenerationOf(term + 1) <= GenerationOf(own.term);
}

// SITE-10: the term with which `founder` begins a generation after that of `term`. The `members` of
// a group take the generations in turn, so two takeovers that know nothing of each other begin
// different ones. The lower digits go on counting.
inline int64_t TermOfTakeover(int64_t term, const std::string& founder, Ids members) {
  const auto place = members.insert(founder).first;
  const int64_t turn = std::distance(members.begin(), place);
  int64_t generation = GenerationOf(term) + 1;
  while (generation % std::ssize(members) != turn) ++generation;
  return (generation * kTermsPerGeneration) + (term % (kTermsPerGeneration / 2)) + 1;
}

}  // namespace rmq::raft
