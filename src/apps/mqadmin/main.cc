// mqadmin: the administrator's command line.
#include <sys/stat.h>

#include <cstdio>

#include "apps/java_options.h"
#include "apps/mqadmin/mqadmin.h"
#include "apps/program.h"
#include "apps/standard_streams.h"
#include "real/read_stream.h"
#include "real/real_runtime.h"

namespace {

void WriteTo(std::FILE* stream, std::string_view text) {
  (void)std::fwrite(text.data(), 1, text.size(), stream);
  (void)std::fflush(stream);
}

}  // namespace

int main(int argc, char** argv) {
  rmq::apps::OpenStandardStreams();
  rmq::apps::EndOnBrokenPipe();
  ::umask(S_IRWXG | S_IRWXO);  // ACCESS-84: it saves bodies and exports, by default in /tmp.
  rmq::mqadmin::Shell shell{.arguments = rmq::apps::Arguments(argc, argv),
                            .name_servers = rmq::apps::Environment("NAMESRV_ADDR"),
                            .out = [](std::string_view text) { WriteTo(stdout, text); },
                            .err = [](std::string_view text) { WriteTo(stderr, text); }};
  shell.environment = [](const std::string& name) { return rmq::apps::Environment(name.c_str()); };
  shell.read = [](const std::string& path, size_t max_bytes) {
    return rmq::real::ReadStream(path == "-" ? "/dev/stdin" : path, max_bytes);
  };
  shell.in = rmq::apps::ReadStandardInput;
  shell.out_is_open = rmq::apps::CheckStandardOutput;
  shell.out_is_terminal = rmq::apps::IsStandardOutputATerminal();
  shell.credentials = rmq::apps::CredentialsFromEnvironment();
  if (const std::string home = rmq::apps::FindApachePlaces().home; !home.empty()) {
    shell.tools_file = home + "/conf/tools.yml";
  }
  if (const std::string directory = rmq::apps::Environment("TMPDIR"); !directory.empty()) {
    shell.temporary_directory = directory;
  }
  // Signals keep their meaning, so that Ctrl-C and `| head` end it. Every failure reaches stderr as
  // a line of the subcommand, and the client's log would repeat it.
  auto runtime = rmq::real::RealRuntime::Create({.log_sink = [](std::string_view) {},
                                                 .io_uring = rmq::real::IoUring::kOff,
                                                 .handle_signals = false,
                                                 .own_process = false});
  if (!runtime.has_value()) {
    shell.err("mqadmin: " + runtime.error().message() + "\n");
    return rmq::apps::kFailed;
  }
  int code = 0;
  (*runtime)->Run([&](rmq::Context& ctx, rmq::runtime::Runtime& world) {
    const auto ran =
        rmq::apps::RunWithTlsOptions(ctx, world, /*has_ports=*/false, [&](auto& secured) {
          code = rmq::mqadmin::RunMqadmin(ctx, secured, shell);
          return rmq::Result<void>();
        });
    if (!ran.has_value()) code = rmq::apps::ReportFailure("mqadmin", ran.error());
  });
  if (std::ferror(stdout) == 0) return code;
  shell.err("mqadmin: the output could not be written completely to stdout\n");
  return rmq::apps::kFailed;
}
