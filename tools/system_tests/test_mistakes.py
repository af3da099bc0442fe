"""An operator's ordinary mistakes, on real processes. After each one, every acknowledged message is
readable or is recovered by the commands of docs/production.md, and something says what happened."""

import concurrent.futures
import json
import shutil
import subprocess
import urllib.request
from collections.abc import Iterable, Sequence
from typing import Any

import pytest

from lib import broker_requests, servers
from lib.backups import back_up, reset_replica, restore
from lib.closed_cluster import (
    ADMIN, CLOSED, SUCCESS, User, ask, await_catalog, mqadmin, restart_namesrv, run_mqadmin)
from lib.groups import (
    SMALL_FILES, Group, Member, Server, expect_equal_logs, others, running_console, wait_for)
from lib.java_programs import java
from lib.proxies import Proxy

CLUSTER, TOPIC = "-c DefaultCluster", "orders"
KEYS = {**SMALL_FILES, "waitTimeMillsInSendQueue": 5000}
WITH_CATALOG = {**KEYS, "catalogBrokerName": "broker-a"}


def send(master: Member, numbers: Iterable[int], padding: int = 0) -> list[str]:
    """Returns the bodies, all of which are acknowledged."""
    bodies = [f"order {number}" + "." * padding for number in numbers]
    for body in bodies:
        broker_requests.send(master.address, TOPIC, 0, body)
    return bodies


def readable(master: Member) -> list[str]:
    first = broker_requests.min_offset(master.address, TOPIC, 0)
    return broker_requests.messages(master.address, TOPIC, 0, first)


def stop(*some: Server) -> None:
    for server in some:
        server.stop()


def ha_status(group: Group) -> subprocess.CompletedProcess[str]:
    return run_mqadmin(group, f"haStatus {CLUSTER}", {})


def recoverable(group: Group) -> list[dict[str, Any]]:
    return [row["item"] for row in json.loads(mqadmin(group, f"listRecoverable {CLUSTER} --json"))]


def expect_alarm_in_console(group: Group, ids: list[str]) -> None:
    """CONSOLE-110 and CONSOLE-111."""
    with running_console(group.binaries, group.address, group.directory / "console") as (port, _):
        def get(path: str) -> str:
            url = f"http://127.0.0.1:{port}/api/v1/{path}"
            with urllib.request.urlopen(url, timeout=30) as got:
                return str(got.read().decode())
        wait_for("the Console's finding", lambda: "records_cut" in get("overview"))
        items = json.loads(get("recoverable"))["items"]
        assert {item["id"] for item in items if item["acknowledged"]} == set(ids)


def recover_cut_records(group: Group) -> None:
    """Follows the manual from the alarm until it has ended."""
    alarmed = wait_for("an alarm", lambda: "alarm" in (done := ha_status(group)).stderr and done)
    assert alarmed and alarmed.returncode == 1
    ids = wait_for("saved records in the list", lambda: [
        item["id"] for item in recoverable(group) if item["acknowledged"]])
    expect_alarm_in_console(group, ids)
    mqadmin(group, f"recoverMessages {CLUSTER} -i {','.join(ids)}")
    wait_for("the end of the alarm", lambda: ha_status(group).returncode == 0)


def await_log(server: Server, words: str) -> None:
    wait_for(f"'{words}' in the log of {server.name}", lambda: words in server.output())


def pair_with_a_backup(group: Group, of_controllers: bool) -> tuple[Member, Member, list[str]]:
    """Returns master, slave and 100 bodies. Both have stopped, and the backups have 10 bodies."""
    pair = group.start_controller_pair(KEYS)
    master = group.controlled_master(pair)
    slave = others(pair, master)[0]
    broker_requests.set_topic(master.address, TOPIC, 1)
    bodies = send(master, range(10))
    copied: Sequence[Server] = [*group.controllers, slave] if of_controllers else [slave]
    stop(*copied)
    for server in copied:
        back_up(server)
        server.start()
    assert group.controlled_master(pair) is master
    bodies += send(master, range(10, 99))
    # The master may have gone on without the slave while that was starting.
    assert group.controlled_master(pair) is master
    # The master and the controllers note the commits a moment later (HA-121, CONTROLLER-16).
    notes = [master.store / "config/committed"]
    if not of_controllers:
        notes += [file for each in group.controllers for file in each.store.rglob("*.group")]
    before = {file: file.read_bytes() for file in notes}
    bodies += send(master, [99])
    wait_for("notes of the commits", lambda: all(f.read_bytes() != before[f] for f in notes))
    for member in (master, slave):
        member.kill()
    return master, slave, bodies


