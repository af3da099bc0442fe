"""Measures the Console on a large cluster: how long pages take, and what it costs the broker.

  tools/bench_console                        10,000 topics, 1,000 consumer groups of ten topics each
  tools/bench_console --bin build/gcc/bin --seconds 20

Prints three tables. The API's responses and the pages in Chromium are timed while 200 topics a
second get a message and their consumer groups commit. The broker's CPU time is measured with and
without an open Console, and with and without that traffic.
`tools/console_test/run` installs the driver for Chromium.
"""

import argparse
import http.client
import json
import pathlib
import socket
import statistics
import struct
import subprocess
import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager

from lib import servers
from lib.groups import running_console

QUEUES = 4
TOPICS_OF_GROUP = 10
BUSY_TOPICS_A_SECOND = 200
PAGES = ("overview", "brokers", "topics", "topics?sort=-inRate&kind=all", "topics?q=999",
         "topics/t-00007", "groups?sort=-lag", "groups/g-0007", "history", "names?q=t-0",
         "topics/t-00007/messages", "messages/broker-a/t-00007/0/0/life", "search?q=no-such-key",
         "config/brokers")
ROUTES = ("brokers", "topics", "topics?q=999", "topics?sort=-inRate&kind=all", "topics/t-00007",
          "topics/t-00007/messages", "groups", "groups/g-0007", "messages/broker-a/t-00007/0/0",
          "settings", "")


def request(code: int, body: bytes = b"", **fields: object) -> bytes:
    header = json.dumps({"code": code, "flag": 0, "language": "PYTHON", "opaque": 1, "version": 0,
                         "extFields": fields}).encode()
    return struct.pack(">ii", 4 + len(header) + len(body), len(header)) + header + body


