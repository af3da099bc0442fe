"""Kills the leader of three DLedger members under Apache's clients with their default settings.

A load is a topic and a group of one name, a gRPC producer, and a consumer. All run side by side:

  fifo_*            Java over gRPC. Each message group is consumed in order.
  dead_*            Java over gRPC. Every attempt fails. Attempts go on counting across a kill, and
                    each message reaches the dead-letter queue.
  remoting_pop      Java's remoting push consumer in POP mode.
  python_*, node_*  Python and Node over gRPC.

Each load must go on while the killed leader is down. No acknowledged send may be lost. No message
may return after a simple consumer's ack. The brokers have network threads.
"""

import argparse
import contextlib
import itertools
import os
import subprocess
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import NamedTuple

import pytest

from lib import broker_requests, servers, suites
from lib.groups import SMALL_FILES, THREAD_KEYS, Group, Keys, wait_for
from lib.proxies import Proxy

JAVA = suites.MavenSuite("history", "grpc", "interop.HistoryClient")
PYTHON, NODE = suites.PythonSuite(), suites.NodeSuite()
COMMANDS = {"java": JAVA.command(),
            "python": [*PYTHON.command()[:-1], PYTHON.project / "history.py"],
            "node": ["node", NODE.out / "history.js"]}
LOADS = {"java": ["fifo_simple", "fifo_push", "dead_simple", "dead_push", "remoting_pop"],
         "python": ["python_simple", "python_push"], "node": ["node_simple", "node_push"]}
QUEUES, RETRIES, DEAD_RETRIES = 4, 16, 2
BACKOFF = {"type": "EXPONENTIAL",
           "exponentialRetryPolicy": {"initial": 1000, "max": 1000, "multiplier": 2}}
DEADLINE = 150  # seconds; a push consumer's lease lasts 60
# The clients have these two constants too.
MESSAGE_GROUPS = 7  # A message's group is its number modulo this.
REFUSE_EVERY = 10  # gRPC consumers refuse each tenth message once, so leases are open at a kill.


class Event(NamedTuple):
    """A client's line: "LOAD sent NUMBER", or "LOAD WORD NUMBER ATTEMPT RECEIPT_HANDLE"."""
    at: float
    word: str  # sent, refused, consumed or acked
    number: int
    attempt: int
    copy: str  # Queue and offset. A repeated send may store a second copy.


History = list[Event]
Histories = dict[str, History]  # by load


def read_events(lines: Iterable[str], histories: Histories, log: Path) -> None:
    with log.open("a", buffering=1) as output:
        for line in lines:
            now = time.monotonic()
            output.write(f"{now:.3f} {line}")
            match line.split():
                case [load, "sent", number] if load in histories:
                    histories[load].append(Event(now, "sent", int(number), 0, ""))
                case [load, word, number, attempt, *handle] if load in histories:
                    histories[load].append(
                        Event(now, word, int(number), int(attempt), "/".join(handle[6:8])))


@contextlib.contextmanager
def running_client(name: str, group: Group, proxy: Proxy, histories: Histories) -> Iterator[None]:
    environment = {**os.environ, "HOME": str(group.directory), "INTEROP_GRPC": proxy.grpc,
                   "NAMESRV_ADDR": group.address}
    log = group.directory / f"{name}.log"
    with log.open("a") as errors, subprocess.Popen(
            [*COMMANDS[name], *LOADS[name]], env=environment, stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE, stderr=errors, text=True) as process:
        reader = threading.Thread(target=read_events, args=[process.stdout, histories, log])
        reader.start()
        try:
            yield
        finally:
            if process.poll() is not None:
                print(f"the client for {name} has ended with {process.returncode}")
            process.kill()
            reader.join(DEADLINE)


def create_load(group: Group, load: str) -> None:
    leader, fifo = group.master(replicas=2).address, load.startswith("fifo")
    broker_requests.set_topic(leader, load, QUEUES,
                              attributes=f"+message.type={'FIFO' if fifo else 'NORMAL'}")
    broker_requests.set_group(leader, load, consumeMessageOrderly=fifo, groupRetryPolicy=BACKOFF,
                              retryMaxTimes=DEAD_RETRIES if load.startswith("dead") else RETRIES)
    if load == "remoting_pop":
        subprocess.run([group.binaries / "mqadmin", "setConsumeMode", "-n", group.address,
                        "-b", leader, "-g", load, "-t", load, "-m", "POP"],
                       stdout=subprocess.DEVNULL, check=True, timeout=DEADLINE)
    wait_for(f"a route of {load}", lambda: servers.ask_route(group.address, load) == 0)


