"""Upgrades running brokers from the programs in --old to those in --new, and compares their state.

--old names the programs of the last release, 0.4.0.

Topics, groups, offsets, messages and waiting messages from before must be there afterwards, also
at the replicas. These upgrade a group member by member. Each member leads in between, and also has
the users, locks and leases that a master of the other version has written:

  dledger_rolling                   a DLedger group of three
  dledger_loaded                    the same while our client sends
  dledger_consumed                  the same under Apache's consumers, with a kill of the leader
  dledger_owed                      the same while messages wait for a member with another filter
  pair_rolling, pair_master_first   a master and its slave, in both orders

This one needs mqadmin in both directories:

  catalog_rolling                   a cluster with access control and a catalog, member by member

These stop the followers or the slave, then the leader or master, and start all with new programs:

  single_stopped, single_killed     one broker, stopped cleanly or killed.
  dledger_stopped, dledger_killed   a DLedger group of three
  pair_stopped, pair_killed         a master and its slave

Without names: all of the above. Both directories need mqnamesrv and mqbroker.
"""

import argparse
import contextlib
import json
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path

import pytest

from lib import broker_requests as broker
from lib import closed_cluster, pop_requests, servers
from lib.deployments import (
    JAVA, USUAL, Deployment, Load, Sender, create_load, judge, reports_of_drops)
from lib.groups import SMALL_FILES, Group, Keys, Member, expect_equal_logs, others, wait_for
from lib.loads import our_load

PREFIX = "trial_"  # of the topics and groups that are compared
TOPIC, DELAYED, GROUP = PREFIX + "orders", PREFIX + "delayed", PREFIX + "billing"
QUEUES = 4
WAIT_SECONDS = 10  # of the messages that wait during the upgrade
KEYS = {**SMALL_FILES, "waitTimeMillsInSendQueue": 5000, "messageDelayLevel": f"1s {WAIT_SECONDS}s",
        "flushConsumerOffsetInterval": 200, "flushDelayOffsetInterval": 200}
UNREADABLE_RECORD = "may lack changes"  # in the warning of META-7
FORGOTTEN_STATE = "forgets its term"  # in the warning of HA-19
AUTH_CREATE_USER, AUTH_GET_USER, AUTH_CREATE_ACL, AUTH_GET_ACL = 3001, 3004, 3006, 3009
# The inner user's secret seals the passwords in records.
ROLLING_KEYS = {**KEYS, "innerClientAuthenticationCredentials":
                json.dumps({"accessKey": "inner", "secretKey": "inner-secret"})}

State = dict[str, object]
pytestmark = pytest.mark.named


@pytest.fixture
def binaries(options: argparse.Namespace) -> Path:
    """`group` begins with these."""
    if not options.old:
        pytest.fail("--old DIR must name the programs of the last release", pytrace=False)
    return options.old


@pytest.fixture
def new(options: argparse.Namespace) -> Path:
    return options.bin


def state_of(member: Member) -> State:
    """All but the delayed messages, which arrive meanwhile."""
    tables = {"topic": broker.topics, "group": broker.groups, "offsets": broker.offsets}
    state: State = {f"{kind} {name}": value for kind, read in tables.items()
                    for name, value in read(member.address).items() if name.startswith(PREFIX)}
    for queue in range(QUEUES):
        state[f"messages {queue}"] = broker.messages(member.address, TOPIC, queue)
    return state


def expect_state(member: Member, expected: State) -> None:
    found = state_of(member)
    differences = [f"{key}: {found.get(key)}, not {expected.get(key)}"
                   for key in sorted(found | expected) if found.get(key) != expected.get(key)]
    if differences:
        raise servers.Trouble("\n  ".join([f"{member.name} has", *differences]))


