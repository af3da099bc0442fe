"""Measures what large tables cost three DLedger replicas.

  tools/bench_tables                     each table at a usual size, and at ten times that
  tools/bench_tables groups pops --bin build/gcc/bin
  tools/bench_tables --together          all tables at once, at the larger size

A "group" is a consumer group with a member, a topic for retries and 80 offsets. A row of "locks"
is a consumer group that holds 8 queues. For each table and size, a new replica group is filled.
The Console and a scrape then poll it, while a producer sends. At last the leader is killed, and
started again. Needs mqnamesrv, mqbroker and mqconsole.

  fill, MB, written  the leader's CPU time, growth of memory and disk writes during the filling
                     (the kernel counts a whole piece of its page cache for each change)
  change, read       its CPU time for one more row, and for a request about one row
  step               the longest step of a member in CPU time, and its name, apart from the restart
  send               the longest wait of the producer
  failover           from the kill until the next leader has acknowledged a send
  start              from the start until the killed member responds
  snapshot           from then until it has the leader's tables and log
"""

import argparse
import contextlib
import resource
import tempfile
import time
import urllib.request
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from benchmarks.table_fills import NARROW, QUEUE_COUNT, TABLES, WIDE, Client, Table
from lib import broker_requests as broker
from lib import servers
from lib.closed_cluster import USER_KEYS
from lib.groups import Group, Member, new_group, others, running_console, wait_for

REPEATS = 100  # of a change and of a read
COLUMNS = {"fill": "s", "MB": "", "written": "MB", "change": "µs", "read": "µs", "step": "ms",
           "send": "ms", "failover": "s", "start": "s", "snapshot": "s"}
Figures = dict[str, float]


def process_of(member: Member) -> Path:
    assert member.process is not None
    return Path(f"/proc/{member.process.pid}")


def usage(member: Member) -> Figures:
    process = process_of(member)
    nanoseconds = sum(int(stat.read_text().split()[0]) for stat in process.glob("task/*/schedstat"))
    io = dict(line.split(": ") for line in (process / "io").read_text().splitlines())
    return {"fill": nanoseconds / 1e9, "MB": servers.memory_kib(process.name, "VmRSS") / 1024,
            "written": int(io["write_bytes"]) / 1e6}


@contextlib.contextmanager
def counted(member: Member) -> Iterator[Figures]:
    """What the member uses meanwhile is in the figures afterwards."""
    figures: Figures = {}
    before = usage(member)
    yield figures
    figures |= {name: value - before[name] for name, value in usage(member).items()}


def longest_step(members: Sequence[Member]) -> tuple[float, str]:
    return max((int(facts["longestStepMicros"]) / 1000, facts["longestStepName"])
               for facts in (member.facts() for member in members))


def takes_a_send(member: Member) -> bool:
    with contextlib.suppress(broker.Refused):
        broker.send(member.address, "probe", 0, "x")
        return True
    return False


def seconds_until(what: str, look: Callable[[], object]) -> float:
    begin = time.monotonic()
    wait_for(what, look)
    return time.monotonic() - begin


def fetch(url: str) -> None:
    with urllib.request.urlopen(url, timeout=60) as response:
        response.read()


def longest_send_while_polled(group: Group, leader: Member, seconds: float) -> float:
    """In milliseconds."""
    end = time.monotonic() + seconds

    def poll(url: str) -> None:
        while time.monotonic() < end:
            fetch(url)
            time.sleep(2)

    longest = 0.0
    with (running_console(group.binaries, group.address, group.directory / "console") as (port, _),
          ThreadPoolExecutor() as pool):
        polls = [pool.submit(poll, url) for url in (
            f"http://127.0.0.1:{port}/api/v1/overview",
            f"http://127.0.0.1:{leader.keys['metricsPromExporterPort']}/metrics")]
        while time.monotonic() < end:
            longest = max(longest, seconds_until("a send", lambda: takes_a_send(leader)))
            time.sleep(0.01)
        for polled in polls:
            polled.result()
    return longest * 1000