@pytest.mark.seconds(10)
def test_restored_slave_that_starts_first_does_not_lead(group: Group) -> None:
    master, slave, bodies = pair_with_a_backup(group, of_controllers=False)
    restore(slave)
    slave.start()
    await_log(slave, "ha.store-went-back")
    assert ha_status(group).returncode == 1
    master.start()
    assert readable(group.controlled_master([master, slave])) == bodies
    wait_for("a group without alarms", lambda: ha_status(group).returncode == 0)


@pytest.mark.seconds(15)
def test_restored_slave_and_controllers_cut_what_is_then_recovered(group: Group) -> None:
    """Nobody who runs has seen the later state, so the mistake can't be recognized in time."""
    master, slave, bodies = pair_with_a_backup(group, of_controllers=True)
    stop(*group.controllers)
    for server in (*group.controllers, slave):
        restore(server)
        server.start()
    bodies += send(group.controlled_master([slave]), [100])
    master.start()
    leader = group.controlled_master([master, slave])
    recover_cut_records(group)
    assert sorted(readable(leader)) == sorted(bodies)
    assert "ha.acknowledged-records-cut" in master.output() + slave.output()


def pair_that_left_controller_mode(group: Group) -> tuple[Member, Member, list[str]]:
    """The controllers have only the first member in sync, and only the second has the bodies."""
    pair = group.start_controller_pair(KEYS)
    stale = group.controlled_master(pair)
    better = others(pair, stale)[0]
    broker_requests.set_topic(stale.address, TOPIC, 1)
    better.stop()
    group.controlled_master([stale])
    stale.stop()
    group.start_as(group.members.index(better), "ASYNC_MASTER", KEYS)
    bodies = send(group.master(replicas=0), range(10))
    better.stop()
    return stale, better, bodies


@pytest.mark.seconds(10)
def test_return_to_controller_mode_keeps_the_better_log(group: Group) -> None:
    stale, better, bodies = pair_that_left_controller_mode(group)
    group.start_controlled(better, KEYS)
    wait_for("the better member's status", better.status)
    stale.start()
    assert readable(group.controlled_master([stale, better])) == bodies


@pytest.mark.seconds(10)
def test_return_to_controller_mode_without_the_better_log_is_recovered(group: Group) -> None:
    stale, better, bodies = pair_that_left_controller_mode(group)
    stale.start()
    bodies += send(group.master(replicas=0), [10])
    group.start_controlled(better, KEYS)
    leader = group.controlled_master([stale, better])
    recover_cut_records(group)
    assert sorted(readable(leader)) == sorted(bodies)


@pytest.mark.seconds(10)
def test_longer_retention_outlasts_a_failover(group: Group) -> None:
    pair = group.start_controller_pair(
        {**KEYS, "mappedFileSizeCommitLog": 1 << 20, "maxMessageSize": 1 << 18,
         "fileReservedTime": 0})
    master = group.controlled_master(pair)
    slave = others(pair, master)[0]
    slave.stop()
    group.controlled_master([master])
    mqadmin(group, f"updateBrokerConfig {CLUSTER} -k fileReservedTime -v 720")
    slave.start()
    group.controlled_master(pair)
    broker_requests.set_topic(master.address, TOPIC, 1)
    bodies = send(master, range(50), padding=100_000)
    master.kill()
    assert group.controlled_master([slave]) is slave
    assert "fileReservedTime=720" in mqadmin(
        group, f"getBrokerConfig -b {slave.address}").replace(" ", "").split()
    mqadmin(group, f"deleteExpiredCommitLog -b {slave.address}")
    assert readable(slave) == bodies


def start_named(group: Group, number: int, name: str) -> Member:
    return group.start_as(number, "ASYNC_MASTER", {**WITH_CATALOG, "brokerName": name})


@pytest.mark.seconds(10)
def test_start_under_another_name_deletes_nothing(group: Group) -> None:
    _, other, mistaken = (start_named(group, i, f"broker-{name}") for i, name in enumerate("abc"))
    await_catalog(group, groups=3)
    mqadmin(group, f"updateTopic -b {other.address} -t {TOPIC}")
    mqadmin(group, f"deleteTopic {CLUSTER} -t {TOPIC}")
    mqadmin(group, f"updateTopic -b {mistaken.address} -t {TOPIC}")
    bodies = send(mistaken, range(10))
    stop(other, mistaken)
    before = len(mistaken.output())
    start_named(group, 2, "broker-b")
    wait_for("a line with both names", lambda: any(
        "broker-b" in line and "broker-c" in line
        for line in mistaken.output()[before:].splitlines()))
    mistaken.kill()
    other.start()
    start_named(group, 2, "broker-c")
    await_catalog(group, groups=3)
    assert readable(mistaken) == bodies


