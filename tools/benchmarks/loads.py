"""Runs a load program of tools/bench on servers, and collects its figures.

The programs (mqbench, and peerbench for the peers) take the same flags. Each prints a line of JSON
for each of its runs. With --pause it also prints "begin" and "end" around the measured part of a
run, and waits for a line after both.
"""

import contextlib
import json
import os
import shutil
import subprocess
import time
from argparse import Namespace
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any, Protocol

from benchmarks.profiler import Profiler
from benchmarks.table import Column
from lib import servers

Command = Sequence[str | Path]
Result = dict[str, Any]  # of one run
Meanwhile = Callable[[subprocess.Popen[str]], None]  # is called with the load once it has begun

# With these flags mqbench is as fast as it can be.
BEST_FLAGS = ["--async", "--pull-batch", "1024"]
ONE_QUEUE = ["--queues", "1"]
RAW = ["--raw", *ONE_QUEUE]


class Cluster(Protocol):
    directory: Path

    def start(self) -> object: ...

    def pids(self) -> dict[str, int]: ...

    def load_command(self) -> Command: ...

    def stop(self) -> None: ...


@contextlib.contextmanager
def running(cluster: Cluster) -> Iterator[None]:
    """Afterwards the servers and their files are gone."""
    try:
        cluster.start()
        yield
    finally:
        cluster.stop()
    shutil.rmtree(cluster.directory)


def run_load(cluster: Cluster, options: Namespace, flags: Sequence[str], column: Column,
             prefix: str = "") -> None:
    """Adds the figures of each run to the column, under keys such as PREFIXsend64.p99_us."""
    command = [*cluster.load_command(), *flags]
    for result in results_of(cluster, options, command, column):
        add_result(column, prefix + name_of(result), result)


def results_of(cluster: Cluster, options: Namespace, command: Command, column: Column, *,
               profiled: bool = True, meanwhile: Meanwhile | None = None) -> list[Result]:
    """Returns the runs that are complete, and notes the others as failures of the column.

    A flag of `command` takes the place of the same one of `options`.
    """
    usual = {"--count": options.count, "--seconds": options.seconds,
             "--warmup": min(options.warmup, options.count),
             "--server-pids": ",".join(map(str, cluster.pids().values()))}
    added = [str(word) for flag in usual.items() if flag[0] not in command for word in flag]
    if not (options.deferred or options.groups):
        added.append("--pause")
    with subprocess.Popen([*command, *added], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        try:
            results = list(follow(process, cluster, options.profiler if profiled else None,
                                  meanwhile))
        except BaseException:
            process.kill()
            raise
    if ended := [name for name, pid in cluster.pids().items() if not is_running(pid)]:
        raise servers.Trouble(f"{column.name}: {' and '.join(ended)} ended during a load")
    if process.returncode != 0:
        column.fail(f"{Path(command[0]).name} ended with {process.returncode}")
    return [result for result in results if is_complete(result, column)]


def follow(process: subprocess.Popen[str], cluster: Cluster, profiler: Profiler | None,
           meanwhile: Meanwhile | None) -> Iterator[Result]:
    """Yields what the load prints of each run, with what was observed between its pauses."""
    assert process.stdout
    observed: Result = {}
    for line in process.stdout:
        if line == "begin\n":
            with profiler.recording() if profiler else contextlib.nullcontext() as profile:
                before, began = counters_of(cluster), time.monotonic()
                resume(process)
                if meanwhile:
                    meanwhile(process)
                process.stdout.readline()  # It is "end", unless the load has failed and ended.
                ended, after = time.monotonic(), counters_of(cluster)
            observed = {"profile": profile, "began": began, "ended": ended,
                        **{name: after[name] - before[name] for name in before}}
            resume(process)
        else:
            yield json.loads(line) | observed


def counters_of(cluster: Cluster) -> dict[str, int]:
    def disk_read_bytes(pid: int) -> int:
        return int(Path(f"/proc/{pid}/io").read_text().partition("\nread_bytes:")[2].split()[0])
    pids = cluster.pids()
    try:
        counters = {"disk_read_bytes": sum(map(disk_read_bytes, pids.values()))}
        if broker := pids.get("broker"):
            statistics = Path(f"/proc/{broker}/task/{broker}/schedstat").read_text()
            counters["main_thread_ns"] = int(statistics.split()[0])
    except OSError as error:
        raise servers.Trouble(f"a server has ended during a load: {error}") from error
    return counters


def resume(process: subprocess.Popen[str]) -> None:
    assert process.stdin
    with contextlib.suppress(BrokenPipeError):
        os.write(process.stdin.fileno(), b"\n")


def is_running(pid: int) -> bool:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except OSError:
        return False


def is_complete(result: Result, column: Column) -> bool:
    if result["failed"] or not result["messages"]:
        column.fail(f"{name_of(result)}: {result['failed']} sends failed, and "
                    f"{result['messages']} succeeded")
        return False
    return True


def name_of(result: Result) -> str:
    return f"{result['phase']}{result['window'] or ''}"


def add_result(column: Column, load: str, result: Result) -> None:
    column.add(load, {key: value for key, value in result.items()
                      if isinstance(value, int | float)})
    if result.get("profile"):
        print(f"{column.name} {load}: the profile is {result['profile']}", flush=True)


def memory_mib(cluster: Cluster, key: str) -> float:
    """VmRSS (now) or VmHWM (the peak) of all its processes."""
    return float(sum(servers.memory_kib(pid, key) for pid in cluster.pids().values()) / 1024)
