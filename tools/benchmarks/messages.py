"""Measures our servers and Apache's (Java 5.5.0) in turn, on this machine, under the same load.

  tools/bench                     three rounds of both; prints a table
  tools/bench --only ours         without Java
  tools/bench --clients java      only the rows with Apache's Java client
  tools/bench --rounds 1 --seconds 3
  tools/bench --deferred          transactions, and timed messages that are due at one moment
  tools/bench --groups 50         50 consumer groups with SQL filters, with a Filter Server or not
  tools/bench --beside DIR        ours beside the daemons of another build
  tools/bench --peers             ours beside NATS JetStream and Kafka (tools/bench_peers/install)
  tools/bench --peers --setups replicas --rate 30000    only three replicas; the rate for latencies
  tools/bench --peers --setups production    three replicas, TLS, a user, 200 producers, a consumer
  tools/bench --peers --setups backlog production-backlog    a read from the disk, beside sends
  tools/bench --peers --setups scattered-backlog    a backlog between another topic's messages
  tools/bench --security          ours without access control, with it, and with TLS
  tools/bench --security --setups executor    what a signature costs the broker's main thread
  tools/bench --pair              two replicas in controller mode beside three with DLedger
  tools/bench --peers --setups production --only ours --rounds 1 --perf FILE    profiles with perf

The load is mqbench of build/release/bin, and then Apache's Java client: ASYNC_FLUSH, one producer,
bodies of 1 KiB, 128 sends in flight, then one at a time, then everything is consumed. Servers are
fresh in each round. The table shows the median of the rounds; what each round measured is printed
while it runs. A load that fails gives no figure, and the command then fails too. With --peers there
are more loads, and each product has the settings that suit it best.

Needs a release build (cmake --build --preset release --target mqnamesrv mqbroker mqbench mqadmin),
with --groups also mqfiltersrv, with --pair also mqcontroller, and, for Java's servers,
what tools/interop needs.
"""

import argparse
import os
import pathlib
import shlex
import tempfile

from benchmarks import backlog, beside_apache, beside_peers, profiler, security, table
from lib import servers


def parse_options():
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--seconds", type=int, default=6, help="time limit of a load (default: 6)")
    parser.add_argument("--count", type=int, default=200_000, help="the most messages in a load")
    parser.add_argument("--warmup", type=int, default=20_000, help="unmeasured messages sent first")
    parser.add_argument("--only", choices=("ours", "java", "nats", "kafka"),
                        help="measure only these servers")
    kind = parser.add_mutually_exclusive_group()
    kind.add_argument("--peers", action="store_true")
    kind.add_argument("--security", action="store_true")
    kind.add_argument("--pair", action="store_true")
    kind.add_argument("--deferred", action="store_true")
    kind.add_argument("--groups")
    parser.add_argument("--setups", nargs="+", choices=[*beside_peers.SETUPS, *security.SETUPS],
                        metavar="SETUP", help=f"of --peers: {' '.join(beside_peers.SETUPS)}; "
                                              f"of --security: {' '.join(security.SETUPS)}")
    parser.add_argument("--rate", type=int,
                        help="messages per second in latency runs (default: half of the slowest), "
                             f"and beside a backlog (default: {backlog.DEFAULT_RATE})")
    parser.add_argument("--backlog-mb", type=int, default=2000,
                        help="megabytes of bodies in a backlog (default: 2000)")
    parser.add_argument("--backlog-queues", type=int, default=4,
                        help="queues of our backlog's topic (default: 4)")
    parser.add_argument("--idle-reader", action="store_true",
                        help="a backlog's reader gets only the CPU time that servers and senders "
                             "leave, which is closer to a reader on another machine")
    parser.add_argument("--clients", nargs="+", choices=("cpp", "java"),
                        help="of the default comparison (default: both if Apache's servers are in "
                             "it, else cpp)")
    parser.add_argument("--beside", type=pathlib.Path)
    parser.add_argument("--bin", type=pathlib.Path,
                        default=servers.ROOT / "build" / "release" / "bin")
    parser.add_argument("--perf", type=pathlib.Path, metavar="FILE",
                        help="profile each measured run, into FILE, FILE.2, FILE.3 and so on")
    parser.add_argument("--perf-flags", type=shlex.split, default=[], metavar="FLAGS",
                        help="further flags of perf record, as in --perf-flags=-g")
    options = parser.parse_args()
    known = beside_peers.SETUPS if options.peers else security.SETUPS if options.security else ()
    if unknown := [setup for setup in options.setups or () if setup not in known]:
        parser.error(f"this comparison has no set-up {unknown[0]}")
    if options.only and (options.security or options.pair):
        parser.error("--only does not go with --security or --pair")
    if options.only not in (None, "ours", *(("nats", "kafka") if options.peers else ("java",))):
        parser.error(f"this comparison has no column {options.only}")
    if options.clients and (options.peers or options.security or options.pair or options.deferred
                            or options.groups):
        parser.error("--clients goes only with the default comparison")
    if options.perf and (options.deferred or options.groups):
        parser.error("--perf does not go with --deferred or --groups")
    if options.beside and (options.only or options.pair or options.groups):
        parser.error("--beside does not go with --only, --pair or --groups")
    return options


def comparison_of(options):
    if options.peers:
        return beside_peers.comparison(options)
    if options.pair:
        return beside_peers.pair_comparison(options)
    return (security if options.security else beside_apache).comparison(options)


def main():
    options = parse_options()
    options.profiler = options.perf and profiler.Profiler(options.perf, options.perf_flags)
    comparison = comparison_of(options)
    (servers.ROOT / "build").mkdir(exist_ok=True)
    print(f"{os.cpu_count()} processors, load average {os.getloadavg()[0]:.1f}")
    rounds = []
    with tempfile.TemporaryDirectory(prefix="bench-", dir=servers.ROOT / "build") as base:
        for number in range(1, options.rounds + 1):
            print(f"round {number}", flush=True)
            rounds.append({name: table.Column(name) for name in comparison.columns})
            comparison.measure(pathlib.Path(base) / "servers", rounds[-1])
    table.print_table(comparison, rounds)
    if failures := table.failures(rounds):
        raise servers.Trouble("the table leaves out these failed loads:\n" + "\n".join(failures))
