"""One user sends messages of 1 MB with Apache's Java client, as fast as it can.

  second_user   On a disk of 192 MiB, the unread messages and the timer of a second user stay.
                The case mounts a tmpfs in a namespace of the broker
  failover      The limits of a cluster file, and what the user has stored, outlast the leader
"""

import json
from collections.abc import Mapping

import pytest

from lib import broker_requests, servers, suites
from lib.closed_cluster import (
    ADMIN,
    APP,
    GUEST,
    SUCCESS,
    USER_KEYS,
    ask,
    mqadmin,
    run_mqadmin,
)
from lib.groups import SMALL_FILES, Group, Member, wait_for
from lib.java_programs import JavaProgram, java_program

KEYS = {**SMALL_FILES, **USER_KEYS, "authenticationEnabled": "true", "cleanResourceInterval": 100}
DISK_MIB = 192
FITTING = 33  # messages of 1 MB within storedBytes
CLUSTER_FILE = """
topics:
  - {name: flood, queues: 1}
  - {name: orders, queues: 1}
limits:
  - {name: "User:app", sendBytesPerSecond: 16MiB, storedBytes: 32MiB}
"""
RATE_LIMIT = "CODE: 2 DESC: [RATE_LIMIT]User:app may send 16777216 bytes a second"
STORAGE_LIMIT = "CODE: 2 DESC: [STORAGE_LIMIT]User:app may store 33554432 bytes"

pytestmark = pytest.mark.clients("java55")


def apply_file(group: Group, text: str) -> str:
    (group.directory / "cluster.yaml").write_text(text)
    return mqadmin(group, f"applyCluster -c DefaultCluster -f {group.directory}/cluster.yaml")


def await_master(group: Group, members: list[Member]) -> Member:
    def look() -> Member | None:
        return next((member for member in members if group.routes_to(member)), None)
    servers.await_route(group.address, lambda: True)
    return wait_for("a master in the routes", look)


def set_up(group: Group) -> None:
    for user in (APP, GUEST):
        mqadmin(group, f"createUser -c DefaultCluster -u {user.name} -p {user.secret}")
    apply_file(group, CLUSTER_FILE)


def count(flooder: JavaProgram, text: str) -> int:
    return sum(text in line for line in list(flooder.lines))


def await_sends(flooder: JavaProgram, tried: int) -> None:
    wait_for(f"{tried} sends", lambda: len(flooder.lines) > tried)


def send_order(master: Member, body: str, properties: Mapping[str, object]) -> None:
    header, _ = ask(GUEST, master.address, broker_requests.SEND_MESSAGE, body.encode(),
                    **broker_requests.send_fields("orders", 0, properties))
    assert header["code"] == SUCCESS, header


def first_orders(master: Member) -> list[str]:
    _, records = ask(GUEST, master.address, broker_requests.PULL_MESSAGE, b"",
                     **broker_requests.pull_fields("orders", 0, 0))
    return list(broker_requests.bodies_in(records))


def usage(group: Group, master: Member) -> dict[str, int]:
    rows = json.loads(mqadmin(group, f"diskUsage -b {master.address} --json"))
    return {row["name"]: row["bytes"] for row in rows[0]["topics"] + rows[0]["users"]}


@pytest.mark.seconds(15)
def test_second_user_loses_nothing(group: Group) -> None:
    group.members[0].give_disk(DISK_MIB)
    master = await_master(group, [group.start_as(0, "ASYNC_MASTER", KEYS)])
    set_up(group)
    send_order(master, "unread", {})
    send_order(master, "timer", {"TIMER_DELAY_SEC": 8})
    with java_program(suites.SUITES["java55"], "FloodingProducer", group.address,
                      "flood") as flooder:
        expected = ["unread", "timer"]
        for tried in range(0, 2 * DISK_MIB, 16):
            await_sends(flooder, tried)
            expected.append(f"after {tried}")
            send_order(master, expected[-1], {})
        wait_for("the limit of stored bytes", lambda: count(flooder, STORAGE_LIMIT), seconds=20)
        wait_for("all orders", lambda: sorted(first_orders(master)) == sorted(expected), seconds=20)
        assert flooder.lines.count("sent") == FITTING
        assert all(line == "sent" or RATE_LIMIT in line or STORAGE_LIMIT in line
                   for line in list(flooder.lines))
        stored = usage(group, master)
        assert stored["app"] == stored["flood"] and stored["app"] // 1_000_000 == FITTING

        assert "storedBytes: 32MiB -> 40MiB" in apply_file(
            group, CLUSTER_FILE.replace("32MiB", "40MiB"))
        wait_for("sends up to the new limit", lambda: flooder.lines.count("sent") == 41)


@pytest.mark.seconds(15)
def test_failover_keeps_limits_and_usage(group: Group) -> None:
    members = group.start_dledger(KEYS)
    leader = await_master(group, members)
    set_up(group)
    with java_program(suites.SUITES["java55"], "FloodingProducer", group.address,
                      "flood") as flooder:
        wait_for("the limit of stored bytes", lambda: count(flooder, STORAGE_LIMIT))
        members.remove(leader)
        wait_for("the counts at the followers", lambda: all(
            usage(group, member).get("app", 0) > FITTING * 1_000_000 for member in members))
        leader.kill()
        leader = await_master(group, members)
        refused = count(flooder, STORAGE_LIMIT)
        wait_for("refusals of the new leader", lambda: count(flooder, STORAGE_LIMIT) > refused + 5)
        assert flooder.lines.count("sent") == FITTING
    send_order(leader, "after the failover", {})
    assert usage(group, leader)["flood"] // 1_000_000 == FITTING
    compared = run_mqadmin(group, "compareCluster -c DefaultCluster --ignoreExtra -f "
                           f"{group.directory}/cluster.yaml", ADMIN.environment())
    assert compared.stdout == "no differences\n", compared
    assert "storedBytes: 32MiB" in mqadmin(group, "exportCluster -c DefaultCluster")
