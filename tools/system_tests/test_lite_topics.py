"""Apache's lite consumers for Java and Python across a killed leader, and Apache's mqadmin.

A lite push consumer and a lite simple consumer subscribe to four of five lite topics. Each must get
all that is sent to those, in order, and nothing else. --kills is the number of killed leaders.
"""

import argparse
import os
import subprocess

import pytest

from lib import broker_requests, servers, suites
from lib.groups import SMALL_FILES, Group, wait_for
from lib.java_programs import JavaProgram, java, running_apache_mqadmin
from lib.proxies import Proxy

PARENT, GROUPS, UNSUBSCRIBED = "chats", ("push", "simple"), "chat4"
FLOW = 50  # more sends than can have been answered before a kill


def command_of(client: str) -> list[str]:
    if client == "grpcjava":
        return java(client, "LiteClient")
    python = suites.SUITES[client]
    return [*map(str, python.command()[:-1]), str(python.project / "lite_client.py")]


def printed(client: JavaProgram, word: str) -> list[tuple[str, int]]:
    """The lite topics and numbers of the lines that begin with `word`."""
    rows = [line.split() for line in list(client.lines) if line.startswith(f"{word} ")]
    return [(chat, int(number)) for _, chat, number in rows]


def await_flow(client: JavaProgram) -> None:
    """Until both groups have all that was sent before, and some more."""
    last = len(printed(client, "sent")) + FLOW
    client.await_lines({f"sent chat{last % 5} {last}"}, since=0)
    client.await_lines({f"{group} {chat} {number}" for chat, number in printed(client, "sent")
                        for group in GROUPS if chat != UNSUBSCRIBED}, since=0)


def make_parent(group: Group, broker: str) -> None:
    broker_requests.set_topic(broker, PARENT, 4, attributes="+message.type=LITE")
    for name in GROUPS:
        broker_requests.set_group(broker, name, consumeMessageOrderly=True,
                                  attributes={"+lite.bind.topic": PARENT})
    wait_for("a route", lambda: servers.ask_route(group.address, PARENT) == 0)


@pytest.mark.parametrize("client", [pytest.param(name, marks=pytest.mark.clients(name))
                                    for name in ("grpcjava", "grpcpython")])
@pytest.mark.seconds(20)
def test_consumers_keep_their_order_across_a_killed_leader(
        group: Group, proxy: Proxy, client: str, options: argparse.Namespace) -> None:
    group.start_dledger(SMALL_FILES)
    make_parent(group, group.master(replicas=2).address)
    with subprocess.Popen([*command_of(client), proxy.grpc, PARENT], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, text=True,
                          env={**os.environ, "HOME": str(group.directory)}) as process:
        try:
            program = JavaProgram(process)
            await_flow(program)
            for _ in range(options.kills or 1):
                leader = group.master(replicas=2)
                leader.kill()
                await_flow(program)
                leader.start()
            program.finish()
        finally:
            process.kill()
    for name in GROUPS:
        got = printed(program, name)
        first_times = list(dict.fromkeys(got))
        print(f"{name}: {len(first_times)} messages, {len(got) - len(first_times)} of them again")
        assert all(chat != UNSUBSCRIBED for chat, _ in got)
        assert sorted(first_times, key=lambda one: one[0]) == sorted(first_times)


@pytest.mark.clients("admin")
@pytest.mark.seconds(10)
def test_apaches_mqadmin_runs_its_six_subcommands(group: Group) -> None:
    group.start_as(0, "ASYNC_MASTER", SMALL_FILES)
    broker = group.master(replicas=0).address
    make_parent(group, broker)
    broker_requests.call(broker, broker_requests.LITE_SUBSCRIPTION_CTL, (
        b'{"subscriptionSet": [{"action": "PARTIAL_ADD", "clientId": "me", "group": "push",'
        b' "topic": "chats", "liteTopicSet": ["a"]}]}'))
    for chat in "aab":
        broker_requests.send(broker, PARENT, 0, "hello", **{"__LITE_TOPIC": chat})
    with running_apache_mqadmin(group, {}) as mqadmin:
        assert mqadmin(f"getBrokerLiteInfo -b {broker}")[1][3:5] == ["2", "1"]
        assert mqadmin("getParentTopicInfo -p chats")[2][1:4] == ["-1", "2", "2"]
        topic = mqadmin("getLiteTopicInfo -p chats -l a -s")
        assert (topic[2][1:3], topic[3]) == (["0", "2"], ["[me@push]"])
        assert ["Lite", "Topics:", "[%LMQ%$chats$a]"] in mqadmin(
            "getLiteClientInfo -p chats -g push -c me -s")
        assert ["Total", "Lag", "Count:", "2"] in mqadmin("getLiteGroupInfo -p chats -g push")
        assert mqadmin("getLiteGroupInfo -p chats -g push -l a")[2][1:4] == ["2", "0", "2"]
        assert mqadmin("triggerLiteDispatch -p chats -g push")[-1][1] == "dispatched"
