"""A cluster goes from one group to three and back to one, by the commands of docs/scaling.md.

The first group goes, and it has kept the catalog. Apache's clients for Java run all the time, with
TLS, a user and default settings: remoting with a producer and three push consumers, gRPC with
sends, timers and transactions. It takes three minutes, because clients keep their routes for 30 s
and a drain waits for a quiet minute.
"""

import concurrent.futures
import contextlib
import json
import re
from collections.abc import Iterator

import pytest

from lib import broker_requests, servers, suites
from lib.certificates import Authority
from lib.closed_cluster import (
    ADMIN, APP, CLOSED, SUCCESS, ask, await_catalog, mqadmin, restart_namesrv, running_proxy)
from lib.groups import GET_BROKER_RUNTIME_INFO, SMALL_FILES, Group, Member, wait_for
from lib.java_programs import JavaProgram, java_program

pytestmark = pytest.mark.named
KEYS = {**SMALL_FILES, **CLOSED, "catalogBrokerName": "broker-a", "recallMessageEnable": "true"}
CLUSTER = "-c DefaultCluster"
QUEUES, TIMERS = 2, 1200  # more than two batches
TOPICS = {"steady": "NORMAL", "load": "NORMAL", "timers": "DELAY", "sales": "TRANSACTION"}


@contextlib.contextmanager
def added_broker(group: Group, name: str) -> Iterator[Member]:
    member = Member(group.directory / name, group.binaries / "mqbroker", servers.free_ports()[1])
    member.configure({**KEYS, "namesrvAddr": group.address, "brokerName": name})
    member.start()
    try:
        yield member
    finally:
        member.kill()


def send(member: Member, topic: str, queue: int, **properties: object) -> None:
    fields = broker_requests.send_fields(topic, queue, properties)
    header, _ = ask(ADMIN, member.address, broker_requests.SEND_MESSAGE, b"waits", **fields)
    assert header["code"] == SUCCESS, header


def has_messages(member: Member, topic: str) -> bool:
    ends = (ask(ADMIN, member.address, broker_requests.GET_MAX_OFFSET, topic=topic, queueId=queue)
            for queue in range(QUEUES))
    return any(header["extFields"]["offset"] != "0" for header, _ in ends)


def numbers(client: JavaProgram, word: str) -> list[str]:
    return [line.split()[1] for line in list(client.lines) if line.startswith(f"{word} ")]


def start_first_group(group: Group) -> list[Member]:
    """With the topics, the clients' user, far timers and a dead letter."""
    restart_namesrv(group, CLOSED)
    members = group.start_dledger(KEYS)
    await_catalog(group, groups=1)
    for topic, message_type in {**TOPICS, "later": "DELAY"}.items():
        mqadmin(group, f"updateTopic {CLUSTER} -t {topic} -r {QUEUES} -w {QUEUES} "
                       f"-a +message.type={message_type}")
    mqadmin(group, f"createUser {CLUSTER} -u {APP.name} -p {APP.secret}")
    mqadmin(group, f"createAcl {CLUSTER} -s User:{APP.name} -r Topic:*,Group:* -a Pub,Sub -d Allow")
    for number in range(TIMERS):
        send(members[0], "later", number % QUEUES, TIMER_DELAY_SEC=86400)
    send(members[0], "%DLQ%pushed", 0)
    return members


@pytest.mark.clients("java55", "grpcjava")
@pytest.mark.seconds(200)
def test_a_cluster_grows_and_shrinks(group: Group) -> None:
    authority = Authority(group.directory)
    options = ["-Dpause.millis=100", "-Dinterop.signs=true", *authority.client_options()]
    with contextlib.ExitStack() as stack:
        stack.enter_context(authority.used_by_servers("permissive"))  # for this file's requests
        first = start_first_group(group)
        proxy = stack.enter_context(running_proxy(group))
        steady = stack.enter_context(java_program(
            suites.SUITES["java55"], "SteadyClient", group.address, "steady", options=options))
        grpc = stack.enter_context(java_program(
            suites.SUITES["grpcjava"], "LoadClient", proxy.grpc, "load", "load", "deferred",
            "timers", "sales", options=options))
        steady.await_lines({"consumed 300", "ordered 300"}, 0)
        grpc.await_lines({"acked"}, 0)

        second, third = (stack.enter_context(added_broker(group, name))
                         for name in ("broker-b", "broker-c"))
        await_catalog(group, groups=3)
        for member in (second, third):
            spread = f"spreadTopics {CLUSTER} -b {member.name} --includeOrdered"
            assert "ordered topic steady moves its keys" in mqadmin(group, spread)
        wait_for("sends at the new groups", lambda: all(
            has_messages(member, topic) for member in (second, third) for topic in TOPICS))

        drain = f"drainBrokerGroup {CLUSTER} --includeOrdered --move --wait 300 -b"
        leaving = ("broker-a", "broker-b")
        with concurrent.futures.ThreadPoolExecutor() as pool:
            print(*pool.map(lambda name: mqadmin(group, f"{drain} {name}"), leaving))
        for member in (*first, second):
            member.stop()
        for name in leaving:
            mqadmin(group, f"forgetBrokerGroup {CLUSTER} -b {name}")
        await_catalog(group, groups=1)

        count = len(numbers(steady, "acked")) + 100
        steady.await_lines({f"{word} {number}" for word in ("consumed", "ordered")
                            for number in range(count)}, 0)
        grpc.finish()
        _, status = ask(ADMIN, third.address, GET_BROKER_RUNTIME_INFO, inspect="drain")
    print(f"{count} sends by remoting;", *grpc.lines[-2:])
    assert not numbers(steady, "failed")
    assert " and 0 failed, none lost" in grpc.lines[-1]
    counts = {item["kind"]: item["count"] for item in json.loads(status)["left"]}
    assert (counts["timers"], counts["deadLetters"]) == (TIMERS, 1)
    logs = "".join(log.read_text(errors="replace") for log in group.directory.rglob("*.log"))
    assert not re.findall(rf"refused .*User:{APP.name}\b.*", logs)
