// Where tests find the files of the repository.
#pragma once

#include <string>
#include <string_view>

namespace rmq {

// The absolute path of `path`, such as "docs/settings.md". It is a function so that only one small
// file depends on the place of the checkout: ccache then serves the tests of every checkout.
std::string SourcePath(std::string_view path);

}  // namespace rmq
