"""A rolling deployment changes the subscriptions of Apache's consumers, with a failover in between.

Two old instances are replaced by two new ones, while messages with the tags A and B keep coming.
A rollback replaces the first new instance by an old one again.
"""

import json
from collections.abc import Iterator

import pytest

from lib.deployments import ADDED, JAVA, Deployment, Load, Sender, create_load, judge, mqadmin
from lib.groups import SMALL_FILES, Group, Keys, Member
from lib.proxies import Proxy

USUAL = [Load("java_push", "push"), Load("java_orderly", "orderly"), Load("java_grpc", "grpc"),
         Load("java_fifo", "fifo"), Load("go_push", "push")]
# Go's ordered consumer does not unlock a queue in a rebalance, so its successor waits for a minute.
OTHERS = [Load("go_orderly", "orderly"),
          Load("java_pop", "pop"), Load("java_lite", "lite"), Load("java_relayed", "relayed"),
          Load("java_sql", "push", sql=True), Load("java_grpc_sql", "grpc", sql=True),
          *(Load(f"{name}_removes", kind, old={"": "AB"}, new={"": "A"})
            for name, kind in (("java", "push"), ("java_grpc", "grpc"), ("go", "push"))),
          *(Load(f"{name}_adds", kind, new={"": "A", ADDED: "AB"})
            for name, kind in (("java", "push"), ("java_grpc", "grpc"), ("go", "push")))]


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
