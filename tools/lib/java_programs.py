"""Java programs that a test talks to while they run: clients, and Apache's mqadmin."""

import contextlib
import itertools
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterator, Mapping, Sequence

from lib import servers, suites
from lib.groups import Group, wait_for

JVM_FLAGS = [*suites.EAGER, "-Dcom.rocketmq.remoting.client.connect.timeout=30000"]
COMMAND_SECONDS = 200
# Runs a command line, and returns the words of each line of its output.
Mqadmin = Callable[[str], list[list[str]]]


class JavaProgram:
    """A program of a suite, and the lines that it has printed."""

    def __init__(self, process: subprocess.Popen[str]):
        self.process = process
        self.lines: list[str] = []
        self.times: list[float] = []  # of the lines
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        for line in self.process.stdout or ():
            self.times.append(time.monotonic())
            self.lines.append(line.strip())

    def longest_pause(self, word: str, since: float) -> float:
        """Between two lines that begin with `word`."""
        times = [at for at, line in zip(self.times, self.lines, strict=False)
                 if at >= since and line.startswith(word)]
        return max(b - a for a, b in itertools.pairwise([since, *times]))

    def await_lines(self, wanted: set[str], since: int, seconds: float = 90) -> None:
        def printed() -> bool:
            if self.process.poll() is not None:
                raise servers.Trouble(f"the client has ended: {self.lines[-5:]}")
            return wanted <= set(self.lines[since:])
        try:
            wait_for("all lines of the client", printed, seconds)
        except servers.Trouble as trouble:
            missing = sorted(wanted - set(self.lines[since:]))
            raise servers.Trouble(f"{trouble}; missing: {missing}") from None

    def finish(self) -> None:
        """Ends its input. It has to end well."""
        if self.process.stdin:
            self.process.stdin.close()
        code = self.process.wait(120)
        self.reader.join()
        if code != 0:
            raise servers.Trouble(f"the client has ended with {code}: {self.lines[-5:]}")


@contextlib.contextmanager
def java_program(suite: suites.MavenSuite, main: str, *arguments: str,
                 options: Sequence[str] = ()) -> Iterator[JavaProgram]:
    """`options` are those of the JVM."""
    suite.build()
    program, *flags, _ = suite.command()
    process = subprocess.Popen([program, *options, *flags, f"interop.{main}", *arguments],
                               stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True)
    try:
        yield JavaProgram(process)
    finally:
        process.kill()


def java(suite: str, main: str, options: Sequence[str] = ()) -> list[str]:
    program, *flags, _ = suites.SUITES[suite].command()
    return [program, *JVM_FLAGS, *options, *flags, f"interop.{main}"]


@contextlib.contextmanager
def running_apache_mqadmin(group: Group, environment: Mapping[str, str]) -> Iterator[Mqadmin]:
    with (group.directory / "mqadmin.log").open("w") as errors, subprocess.Popen(
            [*java("admin", "AdminShell", ["-Dinterop.show=true"]), group.address],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True,
            env={**os.environ, **environment}) as shell:
        def read_answer(line: str) -> list[list[str]]:
            rows: list[list[str]] = []
            for text in shell.stdout or ():
                if text == "done\n":
                    return rows
                if text.startswith("failed "):
                    raise servers.Trouble(f"{line}: {text.strip()}")
                rows.append(text.split())
            raise servers.Trouble(f"{line}: Apache's mqadmin has ended")

        def run(line: str) -> list[list[str]]:
            watchdog = threading.Timer(COMMAND_SECONDS, shell.kill)
            watchdog.start()
            try:
                print(line, file=shell.stdin, flush=True)
                return read_answer(line)
            finally:
                watchdog.cancel()
        try:
            yield run
        finally:
            shell.kill()
