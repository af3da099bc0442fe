"""Runs one seed of the instrumented simulator with some mutants active."""

import contextlib
import hashlib
import json
import os
import pathlib
import pickle
import resource
import shutil
import signal
import subprocess
import tempfile
import threading
import zlib
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from mutation.mutant import ACTIVE, Switched

TABLE_VARIABLE = "RMQ_MUTATION_TABLE"
MEMORY_BYTES = 8 << 30
# A hang is measured in CPU time, which a busy machine does not stretch. The wall clock only ends
# a process that waits without using the CPU.
WALL_SECONDS_PER_CPU_SECOND = 60


class Run(NamedTuple):
    failure: str | None
    cpu_seconds: float
    packed_table: bytes

    def table(self) -> bytes:
        """Returns the flags of each slot after the run."""
        return zlib.decompress(self.packed_table)


def describe_failure(exit_code: int, output: str,
                     violations: Sequence[Mapping[str, str]]) -> str | None:
    """`violations` are those of the run's JSON."""
    if exit_code == 0:
        return None
    lines = output.splitlines()
    if exit_code == -signal.SIGXCPU:
        return "hang: the run passed its deadline"
    if assertion := next((line for line in lines if "assertion failed" in line), None):
        return f"assertion: {assertion}"
    if exit_code < 0:
        return f"crash: {signal.strsignal(-exit_code)}"
    if violations:
        return f"violation: {violations[0]['checker']}: {violations[0]['text']}"
    return f"crash: exit code {exit_code}: {lines[-1] if lines else 'no output'}"


class Simulator:
    """Runs are deterministic, so their results are kept in `cache` until the program changes."""

    def __init__(self, program: pathlib.Path, slot_count: int, cache: pathlib.Path,
                 run_flags: Sequence[str] = ()) -> None:
        self.program = program
        self.slot_count = slot_count
        self.run_flags = tuple(run_flags)
        self.results = cache / hashlib.sha256(program.read_bytes()).hexdigest()
        if not self.results.exists():
            shutil.rmtree(cache, ignore_errors=True)
            self.results.mkdir(parents=True)

    def run(self, seed: int, mutants: Sequence[Switched], cpu_limit: int) -> Run:
        key = repr((seed, sorted(mutant.slot for mutant in mutants), cpu_limit, self.run_flags))
        saved = self.results / hashlib.sha256(key.encode()).hexdigest()
        if saved.exists():
            return Run(*pickle.loads(saved.read_bytes()))
        run = self.execute(seed, mutants, cpu_limit)
        partial = saved.with_suffix(".partial")
        partial.write_bytes(pickle.dumps(tuple(run)))
        partial.replace(saved)
        return run

    @contextlib.contextmanager
    def table(self, mutants: Sequence[Switched]) -> Iterator[pathlib.Path]:
        """Yields a table in which these mutants are active, in a temporary folder of its own."""
        flags = bytearray(self.slot_count)
        for mutant in mutants:
            flags[mutant.slot] = ACTIVE
        with tempfile.TemporaryDirectory() as folder:
            table = pathlib.Path(folder, "table")
            table.write_bytes(flags)
            yield table

    def command(self, mutants: Sequence[Switched],
                *arguments: str | pathlib.Path) -> subprocess.CompletedProcess[str]:
        """Runs any command of the simulator, without limits and without the cache."""
        with self.table(mutants) as table:
            return subprocess.run([self.program, *arguments], check=False, stdout=subprocess.PIPE,
                                  stderr=subprocess.STDOUT, text=True, errors="replace",
                                  env=os.environ | {TABLE_VARIABLE: str(table)})

    def execute(self, seed: int, mutants: Sequence[Switched], cpu_limit: int) -> Run:
        with self.table(mutants) as table:
            output, results = table.with_name("output"), table.with_name("results.json")
            with output.open("wb") as file:
                process = subprocess.Popen(
                    [self.program, "run", "--seed", str(seed), "--json", results, *self.run_flags],
                    stdout=file, stderr=file, env=os.environ | {TABLE_VARIABLE: str(table)})
            cpu_seconds = wait_within_limits(process, cpu_limit)
            # A run that was stopped from outside says nothing about its mutants.
            if -process.returncode in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
                raise KeyboardInterrupt
            has_verdict = process.returncode == 1 and results.exists()
            found = json.loads(results.read_text(errors="replace")) if has_verdict else {}
            failure = describe_failure(process.returncode, output.read_text(errors="replace"),
                                       found.get("violations", []))
            return Run(failure, cpu_seconds, zlib.compress(table.read_bytes()))


def wait_within_limits(process: subprocess.Popen[bytes], cpu_limit: int) -> float:
    """Returns the CPU seconds that it used. At either deadline it gets SIGXCPU."""
    resource.prlimit(process.pid, resource.RLIMIT_CORE, (0, 0))
    resource.prlimit(process.pid, resource.RLIMIT_AS, (MEMORY_BYTES, MEMORY_BYTES))
    resource.prlimit(process.pid, resource.RLIMIT_CPU, (cpu_limit, cpu_limit + 1))
    watchdog = threading.Timer(cpu_limit * WALL_SECONDS_PER_CPU_SECOND, os.kill,
                               (process.pid, signal.SIGXCPU))
    watchdog.start()
    try:
        _, status, usage = os.wait4(process.pid, 0)
    finally:
        watchdog.cancel()
    process.returncode = os.waitstatus_to_exitcode(status)
    return usage.ru_utime + usage.ru_stime
