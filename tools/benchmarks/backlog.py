"""The cold backlog of tools/bench --peers: how fast it is read, and what that does to senders.

A producer writes the backlog with single sends, and the servers' files leave the page cache. Then a
second topic gets sends at a fixed rate, and has a consumer that keeps up. After --seconds, a new
consumer group in another process reads the backlog. The sends before that are compared with those
during it.

A scattered backlog is written while another topic gets large messages, so its messages lie far
apart in the log, and each needs a read of its own.
"""

import subprocess
import time
from argparse import Namespace
from collections.abc import Sequence
from pathlib import Path

from benchmarks import loads, page_cache, peers, setups
from benchmarks.loads import Result
from benchmarks.table import LIBRARY, Column, Row, by_client, cpu_row, latency_rows, rate_row
from lib import servers

Servers = setups.Ours | peers.Nats | peers.NatsCluster

TOPIC, BODY_BYTES = "bench-backlog", 1024
DEFAULT_RATE = 5000
SCATTERED_COUNT, OTHER_BODY_BYTES = 20_000, 64 << 10
NO_TIME_LIMIT = ["--seconds", "3600"]
MOST_CACHED = 0.01  # share of a log that may stay in the page cache
LEAST_FROM_DISK = 0.8  # share of a log; a server may have the rest in its own memory
# One send in so many is slower than each percentile.
PERCENTILES = {"p50_us": 2, "p90_us": 10, "p99_us": 100, "p999_us": 1000}


def rows(prefix: str, what: str) -> list[Row]:
    def latencies(key: str, when: str) -> list[Row]:
        return [row._replace(what=f"{row.what} of sends {when}")
                for row in latency_rows(f"{prefix}{key}", "50", "90", "99", "99.9")]
    read = f"{prefix}read"
    return [
        *by_client(LIBRARY, rate_row(read, f"{what}: read a cold backlog"), cpu_row(read),
                   Row(f"{read}.client_cpu_us", "  reader's CPU", "µs/message", 2, False),
                   Row(f"{read}.mb_per_second", "  rate in the log's files", "MB/s", 0, True)),
        Row(f"{read}.dd_mb_per_second", "  sequential read of those files (dd)", "MB/s", 0, True),
        *by_client(LIBRARY,
                   Row(f"{read}.share_of_dd", "  reader's share of that rate", "%", 0, True),
                   Row(f"{read}.from_disk", "  read from the disk", "% of the log", 0, False),
                   Row(f"{prefix}during.rate", "  sends meanwhile", "messages/s", 0, True),
                   *latencies("before", "before the reader"),
                   *latencies("during", "beside the reader"),
                   Row(f"{prefix}during.p99_growth", "  p99 beside ÷ before", "times", 2, False))]


SCATTERED_ROWS = by_client(
    LIBRARY, rate_row("scattered", "one broker: read a scattered cold backlog"),
    cpu_row("scattered"), Row("scattered.gap_kb", "  distance between its messages", "KB", 0, True))


def measure(cluster: Servers, options: Namespace, column: Column, prefix: str) -> None:
    count = options.backlog_mb * 1_000_000 // BODY_BYTES
    backlog = ["--topic", TOPIC, "--count", str(count), *NO_TIME_LIMIT]
    with loads.running(cluster):
        writing = command_of(cluster, options.backlog_queues, *backlog, "--windows", "4096",
                             "--warmup", "0", "--no-consume")
        written = loads.results_of(cluster, options, writing, column, profiled=False)
        if not written:
            return
        files, size = cluster.log_files()
        make_cold(cluster, files, size)
        dd_seconds = page_cache.seconds_to_read(files, size)
        make_cold(cluster, files, size)
        time.sleep(max(0, written[0]["ended"] + cluster.cache_seconds - time.monotonic()))
        reading = command_of(cluster, options.backlog_queues, *backlog, "--only-consume")
        both = read_beside_sends(cluster, options, reading, column)
    if not both:
        return
    read, sends = both
    from_disk = read["disk_read_bytes"] / size
    if from_disk < LEAST_FROM_DISK:
        column.fail(f"{prefix}read: only {from_disk:.0%} of the backlog came from the disk")
        return
    loads.add_result(column, f"{prefix}read", read | {
        "mb_per_second": size / 1e6 / read["seconds"], "dd_mb_per_second": size / 1e6 / dd_seconds,
        "share_of_dd": 100 * dd_seconds / read["seconds"], "from_disk": 100 * from_disk})
    add_latencies(column, prefix, read, sends, options)