def fill(master: Member) -> None:
    address = master.address
    for topic in (TOPIC, DELAYED, PREFIX + "empty", PREFIX + "shrunk", PREFIX + "deleted"):
        broker.set_topic(address, topic, QUEUES)
    for topic in (PREFIX + "shrunk", PREFIX + "deleted"):
        broker.send_many(address, [(topic, queue) for queue in range(QUEUES)])
    broker.set_topic(address, PREFIX + "shrunk", 2)
    broker.delete_topic(address, PREFIX + "deleted")
    broker.set_group(address, GROUP, retryMaxTimes=7, consumeBroadcastEnable=False)
    broker.set_group(address, PREFIX + "deleted")
    broker.delete_group(address, PREFIX + "deleted")
    for number in range(200):
        broker.send(address, TOPIC, number % QUEUES, f"order {number}")
    for queue in range(QUEUES):
        broker.commit(address, GROUP, TOPIC, queue, 10 + queue)


def await_saved(members: list[Member], master: Member) -> None:
    """Waits until a kill can take no offset back, and the replicas have the master's log."""
    expected = broker.offsets(master.address)[f"{TOPIC}@{GROUP}"]

    def has_offsets(member: Member) -> bool:
        try:
            saved = (member.store / "config/consumerOffset.json").read_bytes()
        except FileNotFoundError:
            return False
        return broker.parse_offsets(saved).get(f"{TOPIC}@{GROUP}") == expected
    wait_for("the offsets in each store", lambda: all(map(has_offsets, members)))
    expect_equal_logs(*(member.store for member in members))


def start_filled(group: Group, dledger: bool, keys: Keys = KEYS) -> list[Member]:
    """Returns the members in the order in which they are stopped: the master is the last."""
    members = (group.start_dledger(keys) if dledger
               else [group.start_as(0, "ASYNC_MASTER", keys), group.start_as(1, "SLAVE", keys)])
    master = group.master(replicas=len(members) - 1)
    fill(master)
    broker.send(master.address, DELAYED, 0, "delivered before", DELAY=1)
    wait_for("a delayed message", lambda: broker.messages(master.address, DELAYED, 0))
    await_saved(members, master)
    return sorted(members, key=lambda member: member is master)


def expect_delayed_messages(member: Member) -> None:
    expected = ["delivered before", "waits for a level", "waits for a time"]

    def all_arrived() -> list[str] | None:
        found = broker.messages(member.address, DELAYED, 0)
        return found if set(found) >= set(expected) else None
    found = wait_for(f"all delayed messages at {member.name}", all_arrived)
    if sorted(found) != expected:
        raise servers.Trouble(f"the delayed messages at {member.name} are {found}")


def replace_namesrv(group: Group, new: Path) -> None:
    servers.stop_all([group.namesrv], seconds=60)
    group.binaries = new
    group.start_namesrv()


def replace_programs(group: Group, members: list[Member], new: Path) -> None:
    replace_namesrv(group, new)
    for member in group.members:
        member.program = new / "mqbroker"
    for member in members:
        member.start()


def upgrade(group: Group, members: list[Member], new: Path, end: Callable[[Member], None]) -> None:
    """`members` are as `start_filled` returns them. `end` stops or kills one."""
    master = members[-1]
    expected = state_of(master)
    due = time.time() + WAIT_SECONDS
    broker.send(master.address, DELAYED, 0, "waits for a level", DELAY=2)
    broker.send(master.address, DELAYED, 0, "waits for a time", TIMER_DELIVER_MS=int(due * 1000))
    for member in members:
        end(member)
    if time.time() > due - 1:
        raise servers.Trouble("the brokers have ended too late: no message waits any more")
    replace_programs(group, members, new)
    master = group.master(replicas=len(members) - 1)
    expect_state(master, expected)
    expect_delayed_messages(master)

    broker.set_topic(master.address, PREFIX + "later", 1)
    broker.send(master.address, TOPIC, 0, "after the upgrade")
    expected = state_of(master)
    expect_equal_logs(*(member.store for member in members))
    master.stop()
    if len(members) == 2:
        members[0].update("brokerRole", "ASYNC_MASTER")
    successor = group.master(replicas=len(members) - 2)
    expect_state(successor, expected)
    expect_delayed_messages(successor)
    print(f"all state is at {master.name}, and then at {successor.name}")


