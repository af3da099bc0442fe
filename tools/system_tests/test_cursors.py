"""Apache's consumers begin where they ask to, and skip nothing (spec/wire/cursors.md).

All consumer groups of a case read one topic. The clients have their default settings.
"""

import shutil
import time
from collections.abc import Iterable

import pytest

from lib import broker_requests, servers
from lib.backups import back_up, reset_replica, restore
from lib.deployments import JAVA, Instances, client_ids
from lib.groups import SMALL_FILES, Group, Keys, Member, others, wait_for

pytestmark = [pytest.mark.clients(JAVA, "go"), pytest.mark.own_network]
TOPIC = "orders"
# The kinds of consumers, by consumer group.
BROADCASTING = "java_broadcasting"  # It keeps its offsets itself, and commits none.
JAVA_REMOTING = {"java_push": "push", "java_orderly": "orderly", "java_lite": "lite",
                 BROADCASTING: "broadcasting,first"}
ALL = {"java_push": "push", "java_lite": "lite", "java_grpc": "grpc", "go_push": "push"}


@pytest.fixture
def keys() -> Keys:
    """No queue is young (CURSOR-2), so a consumer does not get old messages by that rule."""
    return {**SMALL_FILES, "accessMessageInMemoryMaxRatio": 0}


def numbers(first: int, count: int) -> list[int]:
    """The listeners refuse none of them."""
    return [7 * number + 1 for number in range(first, first + count)]


def send(master: Member, some: Iterable[int], queue: int = 0) -> None:
    for number in some:
        broker_requests.send(master.address, TOPIC, queue, str(number))


def create_topic(group: Group, master: Member) -> None:
    broker_requests.set_topic(master.address, TOPIC, 1, attributes="+message.type=NORMAL")
    wait_for("the route", lambda: servers.ask_route(group.address, TOPIC) == 0)


def launch(instances: Instances, instance: str, kinds: dict[str, str]) -> None:
    instances.launch(instance, (f"{kind};{name};{TOPIC};*" for name, kind in kinds.items()))


def await_members(instances: Instances, master: Member) -> None:
    instances.await_each("the members", lambda name: "" if client_ids(master.address, name)
                         else "has no member")


def await_commits(instances: Instances, master: Member, offset: int) -> None:
    def fault_of(name: str) -> str:
        found = broker_requests.committed(master.address, name, TOPIC, 0)
        return "" if found == offset or name == BROADCASTING else f"is at {found}"
    instances.await_each(f"commits of offset {offset}", fault_of)


@pytest.mark.seconds(25)
@pytest.mark.parametrize("age", ["young", "old"])
def test_consumers_begin_where_they_ask_to(group: Group, instances: Instances, keys: Keys,
                                           age: str) -> None:
    group.start_as(0, "ASYNC_MASTER", SMALL_FILES if age == "young" else keys)
    master = group.master(replicas=0)
    early, late, new = numbers(0, 10), numbers(10, 10), numbers(20, 10)
    create_topic(group, master)
    send(master, early)
    second = int(time.time()) + 1
    wait_for("the next second", lambda: time.time() > second + 0.1)
    send(master, late)

    starts = {"first": ",first", "last": "",
              "time": time.strftime(",%Y%m%d%H%M%S", time.localtime(second))}
    launch(instances, "only", {f"{kind}_{name}": kind + start for name, start in starts.items()
                               for kind in ("push", "lite")})
    await_members(instances, master)
    send(master, new)
    instances.await_numbers("the new messages", new)
    await_commits(instances, master, 30)
    instances.read()
    last = early + late + new if age == "young" else new
    assert {name: sorted(instances.consumed(name)) for name in instances.events} == {
        "push_first": early + late + new, "lite_first": early + late + new,
        "push_time": late + new, "lite_time": late + new,
        "push_last": last, "lite_last": last}


