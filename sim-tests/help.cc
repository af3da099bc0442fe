#include "help.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdio>

namespace rmq::simtest {
namespace {

struct CommandHelp {
  std::string_view name;
  std::string_view purpose;
  std::string_view usage;
  std::string_view details;
};

constexpr auto kCommandHelps = std::to_array<CommandHelp>({
    {"serve", "Runs a cluster with faults for real clients, and saves the served run.",
     "[OPTION…] [-- COMMAND…]", R"(
COMMAND gets NAMESRV_ADDR, ROCKETMQ_ENDPOINTS and RMQ_SIM_URL in its environment.

  --seed N                  decides the faults (default 1)
  --groups N                the number of replica groups (default 1)
  --replication MODE        dledger (default), controller, master-slave or none
  --faults KIND,…           default, all, none, kill-leader, kill-proxy, partition, pause,
                            lose-send-answer, lose-ack, deliver-twice, lose-commit, refuse-sends,
                            reorder, kill-application, fill-disk, power-cut
  --fault-interval SECONDS  the time between faults (default 10)
  --application 'COMMAND'   starts the application, which kill-application kills and restarts
  --fail-on LIST,…          exits with 4 if one of these lists of the report has an entry
  --topic NAME[:TYPE[:N]]   a topic with N queues; TYPE is normal, fifo, delay or transaction
  --consumer-group NAME     a consumer group; NAME:fifo is an orderly one
  --cluster-file FILE       the topics and consumer groups of a cluster file
  --listen ADDRESS          where the ports are, which have no access control (default 127.0.0.1)
  --advertise HOST          the address or host name at which clients reach them
  --broker-key KEY=VALUE    a setting of all brokers; may be repeated
  --certificate FILE        writes the proxies' TLS certificate
  --save FILE               where the served run goes (default served-SEED.run)
  --max-file MIB            ends the run when that file has this size
  --max-memory MIB          ends the run when it takes this much memory
  --log info|debug          prints the servers' logs
  --json FILE               writes the report as JSON

It exits with COMMAND's code unless that is 0, and with 3 if a limit has ended the run.
)"},
    {"run", "Runs one seed, and prints its verdict and a summary.", "[OPTION…]", R"(
  --seed N                    decides the cluster, the workload and the faults (default 1)
  --save FILE.script          saves the run as a script
  --log info|debug            prints the logs of servers and clients
  --policy NAME               the scheduler's policy, in place of the one that the seed draws:
                              fifo, uniform, starve, priorities or swaps
  --kill-mode unwind|abandon  whether the fibers of a killed process are unwound
  --json FILE                 writes the results as JSON, with all violations
)"},
    {"hunt", "Runs many seeds, and lists the failures by their causes.", "[OPTION…]", R"(
  --world NAME     swarm, tours, or the rig broker, replicas or proxy. The default, all, runs seeds
                   of each rig with each seed of the swarm
  --seeds N        the number of seeds (default 100); with all worlds, those of the swarm
  --minutes M      begins no seed after this time
  --first S        the first seed (default 1)
  --step K         the distance from one seed to the next (default 1)
  --with TRAIT,…   runs only the swarm's seeds that have these traits, such as dledger or grpc
  --jobs J         the number of processes (default 2)
  --stop-at-first  stops at the first failure
  --save DIR       saves each failing run as DIR/seed-N.script
  --marks          counts how many seeds reach each mark in the code
  --cover          names a few cheap seeds that together reach each mark that the hunt reaches
  --list           prints the seeds, and runs none
  --policy NAME    as for `run`
  --json FILE      writes the results as JSON
)"},
    {"twin", "Runs each seed with wrong and with correct clocks, and compares the two.",
     "[OPTION…]", R"(
It takes the options of `rmq-sim hunt`, except --save.
)"},
    {"explore", "Branches runs at rarely reached marks in the code.", "--save DIR [OPTION…]", R"(
  --save DIR       saves the first 100 failing runs as DIR/failure-N.script
  --runs N         the number of seeds and branches
  --minutes M      begins no run after this time
  --first S        the first seed (default 1)
  --jobs J         the number of processes (default 2)
  --stop-at-first  stops at the first failure
  --json FILE      writes the results as JSON
)"},
    {"replay", "Repeats the run in a file.", "FILE [OPTION…]", R"(
FILE is a script, a served run or a recording.

  --log info|debug    prints the logs of servers and clients, up to the failure
  --silent zero|seed  whether the draws that a script lacks are 0 (default) or come from its seed
  --json FILE         writes the results as JSON
)"},
    {"shrink", "Reduces a failing run to a script with only what the failure needs.",
     "FILE|--seed N [OPTION…]", R"(
FILE is a script or a recording. --seed N first saves that seed's run as seed-N.script.

  --out FILE.script  the result (default NAME.small.script, for a FILE called NAME.script)
  --runs N           the most attempts
  --jobs J           the number of processes (default 2)
  --json FILE        writes the results as JSON
)"},
    {"explain", "Writes a run's timeline as a web page.", "FILE [OPTION…]", R"(
FILE is a script, a served run or a recording. The page also shows the moment at which a script's
failure became inevitable.

  --out PAGE.html        the page (default FILE.html)
  --perfetto TRACE.json  also writes the timeline for Perfetto
)"},
    {"recording", "Writes a run as a recording, which `mqconsole --recording` shows.",
     "FILE|--seed N [OPTION…]", R"(
FILE is a script, a served run or a recording.

  --out FILE.recording  the result (default FILE.recording or seed-N.recording)
  --odds RUNS           continues a failing run at random RUNS times from each of 11 moments,
                        and counts the failures; not for a served run
)"},
    {"fork", "Writes a recording of a run with one more fault.",
     "FILE|--seed N --at SECONDS --fault KIND --on BROKER [OPTION…]", R"(
FILE is a script or a recording.

  --at SECONDS          when the fault strikes
  --fault KIND          crash, power-cut, partition, pause, slow-disk, clock-skew or lose-disk
  --on BROKER           broker-a or broker-b, or a replica such as broker-b-1
  --for SECONDS         how long the fault lasts (default 3)
  --out FILE.recording  the result (default FILE.fork.recording or seed-N.fork.recording)
  --odds RUNS           as for `recording`
)"},
    {"bisect", "Finds the first event in which another build runs a seed differently.",
     "--seed N --with PROGRAM", R"(
PROGRAM is the path of the other rmq-sim.
)"},
    {"load", "Measures the simulator's speed under a fixed load.", "[OPTION…]", R"(
  --load w1|w2|w3  w1 is paced, w2 (default) runs at full speed, and w3 is idle
  --seed N         the seed
  --seconds N      the simulated time
  --json FILE      writes the results as JSON
)"},
    {"crashpoints", "Crashes a store before and after each disk operation, and recovers it.",
     "[OPTION…]", R"(
  --list              lists the workloads
  --workload NAME     runs only this workload
  --personality NAME  only this model of a file system: strict, ext4, xfs or lying;
                      honest means all but lying
  --draws N           the number of random outcomes of each power cut
  --every N           crashes only at every Nth operation
  --jobs J            the number of processes (default 2)
  --json FILE         writes the results as JSON

A failure prints the command that repeats it, with these options:
  --at N --before|--during|--after --crash kill|power [--draw K] [--log info|debug]
)"},
});

constexpr std::string_view kFilesAndExitCodes = R"(
A command recognizes a file by its contents, whatever its name:
  script      NAME.script     a seed and its random decisions, as text
  served run  NAME.run        all that real clients sent to `serve`
  recording   NAME.recording  a run that is prepared for the Console

The exit code is 0 if nothing failed, 1 if a run failed, and 2 if an argument or a file is wrong.
shrink, explain, recording and fork exit with 0 once they have written their file.
`rmq-sim COMMAND --help` lists the options of a command.
)";

}  // namespace

std::string HelpOverview() {
  std::string text = "usage: rmq-sim COMMAND [FILE] [OPTION…]\n       rmq-sim --version\n\n";
  for (const CommandHelp& help : kCommandHelps) {
    text += fmt::format("  {:<12} {}\n", help.name, help.purpose);
  }
  return text.append(kFilesAndExitCodes);
}

std::optional<std::string> HelpOf(std::string_view command) {
  const auto* const help = std::ranges::find(kCommandHelps, command, &CommandHelp::name);
  if (help == kCommandHelps.end()) return std::nullopt;
  return fmt::format("usage: rmq-sim {} {}\n\n{}\n{}", help->name, help->usage, help->purpose,
                     help->details);
}

int RefuseArguments(std::string_view command, std::string_view what) {
  const std::string program =
      HelpOf(command).has_value() ? fmt::format("rmq-sim {}", command) : "rmq-sim";
  fmt::print(stderr, "{}: {}\nSee `{} --help`.\n", program, what, program);
  return 2;
}

}  // namespace rmq::simtest