def upgrade_single(group: Group, new: Path, end: Callable[[Member], None]) -> None:
    master = group.start_as(0, "ASYNC_MASTER", KEYS)
    servers.await_route(group.address, lambda: True)
    fill(master)
    await_saved([master], master)
    expected = state_of(master)
    end(master)
    replace_programs(group, [master], new)
    expect_state(group.master(replicas=0), expected)

    slave = group.start_as(1, "SLAVE", KEYS)
    group.master(replicas=1)
    await_saved([master, slave], master)
    master.stop()
    slave.update("brokerRole", "ASYNC_MASTER")
    expect_state(group.master(replicas=0), expected)
    print(f"all state is at {master.name}, and then at its new slave")


class RollingUpgrade:
    """Each step first changes all tables at the master, and then looks for that at the next one."""

    def __init__(self, group: Group, new: Path, dledger: bool):
        self.group, self.new, self.steps = group, new, 0
        self.members = start_filled(group, dledger, ROLLING_KEYS)
        self.master = self.members[-1]
        replace_namesrv(group, new)

    def upgrade(self, member: Member) -> None:
        def restart() -> Member:
            member.stop()
            member.program = self.new / "mqbroker"
            member.start()
            wait_for(f"the start of {member.name}", member.status)  # The master may still count it.
            master = self.group.master(replicas=len(self.members) - 1)
            assert not (member.store / "config/replica.json").exists()  # HA-19
            assert FORGOTTEN_STATE not in member.output()
            return master
        self.step(f"{member.name} is upgraded", restart)

    def hand_over(self, member: Member) -> None:
        def prefer() -> Member:
            self.master.update("preferredLeaderId", member.name)
            wait_for(f"{member.name} as the leader", lambda: member.leads(len(self.members) - 1))
            self.master.update("preferredLeaderId", "")
            return member
        self.step("the leader hands over", prefer)

    def promote_slave(self) -> None:
        def promote() -> Member:
            self.members.pop().stop()
            self.members[0].update("brokerRole", "ASYNC_MASTER")
            return self.group.master(replicas=0)
        self.step("the slave is promoted", promote)

    def step(self, what: str, act: Callable[[], Member]) -> None:
        """`act` returns the master."""
        self.steps += 1
        name = f"{PREFIX}step{self.steps}"
        self.change_tables(name)
        await_saved(self.members, self.master)
        expected = state_of(self.master), self.user_of(name)
        self.master = act()
        expect_state(self.master, expected[0])
        if self.user_of(name) != expected[1]:
            raise servers.Trouble(f"{name} is {self.user_of(name)}, not {expected[1]}")
        self.expect_lock_and_leases(name)
        for member in self.members:
            if UNREADABLE_RECORD in member.output():
                raise servers.Trouble(f"{member.name} has logged '{UNREADABLE_RECORD}'")
        version = "new" if self.master.program.parent == self.new else "old"
        print(f"{what}; all state is at the {version} master {self.master.name}")

    def change_tables(self, name: str) -> None:
        """Makes a topic, a group and a user of that name."""
        address = self.master.address
        broker.set_topic(address, name, 1)
        broker.set_group(address, name, retryMaxTimes=self.steps)
        broker.send(address, TOPIC, 0, name)
        broker.commit(address, GROUP, TOPIC, 0, 20 + self.steps)
        broker.lock(address, GROUP, name, 0, "first")
        for body in ("leased", "acknowledged", "new"):
            broker.send(address, name, 0, body)
        popped, _ = pop_requests.pop(address, name, name, count=2, lease_ms=600_000)
        pop_requests.ack(address, name, name, popped, offset=1)
        user = {"username": name, "password": "secret", "userType": "Normal"}
        broker.call(address, AUTH_CREATE_USER, json.dumps(user).encode(), username=name)
        entry = {"resource": f"Topic:{name}", "actions": ["Pub"], "decision": "Allow"}
        policy = {"subject": f"User:{name}", "policies": [{"entries": [entry]}]}
        broker.call(address, AUTH_CREATE_ACL, json.dumps(policy).encode(), subject=f"User:{name}")

    def user_of(self, name: str) -> list[object]:
        address = self.master.address
        answers = (broker.call(address, AUTH_GET_USER, username=name),
                   broker.call(address, AUTH_GET_ACL, subject=f"User:{name}"))
        return [json.loads(body or b"null") for _, body in answers]

    def expect_lock_and_leases(self, name: str) -> None:
        address = self.master.address
        if broker.lock(address, GROUP, name, 0, "second"):
            raise servers.Trouble(f"{self.master.name} has lost the lock of {name}")
        _, bodies = pop_requests.pop(address, name, name, count=3, lease_ms=600_000)
        if bodies != ["new"]:
            raise servers.Trouble(f"a pop of {name} at {self.master.name} gets {bodies}")


