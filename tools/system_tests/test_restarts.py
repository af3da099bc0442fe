"""Restarts brokers under Apache's Java client, and looks at what its users would notice.

  stops      a broker is stopped cleanly --stops times, under push consumers with default settings.
             Prints how long the last queue stays unread once the broker is back
  immunity   a transaction with an immunity of ten minutes is open while a DLedger group is
             restarted and its leader is killed. It is not checked, and its commit delivers once
  rolling    the members of a DLedger group are restarted in turn, --rounds times, under clients
             with default settings. Prints the longest pause of the producer and of a push consumer
             in each round. All messages are consumed, and two orderly consumers never share a queue
  crashes    the same while the leader is killed and started at once
"""

import argparse
import random
import statistics
import threading
import time
from collections.abc import Callable

import pytest

from lib import broker_requests, servers, suites
from lib.groups import SMALL_FILES, Group, Keys, Member, wait_for
from lib.java_programs import JavaProgram, java_program

TOPIC, QUEUES, GROUPS = "stops", 8, ("first", "second", "third")
KEYS = {**SMALL_FILES, "defaultTopicQueueNums": QUEUES,
        "transactionCheckInterval": 1000, "transactionTimeOut": 1000, "transactionCheckMax": 1000}
# A client that has lost a pull notices that after 30 s at the earliest.
LOST_PULL_SECONDS = 25


@pytest.fixture
def keys() -> Keys:
    return KEYS


@pytest.fixture
def suite(options: argparse.Namespace) -> suites.MavenSuite:
    if options.client == "go":
        pytest.fail("--client must be java49 or java55 here", pytrace=False)
    return suites.SUITES[options.client]


def send(broker: Member, queue: int, body: str) -> bool:
    try:
        broker_requests.send(broker.address, TOPIC, queue, body)
    except broker_requests.Refused:
        return False
    return True


def time_until_all_queues_are_read(broker: Member, consumers: JavaProgram, body: str,
                                   seconds: float) -> float:
    """From the first send that the broker takes."""
    since = len(consumers.lines)
    wait_for("a broker that takes a send", lambda: send(broker, 0, body))
    back = time.monotonic()
    if not all(send(broker, queue, body) for queue in range(1, QUEUES)):
        raise servers.Trouble("the broker has refused a send")
    consumers.await_lines({f"consumed {group} {queue} {body}"
                           for group in GROUPS for queue in range(QUEUES)}, since, seconds)
    return time.monotonic() - back


def stop_under_load(broker: Member) -> None:
    """Some pulls are held at the broker then, and others are on their way."""
    def load() -> None:
        while send(broker, random.randrange(QUEUES // 2), "load"):
            pass
    sender = threading.Thread(target=load)
    sender.start()
    time.sleep(random.uniform(0, 0.3))
    broker.stop()
    sender.join()


@pytest.mark.seconds(25)
def test_stops_leave_no_queue_unread(group: Group, broker: Member, suite: suites.MavenSuite,
                                     options: argparse.Namespace) -> None:
    send(broker, 0, "makes the topic")
    with java_program(suite, "StopClient", group.address, TOPIC, *GROUPS) as consumers:
        time_until_all_queues_are_read(broker, consumers, "begin", 90)
        waits = []
        for number in range(options.stops):
            stop_under_load(broker)
            # The client tries again every 3 s: the broker comes back at any point of that period.
            time.sleep(random.uniform(0, 3))
            broker.start()
            waits.append(time_until_all_queues_are_read(broker, consumers, f"after-{number}",
                                                        options.deadline or LOST_PULL_SECONDS))
        consumers.finish()
    print(f"all queues were read again after {statistics.median(waits):.2f} s in the median, "
          f"{max(waits):.2f} s at most, of {len(waits)} stops")


@pytest.mark.seconds(20)
def test_immunity_outlasts_a_restart_and_a_kill(
        group: Group, dledger: list[Member], suite: suites.MavenSuite) -> None:
    with java_program(suite, "ImmunityClient", "--namesrv", group.address,
                      "--topic-prefix", "slow") as producer:
        def await_two_rounds_of_checks() -> None:
            for _ in range(2):
                producer.await_lines({"checked"}, len(producer.lines))
        producer.await_lines({"prepared"}, 0)
        for member in dledger:
            member.stop()
        for member in dledger:
            member.start()
        leader = group.master(replicas=2)
        await_two_rounds_of_checks()
        leader.kill()
        group.master(replicas=1)
        await_two_rounds_of_checks()
        producer.finish()
    print("the transaction was not checked, and its commit has delivered once")


def await_flow(client: JavaProgram) -> None:
    """Until 50 more messages are acknowledged, and the push consumer has them all."""
    acked = [line for line in client.lines if line.startswith("acked")]
    client.await_lines({f"consumed {number}" for number in range(len(acked) + 50)}, 0)


def measure_pauses(group: Group, suite: suites.MavenSuite, options: argparse.Namespace,
                   disturb: Callable[[Group, JavaProgram], None]) -> None:
    leader = group.master(replicas=2)
    send(leader, 0, "makes the topic")
    with java_program(suite, "SteadyClient", group.address, TOPIC) as client:
        await_flow(client)
        pauses: dict[str, list[float]] = {"acked": [], "consumed": []}
        for _ in range(options.rounds or 2):
            began = time.monotonic()
            disturb(group, client)
            for word, longest in pauses.items():
                longest.append(client.longest_pause(word, began))
        count = sum(line.startswith("acked") for line in client.lines)
        client.await_lines({f"ordered {number}" for number in range(count)}, 0)
    if "overlap" in client.lines:
        raise servers.Trouble("two orderly consumers have worked on one queue")
    limit = options.deadline or LOST_PULL_SECONDS
    for who, word in (("the producer", "acked"), ("the push consumer", "consumed")):
        each = " ".join(f"{pause:.2f}" for pause in pauses[word])
        print(f"{who} paused for {statistics.median(pauses[word]):.2f} s in the median ({each})")
        if max(pauses[word]) > limit:
            raise servers.Trouble(f"{who} paused for more than {limit} s")


@pytest.mark.seconds(25)
@pytest.mark.usefixtures("dledger")
def test_rolling_restarts_hardly_pause_clients(
        group: Group, suite: suites.MavenSuite, options: argparse.Namespace) -> None:
    def restart_all(group: Group, client: JavaProgram) -> None:
        for member in group.members[:3]:
            member.stop()
            member.start()
            group.master(replicas=2)
            await_flow(client)
    measure_pauses(group, suite, options, restart_all)


@pytest.mark.usefixtures("dledger")
def test_crashes_hardly_pause_clients(
        group: Group, suite: suites.MavenSuite, options: argparse.Namespace) -> None:
    def kill_leader(group: Group, client: JavaProgram) -> None:
        leader = group.master(replicas=2)
        leader.kill()
        leader.start()
        group.master(replicas=2)
        await_flow(client)
    measure_pauses(group, suite, options, kill_leader)
