"""Sees whether groups of replicas repair their members, keep copies out, and say whom they lack.

  expired         a DLedger member is away until its files have expired at the others
  corrupt         a follower, then the leader, starts with a corrupt newest message
  empty           a follower, then the leader, starts with an empty store
  slave_copy      a copy of a slave's store runs in another cluster, as a master and as a slave
  member_copy     a copy of a DLedger member's store runs in another cluster, alone and in a group
  missing_slave   a slave is killed
  missing_member  a DLedger follower is killed

In the first three the member must return without a command, with the leader's log and every
acknowledged message. A copy must change nothing in the first cluster. A killed replica must show
in the master's log, in `mqadmin haStatus`, in the metric of the alert RocketMQReplicaDown and in a
Console that starts afterwards. Prints the seconds that each took, and demands no speed.
"""

import contextlib
import functools
import http.client
import itertools
import json
import re
import shutil
import subprocess
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from lib import broker_requests as broker
from lib import servers
from lib.groups import (
    SMALL_FILES, Group, Keys, Member, expect_equal_logs, log_of, new_group, others,
    running_console, wait_for)

TOPIC = "orders"
FILE_BYTES, BODY_BYTES = 256 << 10, 4000
KEYS = {**SMALL_FILES, "mappedFileSizeCommitLog": FILE_BYTES, "waitTimeMillsInSendQueue": 5000}
EXPIRY_AT_ANY_HOUR = {"deleteWhen": ";".join(f"{hour:02}" for hour in range(24)),
                      "cleanResourceInterval": 100}
COPY_RUNS_SECONDS = 3  # in each role: longer than a broker's pauses between calls and elections
LATER_SECONDS = 16  # NameServers drop a silent replica after 15 s.


class Orders:
    """One queue of a group, and the messages that were acknowledged in it."""

    def __init__(self, group: Group, replicas: int, name: str = "order"):
        self.group = group
        self.master = group.master(replicas)
        self.bodies = (f"{name}-{number}-".ljust(BODY_BYTES, "x") for number in itertools.count())
        self.acknowledged: dict[int, str] = {}  # by queue offset
        broker.set_topic(self.master.address, TOPIC, 1)

    def send(self, count: int) -> None:
        for _ in range(count):
            wait_for("an acknowledgement", self.try_send)

    def try_send(self) -> bool:
        body = next(self.bodies)
        try:
            offset = broker.send(self.master.address, TOPIC, 0, body)
        except broker.Refused:
            self.master = self.group.master(replicas=0)
            return False
        if self.acknowledged.setdefault(offset, body) != body:
            raise servers.Trouble(f"two messages were acknowledged with the offset {offset}")
        return True

    def expect_at(self, member: Member) -> None:
        first = min(self.acknowledged)

        def has_all() -> bool:
            member.expect_running()
            try:
                found = dict(enumerate(broker.messages(member.address, TOPIC, 0, first), first))
            except broker.Refused:
                return False
            return self.acknowledged.items() <= found.items()
        wait_for(f"{len(self.acknowledged)} acknowledged messages at {member.name}", has_all)


def expect_return(member: Member, members: list[Member], orders: Orders, what: str) -> None:
    """Starts a DLedger member. It must catch up, and then be fit to lead."""
    begin = time.monotonic()
    member.start()
    orders.expect_at(member)
    expect_equal_logs(*(each.store for each in members))
    leader = orders.group.master(replicas=2)
    print(f"{what} is back after {time.monotonic() - begin:.2f} s")
    # A follower forwards pulls (HA-80), so only a leader shows what its own store can serve.
    # The member becomes the leader, as the only other one that runs has a shorter log.
    behind, absent = sorted(others(members, member), key=lambda each: each is leader)
    behind.kill()
    orders.send(5)
    absent.kill()
    behind.start()
    wait_for(f"{member.name} as the leader", lambda: member.leads(replicas=1))
    orders.expect_at(member)
    print(f"as the leader it serves all {len(orders.acknowledged)} acknowledged messages")
    absent.start()


def log_files(member: Member) -> list[Path]:
    return sorted((member.store / "commitlog").glob("[0-9]*"))