def test_dledger_rolling_keeps_all_state(group: Group, new: Path) -> None:
    rolling = RollingUpgrade(group, new, dledger=True)
    first, second, leader = rolling.members
    rolling.upgrade(first)
    rolling.hand_over(first)
    rolling.hand_over(second)
    rolling.upgrade(leader)
    rolling.upgrade(second)


def test_dledger_loaded_serves_throughout(group: Group, new: Path) -> None:
    members = start_filled(group, dledger=True)
    replace_namesrv(group, new)
    with our_load(group) as load:
        for member in members:
            member.stop()
            group.master(replicas=1)
            load.await_acks()
            member.program = new / "mqbroker"
            member.start()
            leader = group.master(replicas=2)
            if leader.program.parent != new:
                assert leader.facts()["logFormat"] == "4"  # HA-38
        load.await_acks()
    expect_equal_logs(*(member.store for member in members))


@pytest.mark.clients(JAVA, "go")
@pytest.mark.own_network
def test_dledger_consumed_skips_nothing(group: Group, new: Path,
                                        request: pytest.FixtureRequest) -> None:
    members = group.start_dledger({**SMALL_FILES, "messageDelayLevel": " ".join(["1s"] * 18)})
    for load in USUAL:
        create_load(group, load)
    replace_namesrv(group, new)
    sender = Sender(USUAL, members)
    deployment = Deployment(USUAL, group, request.getfixturevalue("proxy"), sender)

    def upgrade_one() -> None:
        """Followers come first."""
        leader = group.master(replicas=2)
        member = next(each for each in (*others(members, leader), leader)
                      if each.program.parent != new)
        member.stop()
        member.program = new / "mqbroker"
        member.start()
        wait_for(f"the start of {member.name}", member.status)
        print(f"{member.name} is upgraded, and {group.master(replicas=2).name} leads")

    with contextlib.ExitStack() as stack:
        stack.callback(deployment.kill_all)
        stack.callback(sender.stop)
        deployment.start("old1", "old2")
        sender.thread.start()
        deployment.await_flow("before the upgrade")
        upgrade_one()
        leader = group.master(replicas=2)
        leader.kill()
        print(f"{leader.name} is killed, and {group.master(replicas=1).name} leads")
        leader.start()
        deployment.await_flow("after the kill")
        upgrade_one()
        upgrade_one()
        deployment.await_flow("after the upgrade")
        sender.stop()
        deployment.await_loads("in the end",
                               lambda load: deployment.lacks(load, deployment.due(load)))
        for load in USUAL:
            judge(load, deployment)
    assert not reports_of_drops(members)
    expect_equal_logs(*(member.store for member in members))


