// Makes docs/settings.md from the daemons' tables of settings (CONFIG-16).
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "wire/config_description.h"

namespace rmq::settings_page {

inline constexpr std::string_view kRewriteCommand =
    "cmake --build --preset dev --target settings_page";

struct DaemonKeys {
  std::string_view title;
  std::string_view introduction;
  std::vector<wire::KeyDescription> keys;
};

// The broker comes first.
std::vector<DaemonKeys> KeysOfAllDaemons();

// A key that another daemon has just as the broker has it is explained at the broker only.
std::string PageText();

}  // namespace rmq::settings_page