def fail_over(group: Group, members: list[Member], leader: Member) -> Figures:
    rest = others(members, leader)
    leader.kill()
    failover = seconds_until("a new leader", lambda: any(
        member.leads(0) and takes_a_send(member) for member in rest))
    leader.start()
    start = seconds_until("the start", leader.status)
    return {"failover": failover, "start": start,
            "snapshot": seconds_until("the snapshot", lambda: group.master(replicas=2))}


def measure(group: Group, tables: Sequence[Table], factor: int,
            seconds: float) -> tuple[Figures, str]:
    """Returns the figures, and the name of the longest step."""
    members = group.members[:3]
    for member in members:
        group.start_among(members, member, {
            **USER_KEYS, "metricsExporterType": "PROM", "waitTimeMillsInSendQueue": 60_000,
            "metricsPromExporterPort": servers.free_ports()[0], "transactionCheckInterval": 10_000,
            # The clients send one heartbeat each.
            "channelExpiredTimeout": 3_600_000, "serverChannelMaxIdleTimeSeconds": 3600})
    leader = group.master(replicas=2)
    for topic, queues in ((WIDE, QUEUE_COUNT), (NARROW, 1), ("probe", 1)):
        broker.set_topic(leader.address, topic, queues)
    term = leader.facts()["dLegerTerm"]
    with contextlib.ExitStack() as stack:
        client = Client(leader.address, stack)
        with counted(leader) as figures:
            for table in tables:
                table.add(client, range(table.usual_size * factor))
        table, size = tables[-1], tables[-1].usual_size * factor
        with counted(leader) as changes:
            for row in range(size, size + REPEATS):
                table.add(client, range(row, row + 1))
        figures["change"] = changes["fill"] * 1e6 / REPEATS
        if table.read:
            with counted(leader) as reads:
                client.ask_all([table.read] * REPEATS, window=1)
            figures["read"] = reads["fill"] * 1e6 / REPEATS
        figures["send"] = longest_send_while_polled(group, leader, seconds)
        if leader.facts()["dLegerTerm"] != term:
            raise servers.Trouble("there was an election before the kill")
        of_first_leader = longest_step([leader])
        figures |= fail_over(group, members, leader)
    figures["step"], name = max(of_first_leader, longest_step(others(members, leader)))
    return figures, name


def print_row(label: str, figures: Figures, note: str = "") -> None:
    cells = (f"{figures[name]:>11.2f}" if name in figures else " " * 11 for name in COLUMNS)
    print(f"{label:<24}{''.join(cells)}  {note}".rstrip(), flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", metavar="TABLE", choices=[each.name for each in TABLES])
    parser.add_argument("--together", action="store_true")
    parser.add_argument("--seconds", type=float, default=15, help="of the polling (default: 15)")
    parser.add_argument("--bin", type=Path, default=servers.ROOT / "build/release/bin")
    options = parser.parse_args()
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))

    def run(label: str, tables: Sequence[Table], factor: int) -> Figures:
        with (tempfile.TemporaryDirectory(prefix="bench-tables-") as directory,
              new_group(Path(directory), options.bin.resolve()) as group):
            figures, step = measure(group, tables, factor, options.seconds)
        print_row(label, figures, step)
        return figures

    chosen = [table for table in TABLES if table.name in options.names or not options.names]
    print(" " * 24 + "".join(f"{f'{name} {unit}'.strip():>11}" for name, unit in COLUMNS.items()))
    if options.together:
        run("all", chosen, 10)
        return
    for table in chosen:
        usual, large = (run(f"{table.usual_size * factor:,} {table.name}", [table], factor)
                        for factor in (1, 10))
        print_row("  ratio", {name: large[name] / usual[name] for name in large if usual[name] > 0})