@pytest.mark.clients(JAVA, "go")
@pytest.mark.own_network
def test_dledger_owed_messages_reach_a_late_member(group: Group, new: Path,
                                                   request: pytest.FixtureRequest) -> None:
    """CURSOR-9. The old member has passed them, and commits at the new master before that comes."""
    members = group.start_dledger({**SMALL_FILES, "messageDelayLevel": " ".join(["1s"] * 18),
                                   "subscriptionGraceMillis": 600_000})
    loads = [Load("java_push", "push"), Load("go_push", "push")]
    for load in loads:
        create_load(group, load)
    replace_namesrv(group, new)
    sender = Sender(loads, members)
    deployment = Deployment(loads, group, request.getfixturevalue("proxy"), sender)
    request.addfinalizer(deployment.kill_all)
    deployment.start("old1", "new1")
    deployment.kill("new1")
    leader = group.master(replicas=2)
    numbers = [number for number in range(1, 44) if number % QUEUES]  # Queue 0 stays empty.
    assert all(sender.send(leader, number) for number in numbers)
    deployment.await_numbers("the messages with A", [
        number for number in numbers if loads[0].selects("old1", number)])

    for member in (*others(members, leader), leader):
        member.stop()
        member.program = new / "mqbroker"
        member.start()
        wait_for(f"the start of {member.name}", member.status)
        leader = group.master(replicas=2)
    assert sender.send(leader, 48)  # It has the tag A, and is the first one in queue 0.
    deployment.await_each("a commit at the new master", lambda name: "" if broker.committed(
        leader.address, name, name, 0) == 1 else "has made none")
    deployment.start("new2")
    deployment.await_numbers("the messages with B", numbers)
    assert not reports_of_drops(members)


def test_pair_rolling_keeps_all_state(group: Group, new: Path) -> None:
    rolling = RollingUpgrade(group, new, dledger=False)
    slave, master = rolling.members
    rolling.upgrade(slave)
    rolling.upgrade(master)
    rolling.promote_slave()


def test_pair_master_first_keeps_all_state(group: Group, new: Path) -> None:
    rolling = RollingUpgrade(group, new, dledger=False)
    slave, master = rolling.members
    rolling.upgrade(master)
    rolling.promote_slave()
    rolling.upgrade(slave)


def test_catalog_rolling_takes_changes_throughout(group: Group, new: Path) -> None:
    """ACCESS-53. The catalog leader comes last, so new brokers follow an old one."""
    keys = {**SMALL_FILES, **closed_cluster.CLOSED, "catalogBrokerName": "broker-a"}
    closed_cluster.restart_namesrv(group, closed_cluster.CLOSED)
    leader = group.start_as(0, "ASYNC_MASTER", keys)
    master = group.start_as(1, "ASYNC_MASTER", {**keys, "brokerName": "broker-b"})
    slave = group.start_as(2, "SLAVE", {**keys, "brokerName": "broker-b"})

    def expect_a_change_everywhere(user: str) -> None:
        closed_cluster.await_catalog(group, groups=2)
        closed_cluster.mqadmin(group, f"createUser -b {master.address} -u {user} -p secret")
        for member in (leader, slave):
            wait_for(f"{user} at {member.name}", partial(has_user, member, user))

    def has_user(member: Member, user: str) -> bool:
        return bool(closed_cluster.ask(
            closed_cluster.ADMIN, member.address, AUTH_GET_USER, username=user)[1])

    expect_a_change_everywhere("before")
    group.binaries = new
    closed_cluster.restart_namesrv(group, closed_cluster.CLOSED)
    for number, member in enumerate([slave, master, leader]):
        member.stop()
        member.program = new / "mqbroker"
        member.start()
        expect_a_change_everywhere(f"step{number}")


def test_single_stopped_keeps_all_state(group: Group, new: Path) -> None:
    upgrade_single(group, new, Member.stop)


def test_single_killed_keeps_all_state(group: Group, new: Path) -> None:
    upgrade_single(group, new, Member.kill)


def test_dledger_stopped_keeps_all_state(group: Group, new: Path) -> None:
    upgrade(group, start_filled(group, dledger=True), new, Member.stop)


def test_dledger_killed_keeps_all_state(group: Group, new: Path) -> None:
    upgrade(group, start_filled(group, dledger=True), new, Member.kill)


def test_pair_stopped_keeps_all_state(group: Group, new: Path) -> None:
    upgrade(group, start_filled(group, dledger=False), new, Member.stop)


def test_pair_killed_keeps_all_state(group: Group, new: Path) -> None:
    upgrade(group, start_filled(group, dledger=False), new, Member.kill)
