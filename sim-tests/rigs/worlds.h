// The worlds of rmq-sim: the swarm, its tours and the three rigs. A seed's number says which world
// it runs in, so a seed or a script alone repeats any run (RIG-1).
#pragma once

#include <array>
#include <cstdint>
#include <string_view>

#include "harness/swarm.h"

namespace rmq::simtest {

inline constexpr uint64_t kSeedsOfAWorld = 1'000'000'000'000'000;

struct NamedWorld {
  std::string_view name;
  uint64_t first_seed;
  // A hunt of all worlds runs this many of its seeds for each seed of the swarm. The sum is odd,
  // so two jobs take the swarm's seeds in turn.
  uint64_t share;
};
inline constexpr auto kWorlds = std::to_array<NamedWorld>({{"broker", kSeedsOfAWorld, 30},
                                                           {"replicas", 2 * kSeedsOfAWorld, 6},
                                                           {"proxy", 3 * kSeedsOfAWorld, 11},
                                                           {"tours", 4 * kSeedsOfAWorld, 1},
                                                           {"swarm", 0, 1}});

const NamedWorld& WorldOfSeed(uint64_t seed);
inline bool IsSwarmSeed(uint64_t seed) {
  return WorldOfSeed(seed).first_seed == 0;
}

// A *round* is one seed of the swarm, after the rigs' shares.
uint64_t SeedsInARound();
// REQUIRES: place < SeedsInARound().
uint64_t SeedOfRound(uint64_t swarm_seed, uint64_t place);

// Runs the seed in its world.
SwarmReport RunSeed(const SwarmOptions& options);

}  // namespace rmq::simtest
