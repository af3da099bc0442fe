// SeededBuggifier lets the sites of RMQ_BUGGIFY fire for as long as it exists. MARK-5.
#pragma once

#include <map>
#include <string_view>

#include "base/buggify.h"
#include "base/hash.h"
#include "sim/draws.h"

namespace rmq::simtest {

class SeededBuggifier final : private Buggifier {
 public:
  explicit SeededBuggifier(sim::Draws& draws) : draws_(draws) { buggifier = this; }
  ~SeededBuggifier() { buggifier = nullptr; }
  SeededBuggifier(const SeededBuggifier&) = delete;
  SeededBuggifier& operator=(const SeededBuggifier&) = delete;

  // Whether the sites of RMQ_BUGGIFY_FAILURE fire.
  void AllowFailures(bool allows) { allows_failures_ = allows; }

 private:
  bool Fires(std::string_view site, Effect effect) override {
    if (effect == Effect::kFailure && !allows_failures_) return false;
    const auto [enabled, is_new] = is_enabled_.try_emplace(site);
    if (is_new) enabled->second = draws_.Chance("buggify: enabled", StableHash(site), 1, 4);
    return enabled->second && draws_.Chance("buggify: fires", StableHash(site), 1, 4);
  }
  nanoseconds DrawPause(std::string_view site) override {
    return microseconds(draws_.Between("buggify: pause", StableHash(site), 1, 3000));
  }

  sim::Draws& draws_;
  bool allows_failures_ = false;
  std::map<std::string_view, bool> is_enabled_;  // by the name of a site
};

}  // namespace rmq::simtest