def measure_scattered(cluster: setups.Ours, options: Namespace, column: Column) -> None:
    backlog = ["--topic", TOPIC, "--count", str(SCATTERED_COUNT), *NO_TIME_LIMIT]
    one_by_one = ["--windows", "1", "--warmup", "0", "--no-consume"]

    def write_backlog(other: subprocess.Popen[str]) -> None:
        loads.results_of(cluster, options, command_of(cluster, 1, *backlog, *one_by_one), column,
                         profiled=False)
        other.terminate()

    with loads.running(cluster):
        # The library would compress such bodies.
        other = command_of(cluster, 1, "--raw", "--size", str(OTHER_BODY_BYTES), *one_by_one,
                           *NO_TIME_LIMIT)
        loads.results_of(cluster, options, other, column, profiled=False, meanwhile=write_backlog)
        files, size = cluster.log_files()
        make_cold(cluster, files, size)
        reading = command_of(cluster, 1, *backlog, "--only-consume")
        for read in loads.results_of(cluster, options, reading, column):
            loads.add_result(column, "scattered", read | {"gap_kb": size / SCATTERED_COUNT / 1000})


def command_of(cluster: Servers, queues: int, *flags: str) -> loads.Command:
    ours = [*loads.BEST_FLAGS, "--queues", str(queues)] if isinstance(cluster, setups.Ours) else []
    return [*cluster.load_command(), *flags, *ours]


def make_cold(cluster: Servers, files: Sequence[Path], size: int) -> None:
    """Also evicts the queues, the indexes and the files of the other replicas."""
    for _ in range(5):  # A server may still be writing.
        page_cache.evict(path for path in cluster.directory.rglob("*") if path.is_file())
        cached = sum(map(page_cache.cached_bytes, files))
        if cached <= MOST_CACHED * size:
            return
        time.sleep(1)
    raise servers.Trouble(f"{cached} of the {size} bytes in {files[0].parent} stay in memory")


def read_beside_sends(cluster: Servers, options: Namespace, reading: loads.Command,
                      column: Column) -> tuple[Result, Result] | None:
    """Returns the results of the reader and of the sender, if both are complete."""
    read: list[Result] = []

    def meanwhile(sender: subprocess.Popen[str]) -> None:
        time.sleep(options.seconds)
        priority = ["chrt", "--idle", "0"] if options.idle_reader else []
        read.extend(loads.results_of(cluster, options, [*priority, *reading], column))
        sender.terminate()

    sending = command_of(cluster, 1, "--rate", str(options.rate or DEFAULT_RATE), "--each-latency",
                         *NO_TIME_LIMIT)
    sends = loads.results_of(cluster, options, sending, column, profiled=False, meanwhile=meanwhile)
    return (read[0], sends[0]) if read and sends else None


def add_latencies(column: Column, prefix: str, read: Result, sends: Result,
                  options: Namespace) -> None:
    rate = options.rate or DEFAULT_RATE

    def percentiles(begin: float, seconds: float) -> dict[str, float]:
        """Of the sends that were due in that time. It leaves out those with too few samples."""
        first = max(0, round((begin - sends["began"]) * rate))
        ordered = sorted(sends["send_latencies_ns"][first:first + round(seconds * rate)])
        return {name: ordered[(len(ordered) - 1) * (one_in - 1) // one_in] / 1000
                for name, one_in in PERCENTILES.items() if len(ordered) >= max(one_in, 100)}

    before = percentiles(sends["began"], options.seconds)
    during = percentiles(read["ended"] - read["seconds"], read["seconds"])
    if before and during:
        during |= {"rate": rate, "p99_growth": during["p99_us"] / before["p99_us"]}
    column.add(f"{prefix}before", before)
    column.add(f"{prefix}during", during)
