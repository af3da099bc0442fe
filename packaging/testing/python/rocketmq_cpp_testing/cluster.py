"""The clusters that the fixtures give to a test, and the process behind them."""

import contextlib
import dataclasses
import json
import os
import selectors
import shlex
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator
from typing import Any

from .commands import PROGRAMS

START_SECONDS = 60
STOP_SECONDS = 120  # The simulator checks the servers before it ends.
CALL_SECONDS = 600


class ClusterError(Exception):
    """A cluster has not started, has not stopped cleanly, or has refused a request."""


@dataclasses.dataclass(frozen=True)
class Cluster:
    name_server: str  # It is the address for remoting clients.
    endpoints: str  # It is the address for gRPC clients.


@dataclasses.dataclass(frozen=True)
class SimulatedCluster(Cluster):
    url: str

    def post(self, path: str) -> dict[str, Any]:
        """Calls the API of `rmq-sim serve`, as in post("/faults/kill-leader?seconds=5")."""
        return self._call("POST", path)

    def report(self) -> dict[str, Any]:
        """Returns the report since the start of the test."""
        return self._call("GET", "/report")

    def _call(self, method: str, path: str) -> dict[str, Any]:
        # An HTTP proxy of the environment would not reach the simulator.
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        request = urllib.request.Request(self.url + path, method=method)
        try:
            with opener.open(request, timeout=CALL_SECONDS) as response:
                return json.load(response)
        except urllib.error.HTTPError as error:
            with error:
                raise ClusterError(f"{method} {path}: {error.read().decode().strip()}") from None
        except OSError as error:
            raise ClusterError(f"{method} {path}: rmq-sim does not respond: {error}") from None


@contextlib.contextmanager
def launch(kind: str, flags: str) -> Iterator[list[str]]:
    """Runs the script `launch`, and yields the addresses that it prints."""
    what = f"the cluster ({kind} {flags})"
    with subprocess.Popen(["sh", PROGRAMS / "launch", kind, *shlex.split(flags)], text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          start_new_session=True) as process:
        assert process.stdin and process.stdout
        addresses: list[str] = []
        try:
            with selectors.DefaultSelector() as selector:
                selector.register(process.stdout, selectors.EVENT_READ)
                if not selector.select(START_SECONDS):
                    os.killpg(process.pid, signal.SIGKILL)
                    raise ClusterError(f"{what} has not started within {START_SECONDS} s")
            if addresses := process.stdout.readline().split():
                yield addresses
        finally:
            process.stdin.close()
            try:
                process.wait(STOP_SECONDS)
            except subprocess.TimeoutExpired:
                os.killpg(process.pid, signal.SIGKILL)
    if not addresses or process.returncode != 0:
        raise ClusterError(f"{what} has {'failed' if addresses else 'not started'}, with the exit "
                           f"code {process.returncode}. Its stderr has the reason")
