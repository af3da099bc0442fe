"""A rolling deployment changes the subscriptions of Apache's consumers, with a failover in between.

Two old instances are replaced by two new ones, while messages with the tags A and B keep coming.
A rollback replaces the first new instance by an old one again.
"""

import json
import statistics
from collections.abc import Iterator

import pytest

from lib.deployments import (
    ADDED, JAVA, QUEUES, USUAL, Deployment, Load, Sender, create_load, judge, mqadmin,
    reports_of_drops)
from lib.groups import SMALL_FILES, Group, Keys, Member
from lib.proxies import Proxy

# Go's ordered consumer does not unlock a queue in a rebalance, so its successor waits for a minute.
OTHERS = [Load("go_orderly", "orderly"),
          Load("java_pop", "pop"), Load("java_lite", "lite"), Load("java_relayed", "relayed"),
          Load("java_sql", "push", sql=True), Load("java_grpc_sql", "grpc", sql=True),
          *(Load(f"{name}_removes", kind, old={"": "AB"}, new={"": "A"})
            for name, kind in (("java", "push"), ("java_grpc", "grpc"), ("go", "push"))),
          *(Load(f"{name}_adds", kind, new={"": "A", ADDED: "AB"})
            for name, kind in (("java", "push"), ("java_grpc", "grpc"), ("go", "push")))]
APART = [Load(name, kind, new={"": "B"}) for name, kind in (
    ("java_push", "push"), ("java_batch", "batch"), ("java_lite", "lite"), ("java_grpc", "grpc"),
    ("go_push", "push"), ("go_suspending", "suspending"))]
ROLLED_BACK = [*(load for load in USUAL if load.kind != "orderly"),
               *(load for load in OTHERS if load.name.endswith("_adds"))]
# A proxy needs up to 150 s to give up a killed client, and its filter is kept for up to 120 s more.
FORGETTING_SECONDS = 330


def expect_report(group: Group, load: Load) -> None:
    """MEMBERS-17, with two old members and a new one."""
    rows = json.loads(mqadmin(group, "consumerProgress", "-g", load.name, "--json"))
    row = next(row for row in rows if row["topic"] == load.name + max(load.new))
    counts = sorted(each["memberCount"] for each in row["difference"]["filters"])
    assert counts == ([1] if ADDED in load.new else [1, 2]), row


@pytest.fixture
def keys() -> Keys:
    return {**SMALL_FILES, "messageDelayLevel": " ".join(["1s"] * 18)}


@pytest.fixture
def deployment(loads: list[Load], group: Group, dledger: list[Member],
               proxy: Proxy) -> Iterator[Deployment]:
    for load in loads:
        create_load(group, load)
    made = Deployment(loads, group, proxy, Sender(loads, dledger))
    yield made
    made.sender.stop()
    made.kill_all()


@pytest.mark.clients(JAVA, "go")
@pytest.mark.own_network
@pytest.mark.seconds(80)
@pytest.mark.parametrize(("loads", "rolls_back"), [
    pytest.param(USUAL, False, id="usual"),
    pytest.param(USUAL, True, id="rollback", marks=pytest.mark.named),
    pytest.param(OTHERS, False, id="others", marks=pytest.mark.named)])
def test_every_message_reaches_a_member_that_selects_it(
        loads: list[Load], rolls_back: bool, group: Group, deployment: Deployment) -> None:
    deployment.start("old1", "old2")
    deployment.sender.thread.start()
    deployment.start("new1")
    deployment.await_flow("with the first new member")
    for load in loads:
        expect_report(group, load)
    deployment.stop("old1")

    leader = group.master(replicas=2)
    leader.kill()
    group.master(replicas=1)
    leader.start()
    deployment.await_flow("after the failover")

    deployment.start("old3" if rolls_back else "new2")
    deployment.stop("new1" if rolls_back else "old2")
    deployment.await_flow("with one release")
    deployment.sender.stop()
    deployment.await_loads("in the end", lambda load: deployment.lacks(load, deployment.due(load)))
    for load in loads:
        judge(load, deployment)


def print_delays(what: str, deployment: Deployment, numbers: range) -> None:
    """From a send to the first delivery."""
    for name, events in deployment.events.items():
        delays = {event.number: event.time - deployment.sender.times[event.number]
                  for event in reversed(events) if event.number in numbers}.values()
        print(f"{name} {what}: the median delay is {statistics.median(delays):.1f} s, "
              f"and the longest {max(delays):.1f} s")


@pytest.mark.clients(JAVA, "go")
@pytest.mark.own_network
@pytest.mark.seconds(80)
@pytest.mark.parametrize("loads", [pytest.param(APART, id="apart")])
def test_members_with_other_tags_run_side_by_side(loads: list[Load], group: Group, keys: Keys,
                                                  deployment: Deployment) -> None:
    """Two instances select A and one selects B, on two replica groups."""
    with group.another("b") as second:
        second.start_dledger({**keys, "brokerName": "broker-b"})
        for load in loads:
            create_load(second, load)
        sender = deployment.sender
        sender.replica_groups += (second.members,)
        deployment.start("old1", "old2", "new1")
        sender.thread.start()
        deployment.await_flow("at the start")
        settled = sender.next
        deployment.await_flow("side by side")
        killed = sender.next

        leader = group.master(replicas=2)
        leader.kill()
        group.master(replicas=1)
        leader.start()
        deployment.await_flow("after the failover")
        sender.stop()
        deployment.await_loads("in the end",
                               lambda load: deployment.lacks(load, sender.acked[load.name]))
        for load in loads:
            judge(load, deployment)
        assert not reports_of_drops([*group.members[:3], *second.members])
    print_delays("at the start", deployment, range(1, settled))
    print_delays("side by side", deployment, range(settled, killed))
    print_delays("after the kill", deployment, range(killed, sender.next))


@pytest.mark.named
@pytest.mark.clients(JAVA, "go")
@pytest.mark.own_network
@pytest.mark.seconds(230)
@pytest.mark.parametrize("loads", [pytest.param(ROLLED_BACK, id="unfinished")])
def test_rollback_drops_what_only_the_new_member_selects(
        loads: list[Load], group: Group, dledger: list[Member], deployment: Deployment) -> None:
    """The new instance dies while it keeps refusing a message with the tag B."""
    leader = group.master(replicas=2)
    deployment.start("old1", "new1")
    assert deployment.sender.send(leader, -QUEUES)
    deployment.await_each("a retry", lambda name: "" if sum(
        event.word == "refused" for event in deployment.events[name]) >= 2 else "has none")
    deployment.kill("new1")

    # This message has the tag A. It is in the same message group, and needs the same retry queue.
    assert deployment.sender.send(leader, 0)
    # No member pops the added topic any more, so its message stays pending for a later one.
    deployment.await_each("the report", lambda name: "" if name == "java_grpc_adds" or any(
        "no_member_selects" in line and f"group {name} " in line
        for line in reports_of_drops(dledger)) else "has none", seconds=FORGETTING_SECONDS)
    deployment.await_numbers("the next message", [0])
    for load in loads:
        judge(load, deployment)
