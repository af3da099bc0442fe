"""The fixtures: a directory, a network, and servers on ports of their own."""

import argparse
import contextlib
import os
import shutil
import signal
import tempfile
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from lib import network, suites
from lib.deployments import Instances
from lib.groups import SMALL_FILES, Group, Keys, Member, new_group
from lib.proxies import Proxy
from system_tests.options import pytest_addoption  # noqa: F401
from system_tests.selection import pytest_collection_modifyitems, take_names  # noqa: F401

FAILED = pytest.StashKey[bool]()
WORKERS: list[int] = []  # the processes that run the cases
LOG_LINES = 12  # of each log, in the report of a failure
# Our programs and Apache's would read them.
FOREIGN_VARIABLES = ("JAVA_OPT", "JAVA_OPT_EXT", "NAMESRV_ADDR", "ROCKETMQ_HOME",
                     "ROCKETMQ_ACCESS_KEY", "ROCKETMQ_SECRET_KEY", "ROCKETMQ_TRUSTED_NETWORKS")


def pytest_configure(config: pytest.Config) -> None:
    signal.signal(signal.SIGTERM, signal.default_int_handler)  # So that fixtures stop servers.
    take_names(config)
    if hasattr(config, "workerinput"):
        # Linux may share the processors between sessions first. Servers and Chromium have sessions
        # of their own. In one session together, the clients of all cases would miss their timeouts.
        os.setsid()


@pytest.hookimpl(optionalhook=True)
def pytest_xdist_newgateway(gateway: Any) -> None:
    WORKERS.append(gateway.remote_exec("import os; channel.send(os.getpid())").receive())


def pytest_keyboard_interrupt() -> None:
    """The terminal's signal does not reach the workers."""
    for worker in WORKERS:
        with contextlib.suppress(ProcessLookupError):
            os.kill(worker, signal.SIGTERM)


def pytest_unconfigure(config: pytest.Config) -> None:
    """Scripts read this last line."""
    reporter = config.pluginmanager.get_plugin("terminalreporter")
    counts = {kind: len(reporter.stats.get(kind, [])) if reporter else 0
              for kind in ("passed", "failed", "error")}
    if any(counts.values()) and not hasattr(config, "workerinput"):
        print(f"{counts['passed']} passed, {counts['failed'] + counts['error']} failed")


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(item: pytest.Function
                              ) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    """A failure shows the ends of the logs in the case's directory."""
    report = yield
    directory = (item.funcargs or {}).get("directory")
    if report.failed and isinstance(directory, Path) and directory.exists():
        item.stash[FAILED] = True
        for log in sorted([*directory.glob("*.log"), *directory.glob("*/*.log")]):
            lines = log.read_text(errors="replace").splitlines()[-LOG_LINES:]
            report.sections.append((str(log), "\n".join(line[:300] for line in lines)))
        report.sections.append(("kept", str(directory)))
    return report


@pytest.fixture(autouse=True)
def surroundings(request: pytest.FixtureRequest) -> Iterator[None]:
    """Carries out the marks `clients` and `own_network`. A case may change os.environ."""
    for mark in request.node.iter_markers("clients"):
        for client in mark.args:
            suites.SUITES.get(client, client).build()
    with contextlib.ExitStack() as stack:
        stack.enter_context(mock.patch.dict(os.environ))
        for variable in FOREIGN_VARIABLES:
            os.environ.pop(variable, None)
        if request.node.get_closest_marker("own_network"):
            stack.enter_context(network.own_network())
        yield


@pytest.fixture(scope="session")
def options(pytestconfig: pytest.Config) -> argparse.Namespace:
    """Those of options.py."""
    return pytestconfig.option


@pytest.fixture
def binaries(options: argparse.Namespace) -> Path:
    return Path(options.bin)


@pytest.fixture
def directory(request: pytest.FixtureRequest, options: argparse.Namespace) -> Iterator[Path]:
    """An empty one. It stays if the case fails."""
    if options.dir:
        options.dir.mkdir(parents=True, exist_ok=True)
    prefix = request.path.stem.replace("test_", "rmq-") + "-"
    path = Path(tempfile.mkdtemp(prefix=prefix, dir=options.dir)).resolve()
    yield path
    if options.keep or options.dir or request.node.stash.get(FAILED, False):
        print(f"kept: {path}")
    else:
        shutil.rmtree(path)


@pytest.fixture
def short_lived_java(directory: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Apache's servers do without the second compiler, and unpack RocksDB into `directory`."""
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", "-XX:TieredStopAtLevel=1")
    monkeypatch.setenv("ROCKSDB_SHAREDLIB_DIR", str(directory))


@pytest.fixture
def group(directory: Path, binaries: Path) -> Iterator[Group]:
    """A running NameServer, and four brokers of one name that have not started."""
    with new_group(directory, binaries) as running:
        yield running


@pytest.fixture
def keys() -> Keys:
    """The settings of `broker`, `pair` and `dledger`. A file may have its own fixture."""
    return SMALL_FILES


@pytest.fixture
def broker(group: Group, keys: Keys) -> Member:
    """A single master, which is in the routes."""
    group.start_as(0, "ASYNC_MASTER", keys)
    return group.master(replicas=0)


@pytest.fixture
def pair(group: Group, keys: Keys) -> list[Member]:
    """A SYNC_MASTER, and its slave in sync."""
    members = [group.start_as(0, "SYNC_MASTER", keys), group.start_as(1, "SLAVE", keys)]
    group.master(replicas=1)
    return members


@pytest.fixture
def dledger(group: Group, keys: Keys) -> list[Member]:
    """Three members that have elected a leader. `group.master` finds it."""
    members = group.start_dledger(keys)
    group.master(replicas=2)
    return members


@pytest.fixture
def proxy(group: Group) -> Iterator[Proxy]:
    """Our proxy in front of `group`."""
    ours = Proxy(group.directory / "proxy", [group.binaries / "mqproxy"], group.address)
    try:
        ours.start()
        yield ours
    finally:
        ours.stop()


@pytest.fixture
def instances(group: Group, proxy: Proxy) -> Iterator[Instances]:
    """Launches Apache's consumers for Java and Go, and kills them in the end."""
    made = Instances(group, proxy)
    yield made
    made.kill_all()
