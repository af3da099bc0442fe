"""Runs a service of tools/interop/shop and its test driver under `rmq-sim serve`."""

import dataclasses
import json
import os
import re
import shlex
import subprocess
import sys
import time
from pathlib import Path

from lib import network, servers, suites
from lib.served import Report

FOLDER = suites.INTEROP / "shop"
PORT = "8000"  # Each run has a network of its own.
TIMEOUT_SECONDS = 240  # longer than the driver's own deadline
DECLARATIONS = ("--topic", "orders:transaction", "--topic", "refunds",
                "--consumer-group", "billing", "--consumer-group", "refunding")
FAIL_ON = "dropped,dead,rolledBackAfterCommit,committedAfterRollback"
WRONG_BOOKING = re.compile(r"^(\S+) is booked \d+ times$", re.MULTILINE)


class SpringShop:
    """Runs start it again and again, and an archive of its classes nearly halves that time."""
    maven = suites.MavenSuite("shop", "shop", "shop.Shop")
    out = suites.BUILD / "shop-archive"

    def build(self) -> None:
        self.maven.build()
        # The archive takes classes only from jars. The service starts once, without a cluster.
        script = ('jar cf shop.jar -C "$0/classes" . && '
                  f'SHOP_PORT={PORT} SHOP_PROVIDER_MILLIS=0 NAMESRV_ADDR=127.0.0.1:9876 "$@" '
                  '-Duser.home=. -Dspring.context.exit=onRefresh -XX:ArchiveClassesAtExit=shop.jsa '
                  f'-cp "$(pwd -P)/shop.jar:$0/lib/*" {self.maven.main} > start.log')
        with network.own_network():
            suites.build_once(self.out, [], ["sh", "-c", script, self.maven.out.resolve(),
                                             *suites.JVM], directory=self.out)

    def command(self) -> list[str]:
        out = self.out.resolve()
        return [*suites.JVM, "-Duser.home=.", f"-XX:SharedArchiveFile={out}/shop.jsa",
                "-cp", f"{out}/shop.jar:{self.maven.out.resolve()}/lib/*", self.maven.main]


class PythonShop(suites.PythonSuite):
    def command(self) -> list[str]:
        return [str(self.out / "bin" / "python"), "-B", str(FOLDER / "shop.py")]


SERVICES: dict[str, SpringShop | PythonShop] = {"spring": SpringShop(), "python": PythonShop()}


@dataclasses.dataclass
class Run:
    service: str
    bug: str  # or "none"
    seed: int
    faults: str
    orders: int = 40
    provider_millis: int = 200  # how long billing takes for one payment


@dataclasses.dataclass
class Outcome:
    exit_code: int
    seconds: float  # from the start of `rmq-sim serve` to its end
    wrong: set[str]  # the payments that the driver has not found exactly once in the books
    report: Report


def carry_out(run: Run, directory: Path, binaries: Path) -> Outcome:
    """Leaves the logs, the database and the recording in `directory`, which it creates."""
    directory.mkdir()
    log, report = directory / "serve.log", directory / "report.json"
    # On a busy machine, Java's consumer may miss a timeout at its start, and then Spring exits.
    application = (f"until {shlex.join(SERVICES[run.service].command())} >> shop.log 2>&1; "
                   "do sleep 1; done")
    with network.own_network(), log.open("w") as output:
        began = time.monotonic()
        process = subprocess.Popen(
            [binaries / "rmq-sim", "serve", *DECLARATIONS, "--seed", str(run.seed),
             "--faults", run.faults, "--fail-on", FAIL_ON, "--json", report,
             "--application", application,
             "--", sys.executable, FOLDER / "driver.py", str(run.orders)],
            env={**os.environ, "HOME": str(directory), "SHOP_PORT": PORT, "SHOP_BUG": run.bug,
                 "SHOP_PROVIDER_MILLIS": str(run.provider_millis)},
            cwd=directory, stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        try:
            exit_code = process.wait(TIMEOUT_SECONDS)
        finally:
            servers.stop_all([process], TIMEOUT_SECONDS)
    if not report.exists() or not report.stat().st_size:
        raise servers.Trouble(f"rmq-sim serve has ended with {exit_code} and no report: see {log}")
    return Outcome(exit_code, time.monotonic() - began,
                   set(WRONG_BOOKING.findall(log.read_text())), json.loads(report.read_text()))