def test_expired_files_do_not_keep_a_member_out(group: Group) -> None:
    members = group.start_dledger({**KEYS, **EXPIRY_AT_ANY_HOUR})
    orders = Orders(group, replicas=2)
    orders.send(20)
    away = others(members, orders.master)[0]
    expect_equal_logs(*(member.store for member in members))
    away.kill()
    orders.send(4 * FILE_BYTES // BODY_BYTES)
    expect_equal_logs(*(member.store for member in others(members, away)))
    leader = group.master(replicas=1)
    # A follower keeps the files that its leader has (HA-7).
    for member in (leader, *others(others(members, away), leader)):
        expire_full_files(member)
    first = broker.min_offset(leader.address, TOPIC, 0)
    if first <= 20:
        raise servers.Trouble(f"the queue begins at {first}, which {away.name} has reached")
    orders.acknowledged = {at: body for at, body in orders.acknowledged.items() if at >= first}
    orders.send(100)
    expect_return(away, members, orders, "a member whose files had expired")


def expire_full_files(member: Member) -> None:
    newest = max(file for file in log_files(member) if file.read_bytes().strip(b"\0"))
    member.update("fileReservedTime", 0)
    wait_for(f"the expiry of files at {member.name}", lambda: log_files(member)[0] == newest)
    member.update("fileReservedTime", 72)


def damage_each_role(group: Group, what: str, damage: Callable[[Member, Orders], None]) -> None:
    members = group.start_dledger(KEYS)
    orders = Orders(group, replicas=2)
    for role in ("follower", "leader"):
        orders.send(100)
        leader = group.master(replicas=2)
        expect_equal_logs(*(member.store for member in members))
        member = leader if role == "leader" else others(members, leader)[0]
        member.stop()
        damage(member, orders)
        expect_return(member, members, orders, f"a {role} with {what}")


def test_corrupt_member_is_repaired(group: Group) -> None:
    def change_a_byte(member: Member, orders: Orders) -> None:
        newest = orders.acknowledged[max(orders.acknowledged)].encode()
        number, position = divmod(log_of(member.store).index(newest), FILE_BYTES)
        with log_files(member)[number].open("r+b") as file:
            file.seek(position)
            file.write(b"?")
    damage_each_role(group, "a corrupt newest message", change_a_byte)


def test_empty_member_is_filled(group: Group) -> None:
    damage_each_role(group, "an empty store", lambda member, _: shutil.rmtree(member.store))


def describe(group: Group, master: Member) -> dict[str, object]:
    """What a copy must not change."""
    status = master.status()
    return {"master": status.get("master"), "term": master.facts().get("dLegerTerm"),
            "replicas": sorted(link["addr"] for link in status.get("haConnectionInfo", [])),
            "missing": status.get("missingReplicas"), "routed": group.routes_to(master)}


@contextlib.contextmanager
def rehearsal(orders: Orders, members: list[Member], original: Member,
              what: str) -> Iterator[Group]:
    """Yields another cluster, whose member with the name of `original` has a copy of its store.

    When the block has started that, the first cluster must go on as it was.
    """
    group = orders.group
    directory = group.directory / re.sub(r"\W+", "-", what)
    with new_group(directory, group.binaries) as second:
        original.stop()
        shutil.copytree(original.store, second.members[members.index(original)].store)
        original.start()
        orders.send(20)
        orders.expect_at(original)
        master = group.master(replicas=len(members) - 1)
        before, begin = describe(group, master), time.monotonic()
        yield second
        end = time.monotonic() + COPY_RUNS_SECONDS

        def stays_until_the_end() -> bool:
            if (now := describe(group, master)) != before:
                raise servers.Trouble(f"{what} has changed the first cluster: {before} to {now}")
            orders.send(1)
            return time.monotonic() > end
        wait_for("the end of the rehearsal", stays_until_the_end)
        for member in second.members:
            if member.process:
                member.expect_running()
    for member in members:
        orders.expect_at(member)
    expect_equal_logs(*(member.store for member in members))
    if b"rehearsed-" in log_of(master.store):
        raise servers.Trouble(f"the first cluster has a message of {what}")
    print(f"{what} has harmed nothing in {time.monotonic() - begin:.2f} s")


def start_pair(group: Group, keys: Callable[[], Keys] = lambda: KEYS) -> list[Member]:
    return [group.start_as(0, "SYNC_MASTER", keys()), group.start_as(1, "SLAVE", keys())]


def test_slave_copy_harms_nothing(group: Group) -> None:
    members = start_pair(group)
    orders = Orders(group, replicas=1)
    orders.send(20)
    with rehearsal(orders, members, members[1], "a copy as a master") as second:
        second.start_as(1, "ASYNC_MASTER", KEYS)
        Orders(second, replicas=0, name="rehearsed").send(20)
    with rehearsal(orders, members, members[1], "a copy as a slave") as second:
        wait_for("an answer of the copy", second.start_as(1, "SLAVE", KEYS).status)


def test_member_copy_harms_nothing(group: Group) -> None:
    members = group.start_dledger(KEYS)
    orders = Orders(group, replicas=2)
    orders.send(20)
    original = others(members, orders.master)[0]
    with rehearsal(orders, members, original, "a copy in a group of three") as second:
        second.start_dledger(KEYS)
        Orders(second, replicas=2, name="rehearsed").send(20)
    # HA-61: this copy calls no address that only its log has.
    with rehearsal(orders, members, original, "a copy without peers") as second:
        copy = second.members[members.index(original)]
        second.start_among([copy], copy, KEYS)
        wait_for("the copy's request for its peers",
                 lambda: "add it to this member's dLegerPeers" in copy.output())
    # HA-62: this copy calls the first cluster's members, and they refuse it.
    with rehearsal(orders, members, original, "a copy with the original peers") as second:
        copy = second.members[members.index(original)]
        peers = [copy if member is original else member for member in members]
        second.start_among(peers, copy, {**KEYS, "brokerClusterName": "rehearsal"})
        wait_for("a refusal of the copy", lambda: any(
            "a broker of another cluster is refused" in member.output() for member in members))


def fetch(port: int, path: str) -> str:
    """Returns the body of an answer on loopback; empty unless the status is 200."""
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as server:
        try:
            server.request("GET", path)
            answer = server.getresponse()
            return answer.read().decode() if answer.status == 200 else ""
        except (OSError, http.client.HTTPException):
            return ""


def keys_with_metrics() -> Keys:
    return {**KEYS, "metricsExporterType": "PROM", "metricsPromExporterHost": "127.0.0.1",
            "metricsPromExporterPort": servers.free_ports()[0]}


def alert_rule() -> tuple[str, float]:
    """Returns the metric and the threshold of the packaged alert."""
    rules = (servers.ROOT / "packaging/monitoring/alerts.yml").read_text()
    rule = re.search(r"alert: RocketMQReplicaDown\s+expr: (\w+) >= (\d+)\n", rules)
    if not rule:
        raise servers.Trouble("the alert RocketMQReplicaDown is not METRIC >= NUMBER")
    return rule[1], float(rule[2])


class Signs:
    """The places where an operator learns that one replica is missing."""

    def __init__(self, group: Group, survivors: list[Member], replica: Member, replica_id: str):
        self.group, self.survivors = group, survivors
        self.address, self.id = replica.address, replica_id
        self.metric, self.threshold = alert_rule()

    def warnings(self) -> int:
        line = f"the replica {self.id} at {self.address} is missing"
        return sum(member.output().count(line) for member in self.survivors)

    def ha_status(self) -> subprocess.CompletedProcess[str]:
        return subprocess.run([self.group.binaries / "mqadmin", "haStatus", "-n",
                               self.group.address, "-c", "DefaultCluster"],
                              capture_output=True, text=True, timeout=60)

    def in_ha_status(self) -> bool:
        status = self.ha_status()
        return (status.returncode == 1
                and f"replica {self.id} at {self.address} has been missing" in status.stderr)

    def missing_seconds(self) -> float:
        pages = "".join(fetch(int(str(member.keys["metricsPromExporterPort"])), "/metrics")
                        for member in self.survivors)
        values = re.findall(rf'^{self.metric}{{.*\breplica="{self.id}".*}} (\S+)$', pages, re.M)
        return max(map(float, values), default=0)

    def in_metric(self) -> bool:
        return self.missing_seconds() >= self.threshold

    def in_console(self, port: int) -> bool:
        alarms = json.loads(fetch(port, "/api/v1/overview") or "{}").get("alarms", [])
        return (any(alarm["code"] == "replica_missing" for alarm in alarms)
                and any(alarm["code"] == "broker_down" and alarm["name"] == self.address
                        for alarm in alarms))


def await_each(looks: dict[str, Callable[[], bool]], begin: float) -> dict[str, float]:
    """Returns the seconds from `begin` until each was true."""
    seconds: dict[str, float] = {}

    def has_seen(name: str) -> bool:
        for place, look in looks.items():
            if place not in seconds and look():
                seconds[place] = time.monotonic() - begin
        return name in seconds
    for name in looks:
        wait_for(f"the replica in {name}", functools.partial(has_seen, name))
    return seconds


def expect_missed(group: Group, members: list[Member], replica: Member, replica_id: str) -> None:
    signs = Signs(group, others(members, replica), replica, replica_id)

    def complete() -> bool:
        return signs.ha_status().returncode == 0 and signs.missing_seconds() == 0
    wait_for("a complete group", complete)
    earlier_warnings = signs.warnings()
    replica.kill()
    killed = time.monotonic()
    with running_console(group.binaries, group.address, group.directory / "console") as (port, _):
        lasting: dict[str, Callable[[], bool]] = {
            "haStatus": signs.in_ha_status, "the alert's metric": signs.in_metric,
            "the Console": lambda: signs.in_console(port)}
        seconds = await_each({"the log": lambda: signs.warnings() > earlier_warnings, **lasting},
                             killed)
        for place, took in seconds.items():
            print(f"the killed replica shows in {place} after {took:.2f} s")
        wait_for(f"{LATER_SECONDS} s in the metric",
                 lambda: signs.missing_seconds() >= LATER_SECONDS)
        await_each(lasting, killed)
        print(f"it still shows after {time.monotonic() - killed:.2f} s")
        replica.start()
        wait_for("a complete group again", lambda: complete() and not signs.in_console(port))


@pytest.mark.seconds(20)
def test_missing_slave_shows_everywhere(group: Group) -> None:
    members = start_pair(group, keys_with_metrics)
    Orders(group, replicas=1).send(20)
    expect_missed(group, members, members[1], "2")


@pytest.mark.seconds(20)
def test_missing_member_shows_everywhere(group: Group) -> None:
    members = group.members[:3]
    for member in members:
        group.start_among(members, member, keys_with_metrics())
    orders = Orders(group, replicas=2)
    orders.send(20)
    follower = others(members, orders.master)[0]
    expect_missed(group, members, follower, follower.name)
