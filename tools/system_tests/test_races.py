"""Puts a broker and a proxy, each with several threads, under load for ThreadSanitizer to watch.

Fails if a program reports anything, or a load does not get through. `.ci/run races` builds the
programs and runs this with `--bin build/tsan/bin`.
"""

import contextlib
import pathlib
import socket
import ssl
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import broker_requests, servers
from lib.proxies import Proxy

pytestmark = pytest.mark.named

# Small files and a small tail: the loads change files, and read from them.
BROKER_KEYS = {"serverSelectorThreads": 2, "serverSelectorAfter": 0,
               "mappedFileSizeCommitLog": 16 << 20, "hotTailSize": 4 << 20,
               "waitTimeMillsInSendQueue": 30_000, "osPageCacheBusyTimeOutMills": 30_000}
LOADS = (["--windows", "256,1"],
         ["--windows", "1024", "--auto-batch", "--pull-batch", "1024"],
         ["--windows", "64", "--deferred"])
LONGEST_LOAD_SECONDS = 600
PROXY_THREADS = 3


def run_loads(cluster: servers.OurServers) -> list[str]:
    """Returns the loads that failed."""
    loads = [subprocess.Popen([cluster.binaries / "mqbench", "--namesrv", cluster.address,
                               "--topic", f"races-{number}", "--count", "20000", "--warmup", "100",
                               "--seconds", "10", *flags])
             for number, flags in enumerate(LOADS)]
    try:
        return [f"mqbench {' '.join(flags)} ended with {load.returncode}"
                for load, flags in zip(loads, LOADS, strict=True)
                if load.wait(LONGEST_LOAD_SECONDS) != 0]
    finally:
        for load in loads:
            load.kill()
            load.wait()


def send_through(proxy: Proxy, source: str) -> None:
    """Sends over many short TLS connections. The proxy's certificate is self-signed."""
    tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
    code = broker_requests.SEND_MESSAGE
    request = servers.frame(code, b"x" * 1024,
                            {**broker_requests.send_fields("races-0", 0, {}), "bname": "broker-a"})
    for _ in range(50):
        plain = socket.create_connection(("127.0.0.1", proxy.remoting_port), 60, (source, 0))
        with tls.wrap_socket(plain) as stream, stream.makefile("rb") as answers:
            for _ in range(10):
                stream.sendall(request)
                broker_requests.expect_success(proxy.remoting, code, servers.read_frame(answers)[0])


def load_proxy(cluster: servers.OurServers) -> None:
    """Each thread gets two source addresses (PROXY-23)."""
    proxy = Proxy(cluster.directory / "proxy", [cluster.binaries / "mqproxy"], cluster.address,
                  {"grpcWorkerLoopNum": PROXY_THREADS})
    sources = [f"127.0.0.{number + 1}" for number in range(2 * PROXY_THREADS)]
    try:
        proxy.start()
        with ThreadPoolExecutor(len(sources)) as pool:
            list(pool.map(lambda source: send_through(proxy, source), sources))
    finally:
        proxy.stop()


@pytest.mark.timeout(3 * LONGEST_LOAD_SECONDS)
def test_threads_of_broker_and_proxy_have_no_race(directory: pathlib.Path,
                                                  binaries: pathlib.Path) -> None:
    assert b"__tsan_init" in (binaries / "mqbroker").read_bytes(), "--bin has no ThreadSanitizer"
    cluster = servers.OurServers(directory, binaries, BROKER_KEYS)
    with contextlib.ExitStack() as stack:
        stack.callback(expect_no_report, directory)
        stack.callback(cluster.stop)
        cluster.start()
        assert run_loads(cluster) == []
        load_proxy(cluster)
        assert cluster.dead() == []


def expect_no_report(directory: pathlib.Path) -> None:
    logs = {log.name: log.read_text(errors="replace") for log in sorted(directory.rglob("*.log"))}
    reports = [f"{name}:\n{text}" for name, text in logs.items() if "ThreadSanitizer" in text]
    assert not reports, "\n".join(reports)
