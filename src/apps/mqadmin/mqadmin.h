// mqadmin: Apache's subcommands, flags and tables, as a function that runs on any Runtime.
// Rules: spec/client/mqadmin.md.
#pragma once

#include <functional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "access/credentials.h"
#include "runtime/runtime.h"

namespace rmq::mqadmin {

// What a run has from the shell that starts it.
struct Shell {
  std::vector<std::string> arguments;  // without the program's name
  std::string name_servers;            // $NAMESRV_ADDR
  std::string temporary_directory = "/tmp";
  std::function<void(std::string_view)> out;
  std::function<void(std::string_view)> err;
  access::Credentials credentials;  // of the environment
  std::string tools_file;           // has them otherwise, if it exists
  // The value of a variable; empty if it is not set.
  std::function<std::string(const std::string&)> environment;
  // Reads a file or a pipe of at most so many bytes. If it is empty, the runtime's files are read.
  std::function<Result<std::string>(const std::string&, size_t)> read;
  // Waits for some bytes of stdin, and returns their number, or 0 at its end. If it is empty, so is
  // stdin.
  std::function<Result<size_t>(Context&, std::span<char>)> in;
  // Whether `out` still reaches a reader. If it is empty, `out` always does.
  std::function<bool()> out_is_open;
  bool out_is_terminal = false;
};

// Returns the exit code: 0 done, 1 failed in whole or in part, 2 wrong usage, 3 a comparison has
// found differences. A subcommand that repeats itself also ends with `ctx`.
int RunMqadmin(Context& ctx, runtime::Runtime& runtime, const Shell& shell);

}  // namespace rmq::mqadmin
