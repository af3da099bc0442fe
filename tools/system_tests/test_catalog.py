"""A closed cluster with a catalog, as processes: broker-a keeps it, and broker-b is a master with a
slave. What is deleted while broker-b is down stays deleted, by our mqadmin and by Apache's."""

import contextlib
import struct

import pytest

from lib import broker_requests
from lib.closed_cluster import (
    ADMIN, CLOSED, NO_PERMISSION, SUCCESS, User, ask, await_catalog, mqadmin, restart_namesrv,
    run_mqadmin, tools_home)
from lib.groups import SMALL_FILES, Group, Member, wait_for
from lib.java_programs import running_apache_mqadmin

KEYS = {**SMALL_FILES, **CLOSED, "catalogBrokerName": "broker-a"}
CLUSTER = "-c DefaultCluster"
GET_TOPIC_CONFIG, TOPIC_NOT_EXIST, SERVICE_NOT_AVAILABLE = 351, 17, 14
ANN, BOB = User("ann", "secret-of-ann"), User("bob", "secret-of-bob")


def send(user: User, member: Member) -> int:
    fields = broker_requests.send_fields("kept", 0, {})
    header, _ = ask(user, member.address, broker_requests.SEND_MESSAGE, b"paid", **fields)
    return int(header["code"])


def first_answer_on_topic(member: Member, topic: str) -> int:
    """The code of the first answer that a starting broker gives from its tables."""
    def look() -> list[int]:
        with contextlib.suppress(OSError, struct.error):
            code = ask(ADMIN, member.address, GET_TOPIC_CONFIG, topic=topic)[0]["code"]
            return [] if code == SERVICE_NOT_AVAILABLE else [code]
        return []
    return wait_for(f"an answer of {member.name}", look)[0]


@pytest.mark.clients("admin")
@pytest.mark.seconds(10)
def test_what_is_deleted_while_a_group_is_down_stays_deleted(group: Group) -> None:
    restart_namesrv(group, CLOSED)
    group.start_as(0, "ASYNC_MASTER", KEYS)
    master = group.start_as(1, "SYNC_MASTER", {**KEYS, "brokerName": "broker-b"})
    slave = group.start_as(2, "SLAVE", {**KEYS, "brokerName": "broker-b"})
    await_catalog(group, groups=2)
    for topic in ("kept", "orders"):
        mqadmin(group, f"updateTopic {CLUSTER} -t {topic}")
    with running_apache_mqadmin(group, tools_home(group)) as apaches:
        for user in (ANN, BOB):
            apaches(f"createUser {CLUSTER} -u {user.name} -p {user.secret}")
            apaches(f"createAcl {CLUSTER} -s User:{user.name} -r Topic:kept -a Pub -d Allow")
            wait_for("a send that the slave has", lambda: send(ADMIN, master) == SUCCESS)
            assert send(user, master) == SUCCESS

        master.kill()
        slave.kill()
        wait_for("a cluster without broker-b", lambda: "broker-b" not in run_mqadmin(
            group, "topicRoute -t kept", ADMIN.environment()).stdout)
        apaches(f"deleteUser {CLUSTER} -u {ANN.name}")
    mqadmin(group, f"deleteUser {CLUSTER} -u {BOB.name}")
    mqadmin(group, f"deleteTopic {CLUSTER} -t orders")

    master.start()
    slave.start()
    assert first_answer_on_topic(master, "orders") == TOPIC_NOT_EXIST
    assert [send(user, master) for user in (ANN, BOB)] == [NO_PERMISSION, NO_PERMISSION]
    await_catalog(group, groups=2)
    assert "orders" not in mqadmin(group, "topicList").split()