@pytest.mark.seconds(30)
def test_death_before_the_first_commit_skips_nothing(group: Group, broker: Member,
                                                     instances: Instances) -> None:
    create_topic(group, broker)
    send(broker, numbers(0, 10))
    launch(instances, "first", ALL)
    await_members(instances, broker)
    instances.kill("first")

    missed = numbers(10, 10)
    send(broker, missed)
    launch(instances, "second", ALL)
    instances.await_numbers("the messages in between", missed)
    for name in ALL:
        before = numbers(9, 1) if name == "java_grpc" else []  # CURSOR-4
        assert sorted(instances.consumed(name)) == before + missed, name


@pytest.mark.seconds(30)
def test_added_queues_reach_a_stopped_consumer_group(group: Group, broker: Member, keys: Keys,
                                                     instances: Instances) -> None:
    """One queue is added to the broker, and one comes with a new broker."""
    create_topic(group, broker)
    launch(instances, "first", ALL)
    await_members(instances, broker)
    send(broker, numbers(0, 10))
    await_commits(instances, broker, 10)
    instances.kill("first")

    broker_requests.set_topic(broker.address, TOPIC, 2)
    send(broker, numbers(10, 10), queue=1)
    added = group.start_as(1, "ASYNC_MASTER", {**keys, "brokerName": "broker-b"})
    wait_for("the new broker", lambda: group.routes_to(added))
    create_topic(group, added)
    send(added, numbers(20, 10))
    wait_for("its route", lambda: group.routes_to(added, TOPIC))
    launch(instances, "second", ALL)
    instances.await_numbers("the messages of the added queues", numbers(0, 30))


@pytest.mark.seconds(60)
def test_an_absent_consumer_group_outlasts_the_log_files(group: Group, keys: Keys,
                                                         instances: Instances) -> None:
    """KEPT-1, KEPT-30. A follower loses its disk after the expiry, and then becomes the leader."""
    members = group.start_dledger(
        {**keys, "cleanResourceInterval": 500, "diskMaxUsedSpaceRatio": 0})
    leader = group.master(replicas=2)
    create_topic(group, leader)
    launch(instances, "first", ALL)
    await_members(instances, leader)
    send(leader, numbers(0, 10))
    await_commits(instances, leader, 10)
    instances.kill("first")

    for number in numbers(10, 100):
        send(leader, [number])
        broker_requests.send(leader.address, "unheld", 0, "x" * 200_000)
    leader.update("fileReservedTime", 0)
    wait_for("the expiry", lambda: all(
        broker_requests.min_offset(member.address, "unheld", 0) > 70 for member in members))
    emptied = others(members, leader)[0]
    emptied.stop()
    shutil.rmtree(emptied.store)
    emptied.start()
    group.master(replicas=2)
    leader.update("preferredLeaderId", emptied.name)
    wait_for("the new leader", lambda: emptied.leads(replicas=2) and group.routes_to(emptied))

    launch(instances, "second", ALL)
    instances.await_numbers("the kept messages", numbers(0, 110))


@pytest.mark.seconds(60)
@pytest.mark.parametrize(("mode", "count"), [("alone", 20), ("alone", 60), ("dledger", 60)])
def test_restore_gives_running_consumers_all_new_messages(
        group: Group, instances: Instances, keys: Keys, mode: str, count: int) -> None:
    """The restore takes 40 messages away, so the new ones end before or after the consumers."""
    members = (group.start_dledger(keys) if mode == "dledger"
               else [group.start_as(0, "ASYNC_MASTER", keys)])
    master = group.master(replicas=len(members) - 1)
    create_topic(group, master)
    launch(instances, "only", JAVA_REMOTING)
    await_members(instances, master)
    send(master, numbers(0, 10))
    await_commits(instances, master, 10)
    copied = next((member for member in members if member is not master), master)
    copied.stop()
    back_up(copied)
    copied.start()
    master = group.master(replicas=len(members) - 1)
    send(master, numbers(10, 40))
    instances.await_numbers("the messages after the backup", numbers(0, 50))

    for member in members:
        member.stop()
    restore(copied)
    for member in others(members, copied):
        member.store.rename(member.directory / "store.replaced")
    if mode == "dledger":
        assert reset_replica(group, copied).returncode == 0
    for member in members:
        member.start()
    master = group.master(replicas=len(members) - 1)
    send(master, numbers(50, count))
    instances.await_numbers("the messages after the restore", numbers(50, count))