def numbers(history: History, *words: str, since: float = 0) -> set[int]:
    return {event.number for event in history if event.word in words and event.at >= since}


def deliveries(history: History) -> History:
    return [event for event in history if event.word in ("refused", "consumed")]


def await_flow(load: str, history: History, since: float) -> None:
    """Waits for deliveries of new messages, among them one of those that are refused once.

    The lease of that one ends after the leases from before `since`. So a message whose ack was lost
    returns before that one is consumed.
    """
    def flows() -> bool:
        new = numbers(history, "sent", since=since) & numbers(history, "refused", "consumed")
        return len(new) >= REFUSE_EVERY and any(number % REFUSE_EVERY == 0 for number in new)
    wait_for(f"new messages of {load}", flows, DEADLINE)


def await_all(load: str, sent: set[int], arrived: Callable[[], set[int]]) -> None:
    with contextlib.suppress(servers.Trouble):
        wait_for("all messages", lambda: sent <= arrived(), DEADLINE)
    if lost := sent - arrived():
        raise servers.Trouble(f"{load}: lost: {sorted(lost)}")


def expect_no_return(load: str, history: History) -> None:
    acked = set()
    for event in history:
        if event.copy in acked:
            raise servers.Trouble(f"{load}: {event.number} has returned after its ack")
        if event.word == "acked":
            acked.add(event.copy)


def expect_order(load: str, history: History, sent: set[int]) -> None:
    """The first consumption of a message counts. A failed send has no place in the order."""
    consumed = dict.fromkeys(event.number for event in history
                             if event.word == "consumed" and event.number in sent)
    for message_group in range(MESSAGE_GROUPS):
        for a, b in itertools.pairwise(n for n in consumed if n % MESSAGE_GROUPS == message_group):
            if a > b:
                raise servers.Trouble(f"{load}: {a} was consumed before {b}")


def expect_counting(load: str, history: History, kill_times: list[float]) -> None:
    """An attempt may be missing, because a kill may lose the answer that carries it."""
    latest: dict[str, Event] = {}
    crossed = False
    for event in deliveries(history):
        before = latest.get(event.copy, event._replace(attempt=0))
        if not before.attempt < event.attempt <= DEAD_RETRIES + 1:
            raise servers.Trouble(
                f"{load}: {event.number} has attempt {event.attempt} after {before.attempt}")
        crossed |= any(before.at < at < event.at for at in kill_times)
        latest[event.copy] = event
    if not crossed:
        raise servers.Trouble(f"{load}: no message has attempts before and after a kill")


def judge(load: str, history: History, sent: set[int], leader: str,
          kill_times: list[float]) -> None:
    if load.startswith("dead"):
        await_all(load, sent,
                  lambda: set(map(int, broker_requests.messages(leader, f"%DLQ%{load}", 0))))
        expect_counting(load, history, kill_times)
    else:
        await_all(load, sent, lambda: numbers(history, "consumed"))
        expect_no_return(load, history)
    if load.startswith("fifo"):
        expect_order(load, history, sent)
    rest = max(b.at - a.at for a, b in itertools.pairwise(deliveries(history)))
    print(f"{load}: {len(sent)} sends acknowledged and {max(sent) - len(sent)} failed, none lost; "
          f"at most {rest:.1f} s without a delivery")


@pytest.fixture
def keys() -> Keys:
    return {**SMALL_FILES, **THREAD_KEYS}


@pytest.mark.clients(JAVA, PYTHON, NODE)
@pytest.mark.own_network
@pytest.mark.usefixtures("dledger")
@pytest.mark.seconds(80)
def test_kills_keep_messages_order_and_attempts(
        group: Group, proxy: Proxy, options: argparse.Namespace) -> None:
    histories: Histories = {load: [] for loads in LOADS.values() for load in loads}
    for load in histories:
        create_load(group, load)
    with contextlib.ExitStack() as stack:
        for name, loads in LOADS.items():
            stack.enter_context(running_client(name, group, proxy, histories))
            for load in loads:
                await_flow(load, histories[load], 0)
        kill_times = []
        for _ in range(options.kills or 2):
            leader = group.master(replicas=2)
            leader.kill()
            kill_times.append(time.monotonic())
            for load, history in histories.items():
                await_flow(load, history, kill_times[-1])
            leader.start()
        sent = {load: numbers(history, "sent") for load, history in histories.items()}
        for load, history in histories.items():
            judge(load, history, sent[load], group.master(replicas=2).address, kill_times)
