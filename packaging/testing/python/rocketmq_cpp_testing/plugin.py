"""The pytest plugin: the fixtures rmq_broker and rmq_sim, and the marks that configure them."""

import contextlib
import os
from collections.abc import Iterator, Sequence

import pytest

from .cluster import Cluster, SimulatedCluster, launch


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "rmq_broker(flags): the flags of the fixture rmq_broker")
    config.addinivalue_line(
        "markers", "rmq_sim(flags, fail_on=[]): the flags of `rmq-sim serve` for the fixture "
        "rmq_sim, and the lists of its report that must stay empty")


def broker_mark(flags: str = "") -> str:
    return flags


def sim_mark(flags: str = "", fail_on: Sequence[str] = ()) -> tuple[str, Sequence[str]]:
    return flags, fail_on.split(",") if isinstance(fail_on, str) else fail_on


def export(monkeypatch: pytest.MonkeyPatch, cluster: Cluster) -> None:
    monkeypatch.setenv("NAMESRV_ADDR", cluster.name_server)
    monkeypatch.setenv("ROCKETMQ_ENDPOINTS", cluster.endpoints)


class SharedSimulator(contextlib.ExitStack):
    """Keeps one simulated cluster for as long as consecutive tests have the same flags."""

    running: tuple[str, SimulatedCluster] | None = None

    def with_flags(self, flags: str) -> SimulatedCluster:
        if url := os.environ.get("RMQ_SIM_URL"):  # The tests run under `rmq-sim serve`.
            return SimulatedCluster(os.environ.get("NAMESRV_ADDR", ""),
                                    os.environ.get("ROCKETMQ_ENDPOINTS", ""), url)
        if self.running is None or self.running[0] != flags:
            self.running = None
            self.close()
            self.running = flags, SimulatedCluster(*self.enter_context(launch("sim", flags)))
        return self.running[1]


@pytest.fixture(scope="session")
def _rmq_simulator() -> Iterator[SharedSimulator]:
    with SharedSimulator() as simulator:
        yield simulator


@pytest.fixture
def rmq_broker(request: pytest.FixtureRequest,
               monkeypatch: pytest.MonkeyPatch) -> Iterator[Cluster]:
    """A new NameServer, broker and proxy for this test, without faults."""
    mark = request.node.get_closest_marker("rmq_broker", pytest.mark.rmq_broker.mark)
    with launch("broker", broker_mark(*mark.args, **mark.kwargs)) as addresses:
        cluster = Cluster(*addresses)
        export(monkeypatch, cluster)
        yield cluster


@pytest.fixture
def rmq_sim(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch,
            _rmq_simulator: SharedSimulator) -> Iterator[SimulatedCluster]:
    """An empty simulated cluster with faults."""
    mark = request.node.get_closest_marker("rmq_sim", pytest.mark.rmq_sim.mark)
    flags, fail_on = sim_mark(*mark.args, **mark.kwargs)
    cluster = _rmq_simulator.with_flags(flags)
    cluster.post("/reset")
    lists = [name for name, value in cluster.report().items()
             if isinstance(value, list) and name not in ("faults", "violations")]
    for name in fail_on:
        if name not in lists:
            pytest.fail(f"fail_on: the report has no list of messages {name}, but "
                        f"{', '.join(lists)}", pytrace=False)
    export(monkeypatch, cluster)
    yield cluster
    report = cluster.report()
    found = [f"{name}: {entry['keys'] or entry['id']}: {entry['cause']}"
             for name in fail_on for entry in report[name]]
    if found:
        pytest.fail("\n".join(found), pytrace=False)
