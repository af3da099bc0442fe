#include "settings_page/page.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <regex>
#include <sstream>
#include "base/source_path_for_test.h"

namespace rmq::settings_page {
namespace {

using testing::AnyOf;
using testing::HasSubstr;
using testing::MatchesRegex;
using testing::Not;

std::vector<wire::KeyDescription> AllKeys() {
  std::vector<wire::KeyDescription> all;
  for (const DaemonKeys& daemon : KeysOfAllDaemons()) {
    EXPECT_FALSE(daemon.keys.empty()) << daemon.title;
    all.insert(all.end(), daemon.keys.begin(), daemon.keys.end());
  }
  return all;
}

// CONFIG-16.
TEST(Settings, EachKeyWithAnEffectHasASentence) {
  for (const wire::KeyDescription& key : AllKeys()) {
    if (key.effect == "none") continue;
    EXPECT_THAT(key.meaning, MatchesRegex("[A-Z0-9][^ ]* [^ ]+ .+[.]")) << key.name;
  }
}

// CONFIG-16. The key's name tells whether it is a time, a size or a share.
TEST(Settings, EachTimeAndSizeHasAUnit) {
  const std::regex measure("Interval|Time|Period|Mill|Ms$|Sec|Byte|Size|Ratio");
  const std::regex count("maxPopPollingSize|splitMetadataSize|.*PollingBatchSize");
  for (const wire::KeyDescription& key : AllKeys()) {
    EXPECT_THAT(key.unit, AnyOf("", "ms", "s", "hours", "ms since 1970", "bytes", "bytes/s", "%"))
        << key.name;
    const bool is_number = key.effect != "none" && (key.type == "int" || key.type == "long");
    if (is_number && std::regex_search(key.name, measure) && !std::regex_match(key.name, count)) {
      EXPECT_NE(key.unit, "") << key.name;
    }
  }
}

// CONFIG-5: `mqbroker -p | grep =` finds settings only.
TEST(Settings, NoExplanationHasAnEqualsSign) {
  for (const wire::KeyDescription& key : AllKeys()) {
    EXPECT_THAT(key.meaning + key.default_note + key.unsupported, Not(HasSubstr("="))) << key.name;
  }
}

// CONFIG-16.
TEST(Settings, TheManualPageIsUpToDate) {
  std::stringstream page;
  page << std::ifstream(SourcePath("docs/settings.md")).rdbuf();
  EXPECT_TRUE(page.str() == PageText())
      << "docs/settings.md is out of date. Rewrite it with: " << kRewriteCommand;
}

}  // namespace
}  // namespace rmq::settings_page