@pytest.mark.seconds(10)
def test_deleted_topic_is_recovered_also_from_a_backup(group: Group) -> None:
    start_named(group, 0, "broker-a")
    restored = start_named(group, 1, "broker-b")
    await_catalog(group, groups=2)
    mqadmin(group, f"updateTopic {CLUSTER} -t {TOPIC}")
    mqadmin(group, f"updateSubGroup {CLUSTER} -g billing")
    bodies = send(restored, range(10))
    broker_requests.commit(restored.address, "billing", TOPIC, 0, 4)
    restored.stop()
    back_up(restored)
    restored.start()
    await_catalog(group, groups=2)
    command = f"recoverMessages {CLUSTER} -t {TOPIC}"
    assert command in run_mqadmin(group, f"deleteTopic {CLUSTER} -t {TOPIC}", {}).stderr
    restored.stop()
    restore(restored)
    before = len(restored.output())
    restored.start()
    await_catalog(group, groups=2)
    assert TOPIC not in broker_requests.topics(restored.address)
    assert TOPIC in restored.output()[before:]

    mqadmin(group, command)
    assert "was already recovered" in mqadmin(group, command)
    restored.stop()
    restored.start()
    await_catalog(group, groups=2)
    assert readable(restored) == bodies
    offset = broker_requests.committed(restored.address, "billing", TOPIC, 0)
    assert broker_requests.messages(restored.address, TOPIC, 0, offset or 0) == bodies[4:]


@pytest.mark.seconds(10)
@pytest.mark.parametrize("mode", ["dledger", "controller"])
def test_only_a_backup_is_left(group: Group, mode: str) -> None:
    """The steps of "Restoring it" in docs/production.md."""
    members = group.start_dledger(KEYS) if mode == "dledger" else group.start_controller_pair(KEYS)
    master = group.master(replicas=len(members) - 1)
    restored = others(members, master)[0]
    broker_requests.set_topic(master.address, TOPIC, 1)
    wait_for("a complete replica group", lambda: ha_status(group).returncode == 0)
    bodies = send(master, range(10))
    expect_equal_logs(*(member.store for member in members))
    assert "is in use" in reset_replica(group, restored).stderr
    restored.stop()
    back_up(restored)
    restored.start()
    send(group.master(replicas=len(members) - 1), range(10, 20))
    stop(*members)
    restore(restored)
    for member in others(members, restored):
        member.store.rename(member.directory / "store.replaced")
    assert reset_replica(group, restored).returncode == 0
    if mode == "dledger":
        restored.start()
    else:
        addresses = ";".join(controller.address for controller in group.controllers)
        mqadmin(group, f"cleanBrokerMetadata -a {addresses} {CLUSTER} -bn broker-a -l")
        restored.start()
        group.master(replicas=0)
    for member in others(members, restored):
        member.start()
    assert readable(group.master(replicas=len(members) - 1)) == bodies
    wait_for("a complete replica group", lambda: ha_status(group).returncode == 0)


def run_printed_command(group: Group, line: str) -> None:
    """Runs the line, and then the command that it prints for undoing it (MQADMIN-30)."""
    done = run_mqadmin(group, line, {})
    assert done.returncode == 0, done.stderr
    mqadmin(group, done.stderr.splitlines()[-1].rpartition(": mqadmin ")[2])


def test_printed_commands_undo_a_skip_and_a_purge(group: Group, broker: Member) -> None:
    broker_requests.set_topic(broker.address, TOPIC, 1)
    broker_requests.set_group(broker.address, "billing")
    wait_for("the topic's route", lambda: servers.ask_route(group.address, TOPIC) == 0)
    bodies = send(broker, range(10))
    broker_requests.commit(broker.address, "billing", TOPIC, 0, 4)
    run_printed_command(group, f"skipAccumulatedMessage -g billing -t {TOPIC}")
    assert broker_requests.committed(broker.address, "billing", TOPIC, 0) == 4
    run_printed_command(group, f"purgeTopic {CLUSTER} -t {TOPIC}")
    assert readable(broker)[-6:] == bodies[4:]


