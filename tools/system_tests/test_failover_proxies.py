"""Kills the leader of three DLedger members and two proxies under Apache's gRPC client for Java.

The --kills rounds kill in turn the leader, the proxy that the client uses, and both. What was
killed starts again when messages flow again. A producer and a simple consumer have default settings
and know both proxies. No acknowledged send may be lost, and no acknowledged message may return.
A rest is the longest time in a round without a successful send, or without a successful ack.

--deferred adds timers, recalls and transactions, and a push consumer for them. None may be lost or
come early, and none may come after its recall or rollback.

--dedup gives the topic a dedup.window. Then no message may be stored twice.
"""

import argparse
import contextlib
import itertools
import statistics
import subprocess
import threading
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import broker_requests, servers, suites
from lib.groups import SMALL_FILES, Group, Member, wait_for
from lib.proxies import Proxy

TOPIC, GROUP, QUEUES = "load", "load", 8
DEFERRED_GROUP, DEFERRED_TOPICS = "deferred", {"timers": "DELAY", "transactions": "TRANSACTION"}
ROUNDS = (("leader",), ("proxy",), ("leader", "proxy"))
CALLS = {"sent": "the producer", "acked": "the consumer"}  # by the word that the client prints
FLOW = 500  # more calls than can have been answered before a kill
ESTABLISHED = "01"  # in /proc/net/tcp


class Client:
    """interop.LoadClient, and when its calls have succeeded."""

    def __init__(self, process: subprocess.Popen[str]):
        self.process = process
        self.times: dict[str, list[float]] = {word: [] for word in CALLS}
        self.verdict = ""
        self.reader = threading.Thread(target=self.read, daemon=True)
        self.reader.start()

    def read(self) -> None:
        for line in self.process.stdout or ():
            if line.strip() in self.times:
                self.times[line.strip()].append(time.monotonic())
            else:
                self.verdict += line

    def await_flow(self) -> None:
        wanted = {word: len(times) + FLOW for word, times in self.times.items()}

        def flows() -> bool:
            if self.process.poll() is not None:
                raise servers.Trouble(f"the client has ended: {self.verdict}")
            return all(len(self.times[word]) >= count for word, count in wanted.items())
        wait_for(f"{FLOW} more sends and acks", flows)

    def rest(self, word: str, since: float) -> float:
        times = [at for at in self.times[word] if at >= since]
        return max(b - a for a, b in itertools.pairwise([since, *times]))

    def finish(self) -> str:
        """Returns its verdict."""
        if self.process.stdin:
            self.process.stdin.close()
        code = self.process.wait(240)
        self.reader.join()
        if code != 0:
            raise servers.Trouble(self.verdict.strip())
        return self.verdict.strip()


@contextlib.contextmanager
def running_client(proxies: list[Proxy], deferred: bool) -> Iterator[Client]:
    endpoints = ";".join(proxy.grpc for proxy in proxies)
    command = [*suites.SUITES["grpcjava"].command()[:-1], "interop.LoadClient", endpoints, TOPIC,
               GROUP, *([DEFERRED_GROUP, *DEFERRED_TOPICS] if deferred else [])]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          text=True) as process:
        try:
            yield Client(process)
        finally:
            process.kill()


def connections(proxy: Proxy) -> int:
    """At its gRPC port."""
    rows = [line.split() for table in Path("/proc/net").glob("tcp*")
            for line in table.read_text().splitlines()]
    return sum(row[1].endswith(f":{proxy.grpc_port:04X}") and row[3] == ESTABLISHED for row in rows)


def kill_and_restart(victims: tuple[str, ...], group: Group, proxies: list[Proxy],
                     client: Client) -> None:
    servers_by_name: dict[str, Member | Proxy] = {"leader": group.master(replicas=2),
                                                  "proxy": max(proxies, key=connections)}
    for victim in victims:
        servers_by_name[victim].kill()
    client.await_flow()
    for victim in victims:
        servers_by_name[victim].start()
    group.master(replicas=2)
    client.await_flow()
    for member in group.members:
        member.expect_running()
    if dead := [proxy.name for proxy in proxies if proxy.dead()]:
        raise servers.Trouble(f"{dead} has ended")


def report(rests: dict[tuple[str, ...], dict[str, list[float]]], limit: float) -> None:
    medians = []
    for word, who in CALLS.items():
        for victims, by_word in rests.items():
            print(f"{' and '.join(victims)} killed {len(by_word[word])} times: {who} rests "
                  f"{statistics.median(by_word[word]):.2f} s in the median, "
                  f"{max(by_word[word]):.2f} s at most")
        medians.append(statistics.median(rest for some in rests.values() for rest in some[word]))
        print(f"all rounds: {who} rests {medians[-1]:.2f} s in the median")
    if max(medians) >= limit:
        raise servers.Trouble(f"the client rests for {limit} s or more in the median")


@pytest.mark.clients("grpcjava")
@pytest.mark.seconds(50)
def test_kills_lose_no_send_and_undo_no_ack(group: Group, options: argparse.Namespace) -> None:
    group.start_dledger({**SMALL_FILES, "recallMessageEnable": "true"})
    leader = group.master(replicas=2).address
    for topic, message_type in DEFERRED_TOPICS.items():
        broker_requests.set_topic(leader, topic, QUEUES, attributes=f"+message.type={message_type}")
    broker_requests.set_topic(leader, TOPIC, QUEUES,
                              attributes="+dedup.window=10m" if options.dedup else "")
    wait_for("a route", lambda: servers.ask_route(group.address, TOPIC) == 0)
    proxies = [Proxy(group.directory / f"proxy{number}", [group.binaries / "mqproxy"],
                     group.address) for number in range(2)]
    rests: dict[tuple[str, ...], dict[str, list[float]]] = {}
    with contextlib.ExitStack() as stack:
        for proxy in proxies:
            stack.callback(proxy.stop)
            proxy.start()
        client = stack.enter_context(running_client(proxies, options.deferred))
        client.await_flow()
        for victims in itertools.islice(itertools.cycle(ROUNDS), options.kills or len(ROUNDS)):
            began = time.monotonic()
            kill_and_restart(victims, group, proxies, client)
            for word in CALLS:
                rests.setdefault(victims, {}).setdefault(word, []).append(client.rest(word, began))
        print(verdict := client.finish())
    assert not options.dedup or " 0 stored twice" in verdict
    report(rests, options.rest)
