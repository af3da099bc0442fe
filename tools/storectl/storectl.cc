// storectl: looks into the files of a store, resets a replica, and imports a store of Apache's
// DLedger.

#include <algorithm>
#include <cstdio>
#include <string>
#include <vector>

#include "storectl/command.h"
#include "storectl/import/import_command.h"
#include "storectl/reset_command.h"

int main(int argc, char** argv) {
  const std::vector<std::string> arguments(argv + 1, argv + argc);
  const bool asks_for_help = std::ranges::find(arguments, "--help") != arguments.end();
  if (!arguments.empty() && arguments.front() == "import" && !asks_for_help) {
    return rmq::storectl::RunImportCommand(std::span(arguments).subspan(1));
  }
  std::string out;
  std::string err;
  const bool resets =
      !arguments.empty() && rmq::storectl::IsResetCommand(arguments.front()) && !asks_for_help;
  const int code = resets ? rmq::storectl::RunResetCommand(arguments, out, err)
                          : rmq::storectl::RunCommand(arguments, out, err);
  std::fwrite(out.data(), 1, out.size(), stdout);
  std::fwrite(err.data(), 1, err.size(), stderr);
  return code;
}
