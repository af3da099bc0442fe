"""Runs the programs of the archive for arm64 under qemu-user, beside those for x86-64.

It builds both archives first, unless --packages names a directory that has them.
"""

import argparse
import contextlib
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import archives, broker_requests, round_trips, servers
from lib.groups import SMALL_FILES
from lib.proxies import Proxy

pytestmark = [pytest.mark.named, pytest.mark.own_network]

# This processor has ARMv8.0 and no later feature.
QEMU = ["qemu-aarch64", "-cpu", "cortex-a53"]
# Emulation is slow.
KEYS = {**SMALL_FILES, "waitTimeMillsInSendQueue": 30_000}
# Bytes from 0x80 on show a char that is unsigned on one side only.
BODIES = [f"订单 {number} " * number for number in range(1, 101)]


@pytest.fixture(scope="session")
def tops(options: argparse.Namespace, tmp_path_factory: pytest.TempPathFactory) -> dict[str, Path]:
    """The unpacked archives, by their architecture."""
    subprocess.run([servers.ROOT / "tools/setup", "qemu"], check=True)
    return {name: archives.unpack(archives.archive(name, options.packages),
                                  tmp_path_factory.mktemp(name))
            for name in ("x86_64", "aarch64")}


@pytest.fixture
def x86(tops: dict[str, Path]) -> Path:
    return tops["x86_64"] / "libexec"


@pytest.fixture
def arm(tops: dict[str, Path], directory: Path) -> Path:
    return archives.behind(QEMU, tops["aarch64"], directory / "arm")


@contextlib.contextmanager
def running(directory: Path, binaries: Path) -> Iterator[servers.OurServers]:
    cluster = servers.OurServers(directory, binaries, KEYS)
    try:
        cluster.start()
        yield cluster
    finally:
        cluster.stop()


def output(*command: str | Path) -> str:
    return subprocess.check_output(command, text=True, timeout=500)


def test_programs_need_no_library(tops: dict[str, Path]) -> None:
    programs = (tops["aarch64"] / "libexec").iterdir()
    assert {path.name: archives.shared_parts(path) for path in programs} == {
        name: [] for name in archives.PROGRAMS}


@pytest.mark.clients(*round_trips.CLIENTS)
@pytest.mark.seconds(100)
def test_java_clients_send_and_receive(arm: Path, directory: Path) -> None:
    with running(directory, arm) as cluster, contextlib.ExitStack() as stack:
        round_trips.expect_remoting(cluster.address)
        proxy = Proxy(directory / "proxy", [arm / "mqproxy"], cluster.address,
                      {"tlsMode": "enforcing"})
        stack.callback(proxy.stop)
        proxy.start()
        round_trips.expect_grpc(cluster.address, proxy.grpc)


def test_pages_of_64_kib_serve(tops: dict[str, Path], directory: Path) -> None:
    binaries = archives.behind([*QEMU, "-p", "65536"], tops["aarch64"], directory / "bin")
    with running(directory, binaries) as cluster:
        broker = f"127.0.0.1:{cluster.broker_port}"
        broker_requests.send(broker, "orders", 0, "hello")
        assert broker_requests.messages(broker, "orders", 0) == ["hello"]


def test_store_goes_from_x86_64_to_arm64_and_back(x86: Path, arm: Path, directory: Path) -> None:
    for turn, binaries in enumerate((x86, arm, x86)):
        with running(directory, binaries) as cluster:
            broker = f"127.0.0.1:{cluster.broker_port}"
            for body in BODIES:
                broker_requests.send(broker, "orders", 0, body, TAGS="标签", KEYS="键")
            assert broker_requests.messages(broker, "orders", 0) == BODIES * (turn + 1)
        for judge in (x86, arm):  # It checks the hashes of tags and keys, too.
            output(judge / "storectl", "verify", directory / "store")


@pytest.mark.parametrize("seed", range(1, 11))
def test_seed_has_the_same_hash(seed: int, x86: Path, arm: Path) -> None:
    first, second = ([line for line in output(binaries / "rmq-sim", "run", "--seed", str(seed))
                      .splitlines() if line.startswith(f"seed {seed} hash ")]
                     for binaries in (x86, arm))
    print(*first)
    assert len(first) == 1
    assert first == second
