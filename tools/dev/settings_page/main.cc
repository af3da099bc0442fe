// Prints docs/settings.md.

#include <fmt/format.h>

#include "settings_page/page.h"

int main() {
  fmt::print("{}", rmq::settings_page::PageText());
}
