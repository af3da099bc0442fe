"""A cluster goes from one group to three and back to one, by the commands of docs/scaling.md.

The first group goes. Apache's clients for Java run all the time with default settings: remoting
with a producer and three push consumers, gRPC with sends, timers and transactions. It takes three
minutes, because clients keep their routes for 30 s and a drain waits for a quiet minute.
"""

import concurrent.futures
import contextlib
import json
import os
import subprocess
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import broker_requests, servers, suites
from lib.groups import GET_BROKER_RUNTIME_INFO, SMALL_FILES, Group, Member, wait_for
from lib.java_programs import JavaProgram, java_program
from lib.proxies import Proxy

pytestmark = pytest.mark.named
QUEUES, TIMERS = 2, 1200  # more than two batches
TOPICS = {"steady": "NORMAL", "load": "NORMAL", "timers": "DELAY", "sales": "TRANSACTION"}


def mqadmin(group: Group, line: str) -> str:
    done = subprocess.run([group.binaries / "mqadmin", *line.split(), "-n", group.address],
                          capture_output=True, text=True, timeout=400, check=False)
    print(f"$ mqadmin {line}\n{done.stdout}{done.stderr}")
    assert done.returncode == 0
    return done.stdout


@contextlib.contextmanager
def added_broker(group: Group, directory: Path, name: str) -> Iterator[Member]:
    member = Member(directory / name, group.binaries / "mqbroker", servers.free_ports()[1])
    member.configure({**SMALL_FILES, "namesrvAddr": group.address, "brokerName": name})
    member.start()
    try:
        wait_for(f"the route of {name}", lambda: servers.ask_route(group.address, name) == 0)
        yield member
    finally:
        member.kill()


def has_messages(member: Member, topic: str) -> bool:
    return any(broker_requests.messages(member.address, topic, queue) for queue in range(QUEUES))


def numbers(client: JavaProgram, word: str) -> list[str]:
    return [line.split()[1] for line in list(client.lines) if line.startswith(f"{word} ")]


@pytest.mark.clients("java55", "grpcjava")
@pytest.mark.seconds(200)
def test_a_cluster_grows_and_shrinks(group: Group, proxy: Proxy, directory: Path) -> None:
    first = group.start_dledger({**SMALL_FILES, "recallMessageEnable": "true"})
    leader = group.master(replicas=2).address
    for topic, message_type in TOPICS.items():
        broker_requests.set_topic(leader, topic, QUEUES, attributes=f"+message.type={message_type}")
    broker_requests.set_topic(leader, "later", QUEUES)
    for number in range(TIMERS):
        broker_requests.send(leader, "later", number % QUEUES, str(number), TIMER_DELAY_SEC=86400)
    broker_requests.send(leader, "%DLQ%pushed", 0, "dead letter")
    os.environ["JAVA_TOOL_OPTIONS"] = "-Dpause.millis=100"
    with contextlib.ExitStack() as stack:
        steady = stack.enter_context(
            java_program(suites.SUITES["java55"], "SteadyClient", group.address, "steady"))
        grpc = stack.enter_context(java_program(suites.SUITES["grpcjava"], "LoadClient", proxy.grpc,
                                                "load", "load", "deferred", "timers", "sales"))
        steady.await_lines({"consumed 300", "ordered 300"}, 0)
        grpc.await_lines({"acked"}, 0)

        second, third = (stack.enter_context(added_broker(group, directory, name))
                         for name in ("broker-b", "broker-c"))
        for member in (second, third):
            spread = f"spreadTopics -c DefaultCluster -b {member.name} --includeOrdered"
            assert "ordered topic steady moves its keys" in mqadmin(group, spread)
        wait_for("sends at the new groups", lambda: all(
            has_messages(member, topic) for member in (second, third) for topic in TOPICS))

        drain = "drainBrokerGroup -c DefaultCluster --includeOrdered --move --wait 300 -b"
        with concurrent.futures.ThreadPoolExecutor() as pool:
            list(pool.map(lambda name: mqadmin(group, f"{drain} {name}"), ("broker-a", "broker-b")))
        for member in (*first, second):
            member.stop()

        count = len(numbers(steady, "acked")) + 100
        steady.await_lines({f"{word} {number}" for word in ("consumed", "ordered")
                            for number in range(count)}, 0)
        grpc.finish()
    print(f"{count} sends by remoting;", *grpc.lines[-2:])
    assert not numbers(steady, "failed")
    assert " and 0 failed, none lost" in grpc.lines[-1]
    _, status = broker_requests.call(third.address, GET_BROKER_RUNTIME_INFO, inspect="drain")
    counts = {item["kind"]: item["count"] for item in json.loads(status)["left"]}
    assert (counts["timers"], counts["deadLetters"]) == (TIMERS, 1)
