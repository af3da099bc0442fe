"""A simulated cluster that `rmq-sim serve` runs for real clients."""

import contextlib
import json
import subprocess
import time
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from lib import servers
from lib.groups import wait_for

Report = dict[str, Any]  # as docs/serve-reference.md describes it
VARIABLES = ("NAMESRV_ADDR", "ROCKETMQ_ENDPOINTS", "RMQ_SIM_URL")
TIMEOUT_SECONDS = 120
# A proxy of the environment must not get requests for loopback.
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))


class ServedCluster:
    """Its files are in `directory`. `served_cluster` starts one."""

    def __init__(self, directory: Path, binaries: Path, arguments: Sequence[str]):
        self.directory, self.binaries = directory, binaries
        self.recording, self.certificate = directory / "served.run", directory / "certificate.pem"
        self.log = directory / "serve.log"
        self.variables: dict[str, str] = {}
        self.began = time.monotonic()
        with self.log.open("w") as log:
            self.process = subprocess.Popen(
                [binaries / "rmq-sim", "serve", *arguments, "--save", self.recording,
                 "--json", directory / "serve.json", "--certificate", self.certificate],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)

    def await_ready(self) -> None:
        def has_printed_variables() -> bool:
            self.expect_running()
            *lines, _ = self.log.read_text().split("\n")  # The last one may be incomplete.
            pairs = (line.partition("=") for line in lines)
            self.variables = {name: value for name, _, value in pairs if name in VARIABLES}
            return len(self.variables) == len(VARIABLES)
        wait_for("the addresses of rmq-sim serve", has_printed_variables)

    def expect_running(self) -> None:
        if self.process.poll() is not None:
            raise servers.Trouble(f"rmq-sim serve has ended with {self.process.returncode}")

    def create_topic(self, topic: str, queues: int) -> None:
        """In each group. Returns once the NameServer has a route."""
        namesrv = self.variables["NAMESRV_ADDR"]
        subprocess.run([self.binaries / "mqadmin", "updateTopic", "-n", namesrv,
                        "-c", "DefaultCluster", "-t", topic, "-r", str(queues), "-w", str(queues)],
                       stdout=subprocess.DEVNULL, check=True, timeout=TIMEOUT_SECONDS)
        wait_for(f"a route of {topic}", lambda: servers.ask_route(namesrv, topic) == 0)

    def request(self, method: str, path: str) -> bytes:
        request = urllib.request.Request(self.variables["RMQ_SIM_URL"] + path, method=method)
        try:
            with HTTP.open(request, timeout=TIMEOUT_SECONDS) as answer:
                return bytes(answer.read())
        except urllib.error.HTTPError as error:
            raise servers.Trouble(f"{method} {path}: {error.code} {error.read()!r}") from error

    def report(self) -> Report:
        """Of the run so far."""
        return dict(json.loads(self.request("GET", "/report")))

    def stop(self) -> tuple[Report, float]:
        """Returns the last report and the run's real seconds. The oracle must have found no bug."""
        self.expect_running()
        self.process.terminate()
        code = self.process.wait(TIMEOUT_SECONDS)
        return self.read_report("serve", code), time.monotonic() - self.began

    def replay(self) -> tuple[Report, float]:
        """The same for a replay of the served run. REQUIRES: it has stopped."""
        began = time.monotonic()
        with (self.directory / "replay.log").open("w") as log:
            done = subprocess.run([self.binaries / "rmq-sim", "replay", self.recording,
                                   "--json", self.directory / "replay.json"],
                                  stdout=log, stderr=log, timeout=300, check=False)
        return self.read_report("replay", done.returncode), time.monotonic() - began

    def read_report(self, command: str, exit_code: int) -> Report:
        file = self.directory / f"{command}.json"
        report = json.loads(file.read_text()) if file.exists() else {}
        if exit_code != 0 or report.get("violations"):
            raise servers.Trouble(f"rmq-sim {command} has ended with {exit_code}; "
                                  f"violations: {report.get('violations')}")
        return dict(report)


@contextlib.contextmanager
def served_cluster(directory: Path, binaries: Path, *arguments: str) -> Iterator[ServedCluster]:
    """After a failure in the block it stops in order too, so that the served run is whole."""
    cluster = ServedCluster(directory, binaries, arguments)
    try:
        cluster.await_ready()
        yield cluster
    finally:
        servers.stop_all([cluster.process], TIMEOUT_SECONDS)
