"""Moves a controller pair of Apache's 5.5.0 over by the steps of docs/migrating.md.

The servers have the keys of Apache's quick start: two brokers, and a NameServer that is also the
controller. Their master is killed under load, and returns as the slave. Our programs then start
with the same files. They must serve the same, and a consumer must go on at its offsets.
"""

import contextlib
import os
import shutil
import signal
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import broker_requests, servers, suites
from lib.groups import (
    GET_SYNC_STATE_DATA, Group, Member, expect_equal_logs, in_sync_ids, launch, others, wait_for)
from lib.java_programs import java_program
from system_tests.test_dledger_import import KEYS, inventory
from system_tests.test_interchange import SUITE, Exchange

TOPIC, QUEUES, CONSUMERS = "moved", 4, "billing"
SMALL_HEAP = ("--heap", "256m")

pytestmark = pytest.mark.named


class ApachePair:
    """Apache's servers, with the directories and ports of the first two members of `group`."""

    def __init__(self, group: Group):
        self.group, self.members = group, group.members[:2]
        self.controller = f"127.0.0.1:{servers.free_ports()[0]}"
        home = group.directory / "apache"
        self.namesrv = servers.JavaServers(home, {
            "enableControllerInNamesrv": "true", "controllerDLegerGroup": "group1",
            "controllerDLegerPeers": f"n0-{self.controller}", "controllerDLegerSelfId": "n0",
            "controllerStorePath": home / "controller", "kvConfigPath": home / "kvConfig.json"},
            SMALL_HEAP)
        self.namesrv.namesrv_port = group.namesrv_port
        self.brokers = {member: self.broker_for(member) for member in self.members}

    def broker_for(self, member: Member) -> servers.JavaServers:
        broker = servers.JavaServers(member.directory, {
            **KEYS, "brokerId": -1, "brokerRole": "SLAVE", "deleteWhen": "04",
            "fileReservedTime": 48, "enableControllerMode": "true",
            "controllerAddr": self.controller, "allAckInSyncStateSet": "true",
            "storePathCommitLog": member.store / "commitlog"},
            ("--namesrv", self.group.address, *SMALL_HEAP))
        broker.broker_port = member.port
        return broker

    def start(self, *members: Member) -> None:
        scripts = []
        for member in members:
            # Brokers that unpack RocksDB into one directory at the same time crash.
            os.environ["ROCKSDB_SHAREDLIB_DIR"] = str(member.directory)
            scripts.append(self.brokers[member].launch())
        assert not any([script.wait() for script in scripts])

    def master(self, members: list[Member]) -> Member:
        """Waits until these are in sync."""
        wait_for("Apache's brokers in sync", lambda: in_sync_ids(self.controller).keys() == {
            member.address for member in members})
        return wait_for("a master of Apache's",
                        lambda: next(filter(self.group.routes_to, members), None))

    def kill(self, member: Member) -> None:
        os.kill(int((member.directory / "broker.pid").read_text()), signal.SIGKILL)
        self.brokers[member].stop()


@pytest.fixture
def apache(group: Group, short_lived_java: None) -> Iterator[ApachePair]:
    servers.stop_all([group.namesrv], seconds=60)
    pair = ApachePair(group)
    try:
        assert pair.namesrv.launch(command="namesrv").wait() == 0
        pair.start(*pair.members)
        yield pair
    finally:
        for server in (*pair.brokers.values(), pair.namesrv):
            server.stop()


def send_to_each_queue(master: Member, body: str) -> None:
    for queue in range(QUEUES):
        broker_requests.send(master.address, TOPIC, queue, body)


def consume_only(group: Group, master: Member, body: str, end: int) -> None:
    """A new push consumer gets `body` from each queue and nothing else, and commits `end`."""
    wanted = {f"consumed {CONSUMERS} {queue} {body}" for queue in range(QUEUES)}
    with java_program(suites.SUITES["java55"], "StopClient", group.address, TOPIC,
                      CONSUMERS) as consumer:
        consumer.await_lines(wanted, 0)
        wait_for("the consumer's commits", lambda: committed(master) == [end] * QUEUES)
        consumer.finish()
    assert {line for line in consumer.lines if line.startswith("consumed ")} == wanted


def committed(member: Member) -> list[int | None]:
    return [broker_requests.committed(member.address, CONSUMERS, TOPIC, queue)
            for queue in range(QUEUES)]


@pytest.mark.seconds(220)
@pytest.mark.clients(SUITE, "java55", suites.APACHE_SERVERS)
def test_apaches_pair_moves_over_after_a_failover_under_load(
        apache: ApachePair, group: Group, directory: Path) -> None:
    pair = apache.members
    with contextlib.closing(Exchange(directory / "exchange.log")) as exchange:
        first = apache.master(pair)
        second = others(pair, first)[0]
        broker_requests.set_topic(first.address, TOPIC, QUEUES)
        exchange.ask("write", group.address, first.address, 1, directory / "written", "none")
        exchange.ask("load", group.address, first.address, 11, directory / "acknowledged")
        wait_for("a load", lambda: int(exchange.ask("acknowledged")) >= 1000)
        wait_for("the slave's topics", lambda: broker_requests.topics(second.address).keys()
                 >= broker_requests.topics(first.address).keys())
        apache.kill(first)
        exchange.ask("join")
        apache.master([second])
        apache.start(first)
        assert apache.master(pair) is second
        exchange.ask("write", group.address, second.address, 2, directory / "written", "none")
        send_to_each_queue(second, "before")
        ids = in_sync_ids(apache.controller)

        # The logs are equal, and only the master has the last commits.
        expect_equal_logs(first.store, second.store)
        apache.brokers[first].stop()
        consume_only(group, second, "before", 1)
        before = inventory(exchange, second.address, directory / "before", "5.5.0")
        apache.brokers[second].stop()
        for file in second.store.glob("config/*.json"):
            shutil.copy(file, first.store / "config")
        apache.namesrv.stop()

        group.namesrv = launch(group.binaries / "mqnamesrv",
                               apache.namesrv.directory / "namesrv.properties")
        log = apache.namesrv.directory / "namesrv.log"
        wait_for("our NameServer's start", lambda: "boot success" in log.read_text())
        # With a head start the former slave is likely to lead, which is the harder case.
        first.start()
        wait_for("the former slave at the controller", lambda: first.address.encode()
                 in servers.exchange(apache.controller, GET_SYNC_STATE_DATA, b'["broker-a"]')[1])
        second.start()
        master = group.master(replicas=1)
        print(f"{second.name} was Apache's last master, and {master.name} leads")
        wait_for("both in sync", lambda: len(in_sync_ids(apache.controller)) == 2)
        assert in_sync_ids(apache.controller) == ids
        assert committed(master) == [1] * QUEUES
        assert inventory(exchange, master.address, directory / "after", "ours") == before
        for line in (directory / "acknowledged").read_text().splitlines():
            topic, queue, offset, _ = line.split(" ", 3)
            assert any(fact.startswith(f"message {topic} {queue} {offset} ") for fact in before)
        send_to_each_queue(master, "after")

        master.kill()
        successor = group.master(replicas=0)
        assert inventory(exchange, successor.address, directory / "later", "ours") == before
        consume_only(group, successor, "after", 2)
        master.start()
        group.master(replicas=1)
    expect_equal_logs(first.store, second.store)
