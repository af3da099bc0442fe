"""Runs testssl.sh against each kind of port of our servers, with a certificate of an authority.

A finding of medium severity or above fails its port. Needs `tools/setup testssl`.
"""

import contextlib
import json
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import groups, servers
from lib.certificates import Authority
from lib.proxies import Proxy

PORTS = ("namesrv", "broker", "replication", "filtersrv", "proxy-remoting", "proxy-grpc", "console",
         "metrics")
SEVERE = ("MEDIUM", "HIGH", "CRITICAL", "FATAL")
# A scan that lacks one of these has ended early.
MILESTONES = ("TLS1_3", "cert_chain_of_trust", "RC4", "scanTime")
SCAN_SECONDS = 1200
pytestmark = [pytest.mark.named, pytest.mark.own_network, pytest.mark.timeout(SCAN_SECONDS + 120)]


def listens(port: int) -> bool:
    try:
        servers.connect(f"127.0.0.1:{port}").close()
    except OSError:
        return False
    return True


@contextlib.contextmanager
def running_servers(directory: Path, binaries: Path) -> Iterator[dict[str, int]]:
    """Yields the ports by their names."""
    filter_port, metrics_port = servers.free_ports()
    cluster = servers.OurServers(directory, binaries, {
        **groups.SMALL_FILES, "filterServerIP": "127.0.0.1", "filterServerPort": filter_port,
        "metricsExporterType": "PROM", "metricsPromExporterPort": metrics_port})
    proxy = Proxy(directory / "proxy", [binaries / "mqproxy"], cluster.address)
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        # `start` would ask for a route in plain text.
        cluster.namesrv = cluster.launch("mqnamesrv", "namesrv.conf")
        cluster.broker = cluster.launch("mqbroker", "broker.conf")
        groups.wait_for("the broker's port", lambda: listens(cluster.broker_port))
        cluster.start_filter_server()
        stack.callback(proxy.stop)
        proxy.start()
        console_port, _pid = stack.enter_context(
            groups.running_console(binaries, cluster.address, directory / "console"))
        ports = (cluster.namesrv_port, cluster.broker_port, cluster.broker_port + 1, filter_port,
                 proxy.remoting_port, proxy.grpc_port, console_port, metrics_port)
        groups.wait_for("all ports", lambda: all(map(listens, ports)))
        yield dict(zip(PORTS, ports, strict=True))


@pytest.mark.parametrize("name", PORTS)
def test_the_scan_finds_nothing_severe(name: str, directory: Path, binaries: Path) -> None:
    authority, report = Authority(directory), directory / "report.json"
    with authority.used_by_servers("enforcing"), running_servers(directory, binaries) as ports:
        done = subprocess.run(
            ["testssl", "--quiet", "--color", "0", "--warnings", "off", "--nodns", "none",
             "--add-ca", authority.certificate, "--jsonfile", report, f"127.0.0.1:{ports[name]}"],
            stdin=subprocess.DEVNULL, capture_output=True, text=True, errors="replace",
            timeout=SCAN_SECONDS, check=False)
    findings = json.loads(report.read_text(), strict=False) if report.exists() else []
    assert [f"{one['severity']} {one['id']}: {one['finding']}"
            for one in findings if one["severity"] in SEVERE] == []
    assert {one["id"] for one in findings} >= set(MILESTONES), (
        f"the scan has ended early: {done.stdout[-500:]}{done.stderr[-500:]}")