@pytest.mark.seconds(5)
def test_typing_error_in_the_topics_file_is_refused(group: Group, dledger: list[Member]) -> None:
    leader = group.master(replicas=2)
    broker_requests.set_topic(leader.address, TOPIC, 1)
    bodies = send(leader, range(10))
    stop(*others(dledger, leader), leader)
    file = leader.store / "config/topics.json"
    file.write_text(file.read_text().replace("topicConfigTable", "topicConfigTabel"))
    leader.start()
    await_log(leader, "topicConfigTable is missing")
    for member in others(dledger, leader):
        member.start()
    assert readable(group.master(replicas=2)) == bodies
    assert all(TOPIC in broker_requests.topics(member.address) for member in dledger)


@pytest.mark.seconds(10)
def test_catalog_leader_with_an_empty_disk_takes_the_catalog_back(group: Group) -> None:
    keys, admin = {**WITH_CATALOG, **CLOSED}, User(ADMIN.name, "the-new-secret")

    def sends(user: User, member: Member) -> bool:
        try:
            return bool(ask(user, member.address, broker_requests.SEND_MESSAGE, b"paid",
                            **broker_requests.send_fields(TOPIC, 0, {}))[0]["code"] == SUCCESS)
        except OSError:
            return False

    restart_namesrv(group, CLOSED)
    leader = group.start_as(0, "ASYNC_MASTER", keys)
    follower = group.start_as(1, "ASYNC_MASTER", {**keys, "brokerName": "broker-b"})
    await_catalog(group, groups=2)
    mqadmin(group, f"updateUser -b {leader.address} -u {admin.name} -p {admin.secret}")
    wait_for("the new password at the follower", lambda: sends(admin, follower))
    stop(follower, leader)
    shutil.rmtree(leader.store)
    restart_namesrv(group, CLOSED)
    leader.start()
    wait_for("a send to the empty leader", lambda: sends(ADMIN, leader))
    follower.start()
    wait_for("the new password at the leader", lambda: sends(admin, leader))
    assert not sends(ADMIN, leader) and not sends(ADMIN, follower)
    wait_for("one catalog", lambda: run_mqadmin(
        group, f"catalogStatus {CLUSTER}", admin.environment()).returncode == 0)


def count_with_java(kind: str, address: str, count: int) -> list[str]:
    """Returns "ID BODY" of each message that the client has sent or consumed."""
    done = subprocess.run([*java("grpcjava", "CountingClient"), kind, address, TOPIC, str(count)],
                          stdout=subprocess.PIPE, text=True, timeout=600, check=True)
    return [line.removeprefix("message ") for line in done.stdout.splitlines()
            if line.startswith("message ")]


def replace_leader(group: Group, members: list[Member]) -> Member:
    former = group.master(replicas=2)
    former.kill()
    leader = group.master(replicas=1)
    assert leader in others(members, former)
    former.start()
    return leader


@pytest.mark.named
@pytest.mark.timeout(1800)
@pytest.mark.clients("grpcjava")
def test_half_consumed_topic_is_recovered_across_failovers(
        group: Group, dledger: list[Member], proxy: Proxy) -> None:
    total, addresses = 100_000, {"remoting": group.address, "grpc": proxy.grpc}
    mqadmin(group, f"updateTopic {CLUSTER} -t {TOPIC} -a +message.type=NORMAL")
    leader = group.master(replicas=2)
    for kind in addresses:
        mqadmin(group, f"updateSubGroup {CLUSTER} -g {kind}")
        for queue in range(8):
            broker_requests.commit(leader.address, kind, TOPIC, queue, 0)
    sent = set(count_with_java("send", group.address, total))
    assert len(sent) == total
    left = {kind: sent - set(count_with_java(kind, address, total // 2))
            for kind, address in addresses.items()}
    assert all(total // 2 - 32 < len(unread) <= total // 2 for unread in left.values())

    mqadmin(group, f"deleteTopic {CLUSTER} -t {TOPIC}")
    assert TOPIC not in broker_requests.topics(replace_leader(group, dledger).address)
    group.master(replicas=2)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        recovery = pool.submit(mqadmin, group, f"recoverMessages {CLUSTER} -t {TOPIC}")
        seen = wait_for("a recovery that has begun", lambda: [
            item for item in recoverable(group) if item["state"] != "AVAILABLE"])
        print(f"the leader is killed at {seen[0]['state']}, {seen[0]['deliveredCount']} delivered")
        replace_leader(group, dledger)
        print(recovery.result())
    group.master(replicas=2)
    for kind, address in addresses.items():
        got = count_with_java(kind, address, len(left[kind]))
        assert len(got) == len(left[kind]) and not left[kind] - set(got)
        print(f"{kind}: the other {len(got)} messages came once, with their original ids")