class Traffic:
    """Producers and consumers, on one connection."""

    def __init__(self, port: int, topics: int) -> None:
        self.stream = socket.create_connection(("127.0.0.1", port), timeout=60)
        self.answers = self.stream.makefile("rb")
        self.topics = topics
        self.turn = 0

    def ask(self, requests: Iterable[bytes]) -> None:
        waiting = list(requests)
        while waiting:
            some, waiting = waiting[:400], waiting[400:]
            self.stream.sendall(b"".join(some))
            left = len(some)
            while left:
                length, header_length = struct.unpack(">ii", self.answers.read(8))
                header = json.loads(self.answers.read(length - 4)[:header_length & 0xffffff])
                if header["flag"] & 1:  # An answer; the broker sends notices, too.
                    left -= 1
                    if header["code"] != 0:
                        raise servers.Trouble(f"the broker refuses: {header}")

    def write(self, topic: int, queue: int, committed: int) -> list[bytes]:
        name = f"t-{topic:05}"
        return [request(10, b"x" * 100, producerGroup="bench", topic=name, defaultTopic="TBW102",
                        defaultTopicQueueNums=QUEUES, queueId=queue, sysFlag=0, bornTimestamp=0,
                        flag=0, properties=""),
                request(15, consumerGroup=f"g-{topic // TOPICS_OF_GROUP:04}", topic=name,
                        queueId=queue, commitOffset=committed)]

    def join(self) -> None:
        groups = [{"groupName": f"g-{first // TOPICS_OF_GROUP:04}", "subscriptionDataSet": [
            {"topic": f"t-{topic:05}", "subString": "*"}
            for topic in range(first, first + TOPICS_OF_GROUP)]}
            for first in range(0, self.topics, TOPICS_OF_GROUP)]
        self.ask([request(34, json.dumps({"clientID": "b", "consumerDataSet": groups}).encode())])

    def fill(self) -> None:
        topics = [{"topicName": f"t-{topic:05}", "readQueueNums": QUEUES, "writeQueueNums": QUEUES}
                  for topic in range(self.topics)]
        self.ask([request(18, json.dumps({"topicConfigList": topics}).encode())])
        self.join()
        self.ask(one for topic in range(self.topics) for queue in range(QUEUES)
                 for one in self.write(topic, queue, 0))

    def run(self, seconds: int, rate: int) -> None:
        begin = time.monotonic()
        for second in range(1, seconds + 1):
            turns, self.turn = range(self.turn, self.turn + rate), self.turn + rate
            self.ask(one for turn in turns
                     for one in self.write(turn % self.topics, 0, turn // self.topics + 1))
            time.sleep(max(0, begin + second - time.monotonic()))


def cpu_seconds(pid: int) -> float:
    """Of the thread that serves requests; others write files."""
    return int(pathlib.Path(f"/proc/{pid}/schedstat").read_text().split()[0]) / 1e9


@contextmanager
def open_console(cluster: servers.OurServers) -> Iterator[tuple[int, int]]:
    """Runs one with a page open; yields its port and its process id."""
    with running_console(cluster.binaries, cluster.address, cluster.directory) as (port, pid):
        page = http.client.HTTPConnection("127.0.0.1", port)
        page.request("GET", "/api/v1/stream")
        time.sleep(3)
        yield port, pid


@contextmanager
def meanwhile(step: Callable[[], None]) -> Iterator[None]:
    """Repeats `step` in another thread, and raises in the end what that has raised."""
    done = threading.Event()

    def repeat() -> None:
        while not done.is_set():
            step()

    with ThreadPoolExecutor(1) as pool:
        repeating = pool.submit(repeat)
        try:
            yield
        finally:
            done.set()
        repeating.result()


def measure_pages(port: int) -> None:
    link = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    print(f"{'ms':40} {'median':>8} {'longest':>8}")
    for path in PAGES:
        times = []
        for _ in range(20):
            begin = time.monotonic()
            link.request("GET", f"/api/v1/{path}")
            answer = link.getresponse()
            body = json.load(answer)
            times.append((time.monotonic() - begin) * 1000)
            if answer.status != 200 or body["missing"]:
                raise servers.Trouble(f"{path}: {str(body)[:300]}")
            time.sleep(0.03)
        print(f"{path:40} {statistics.median(times):8.1f} {max(times):8.1f}", flush=True)


def measure_browser(port: int) -> None:
    install = servers.ROOT / "tools/system_tests/console/run"
    if subprocess.run([install, "--install"], timeout=300, check=False).returncode != 0:
        raise servers.Trouble("npm can't install the browser's driver")
    print(f"\n{'ms in Chromium':40} {'median':>8} {'longest':>8}", flush=True)
    script = servers.ROOT / "tools/system_tests/console/page_times.js"
    if subprocess.run(["node", script, f"http://127.0.0.1:{port}/", *ROUTES], timeout=300,
                      check=False).returncode != 0:
        raise servers.Trouble("the pages can't be measured in Chromium")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--topics", type=int, default=10_000)
    parser.add_argument("--seconds", type=int, default=30, help="length of a CPU run; 0 skips them")
    parser.add_argument("--bin", type=pathlib.Path, default=servers.ROOT / "build/release/bin")
    parser.add_argument("--dir", help="where the servers keep their files (default: a new one)")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="console-", dir=options.dir) as directory:
        cluster = servers.OurServers(directory, options.bin, {
            "mappedFileSizeCommitLog": 1 << 26, "channelExpiredTimeout": 3_600_000,
            "serverChannelMaxIdleTimeSeconds": 3600})
        try:
            cluster.start()
            traffic = Traffic(cluster.broker_port, options.topics)
            traffic.fill()

            def percent(rate: int) -> float:
                before = cpu_seconds(cluster.broker.pid)
                traffic.run(options.seconds, rate)
                return 100 * (cpu_seconds(cluster.broker.pid) - before) / options.seconds

            with open_console(cluster) as (port, pid):
                with meanwhile(lambda: traffic.run(1, BUSY_TOPICS_A_SECOND)):
                    measure_pages(port)
                    measure_browser(port)
                print(f"the Console has {servers.memory_kib(pid, 'VmRSS') / 1024:.0f} MiB\n")
            if options.seconds == 0:
                return
            print(f"{'broker, % of a core':24} {'alone':>8} {'watched':>8} {'Console':>8}")
            for name, rate in (("quiet", 0), ("busy", BUSY_TOPICS_A_SECOND)):
                alone = percent(rate)
                with open_console(cluster):
                    watched = percent(rate)
                print(f"{name:24} {alone:8.2f} {watched:8.2f} {watched - alone:8.2f}", flush=True)
        finally:
            for process in (cluster.broker, cluster.namesrv):
                if process is not None:
                    process.kill()
                    process.wait()
