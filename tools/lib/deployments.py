"""Instances of an application with Apache's consumers, and a record of what they consume.

A load is a consumer group with a topic of the same name. An instance of the application is a Java
process and a Go process, which have one member of each load, at the clients' default settings.

A process gets its instance's name, and an argument "KIND;GROUP;TOPIC;FILTER[;TOPIC;FILTER]" for
each load. It shuts down when its input ends. All processes append lines "GROUP INSTANCE WORD
NUMBER" to one file, which therefore has the true order. The words are started, refused and
consumed. A concurrent listener refuses the first delivery of each seventh message,
and every listener always refuses a negative number. To refuse, the kind batch sets its ackIndex
before the message, and Go's kind suspending returns SuspendCurrentQueueAMoment.
In Java, KIND may end with ",first" or ",yyyyMMddHHmmss", which say where the consumer begins.
"""

import contextlib
import dataclasses
import json
import os
import subprocess
import threading
import time
from collections.abc import Callable, Collection, Iterable, Mapping
from typing import NamedTuple

from lib import broker_requests, servers, suites
from lib.groups import Group, Member, wait_for
from lib.proxies import Proxy

JAVA = suites.MavenSuite("deployed", "grpc", "interop.DeployedMember")
GET_CONSUMER_LIST_BY_GROUP = 38
QUEUES = 4
ADDED = "_added"  # the end of the name of a load's second topic
PLACES = QUEUES * 2 * 2  # So many numbers in a row have a message for each queue, tag and topic.
ROUND = PLACES * 7  # So many have a refused one for each.
SEND_PAUSE = 0.03
DEADLINE = 180  # seconds; a lease of a gRPC push consumer and the lock of a queue last 60
BACKOFF = {"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [1000]}}

Subscriptions = Mapping[str, str]  # the tags, each one letter, by the end of the topic's name


@dataclasses.dataclass(frozen=True)
class Load:
    name: str
    kind: str  # push, batch, suspending, orderly, pop, lite, relayed, grpc or fifo
    old: Subscriptions = dataclasses.field(default_factory=lambda: {"": "A"})
    new: Subscriptions = dataclasses.field(default_factory=lambda: {"": "AB"})
    sql: bool = False

    def subscriptions(self, instance: str) -> Subscriptions:
        return self.old if instance.startswith("old") else self.new

    def place(self, number: int) -> tuple[str, int, str]:
        """The end of the topic's name, the queue and the tag of a message."""
        topics = sorted(self.new)
        return (topics[number // QUEUES // 2 % len(topics)], number % QUEUES,
                "AB"[number // QUEUES % 2])

    def selects(self, instance: str, number: int) -> bool:
        topic, _, tag = self.place(number)
        return tag in self.subscriptions(instance).get(topic, "")

    def argument(self, instance: str) -> str:
        words = [self.kind, self.name]
        for topic, tags in self.subscriptions(instance).items():
            words += [self.name + topic, f"sql:letter IN ({', '.join(map(repr, tags))})"
                      if self.sql else " || ".join(tags)]
        return ";".join(words)


USUAL = [Load("java_push", "push"), Load("java_orderly", "orderly"), Load("java_grpc", "grpc"),
         Load("java_fifo", "fifo"), Load("go_push", "push")]


class Event(NamedTuple):
    instance: str
    word: str
    number: int
    time: float  # when the test read it


class Sender:
    """Sends each number to all loads, at one leader. A failed send is not repeated."""

    def __init__(self, loads: list[Load], *replica_groups: list[Member]):
        self.loads, self.replica_groups = loads, replica_groups
        self.next = 1  # No send of this number has begun.
        self.acked: dict[str, list[int]] = {load.name: [] for load in loads}
        self.times: dict[int, float] = {}  # when the sends of a number began
        self.stopping = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def run(self) -> None:
        leaders: dict[int, Member | None] = {}
        while not self.stopping.wait(SEND_PAUSE):
            index = self.next // PLACES % len(self.replica_groups)
            leaders[index] = leader = leaders.get(index) or next(
                (each for each in self.replica_groups[index] if each.leads(0)), None)
            if leader:
                self.next += 1
                if not self.send(leader, self.next - 1):
                    leaders[index] = None

    def send(self, leader: Member, number: int) -> bool:
        self.times[number] = time.monotonic()
        for load in self.loads:
            topic, queue, tag = load.place(number)
            order = {"__SHARDINGKEY": queue} if load.kind == "fifo" else {}
            try:
                broker_requests.send(leader.address, load.name + topic, queue, str(number),
                                     TAGS=tag, letter=tag, UNIQ_KEY=f"{number % 2**128:032X}",
                                     **order)
            except broker_requests.Refused:
                return False
            self.acked[load.name].append(number)
        return True

    def stop(self) -> None:
        self.stopping.set()
        if self.thread.is_alive():
            self.thread.join(DEADLINE)


class Instances:
    """The running instances, and what they have printed."""

    def __init__(self, group: Group, proxy: Proxy):
        self.group, self.proxy = group, proxy
        self.path = group.directory / "events.txt"
        self.path.touch()
        self.read_bytes = 0
        self.events: dict[str, list[Event]] = {}  # by consumer group
        self.processes: dict[str, list[subprocess.Popen[bytes]]] = {}  # by instance
        self.running: list[str] = []

    def launch(self, instance: str, arguments: Iterable[str]) -> None:
        """Go's client runs the consumer groups whose names begin with "go"."""
        java, *flags = JAVA.command()
        # Broadcasting consumers would otherwise find the offsets of an earlier test.
        offsets = f"-Drocketmq.client.localOffsetStoreDir={self.group.directory / 'offsets'}"
        commands = {"java": [java, offsets, *flags, instance],
                    "go": [*suites.GO.command(), "--namesrv", self.group.address,
                           "--deployed", instance]}
        environment = {**os.environ, "NAMESRV_ADDR": self.group.address,
                       "INTEROP_GRPC": self.proxy.grpc, "INTEROP_RELAY": self.proxy.remoting}
        by_program: dict[str, list[str]] = {}
        for argument in arguments:
            name = argument.split(";")[1]
            self.events.setdefault(name, [])
            by_program.setdefault("go" if name.startswith("go") else "java", []).append(argument)
        self.running.append(instance)
        for program, own in by_program.items():
            with (self.path.open("a") as events,
                  (self.group.directory / f"{instance}-{program}.log").open("w") as log):
                self.processes.setdefault(instance, []).append(subprocess.Popen(
                    [*commands[program], *own], env=environment, stdin=subprocess.PIPE,
                    stdout=events, stderr=log))

    def stop(self, instance: str) -> None:
        """It does not wait, because a gRPC consumer first lets its long polls end."""
        self.running.remove(instance)
        for process in self.processes[instance]:
            assert process.stdin
            process.stdin.close()

    def kill(self, instance: str) -> None:
        if instance in self.running:
            self.running.remove(instance)
        for process in self.processes[instance]:
            with process:
                process.kill()

    def kill_all(self) -> None:
        for instance in self.processes:
            self.kill(instance)

    def read(self) -> None:
        for instance in self.running:
            for process in self.processes[instance]:
                assert process.poll() is None, f"a process of {instance} has ended"
        with self.path.open("rb") as file:
            file.seek(self.read_bytes)
            lines, end, _ = file.read().rpartition(b"\n")
        self.read_bytes += len(lines + end)
        for line in lines.decode().splitlines():
            match line.split():
                case [load, instance, word, number] if load in self.events:
                    self.events[load].append(Event(instance, word, int(number), time.monotonic()))

    def consumed(self, name: str) -> list[int]:
        """In the order of their first consumption."""
        return list(dict.fromkeys(event.number for event in self.events[name]
                                  if event.word == "consumed"))

    def await_each(self, what: str, fault_of: Callable[[str], str],
                   seconds: float = DEADLINE) -> None:
        """Waits until each consumer group has once been without a fault."""
        faults = dict.fromkeys(self.events, "")

        def are_done() -> bool:
            self.read()
            for name in list(faults):
                faults[name] = fault_of(name)
                if not faults[name]:
                    del faults[name]
            return not faults
        with contextlib.suppress(servers.Trouble):
            wait_for(what, are_done, seconds, pause=0.1)
        assert not faults, f"{what}:\n" + "\n".join(map(" ".join, faults.items()))

    def await_numbers(self, what: str, numbers: Collection[int]) -> None:
        """Waits until each consumer group has consumed them."""
        def fault_of(name: str) -> str:
            missing = sorted(set(numbers) - set(self.consumed(name)))
            return f"lacks {len(missing)} of {len(numbers)}: {missing[:12]}" if missing else ""
        self.await_each(what, fault_of)


class Deployment(Instances):
    """Each instance has a member of each load."""

    def __init__(self, loads: list[Load], group: Group, proxy: Proxy, sender: Sender):
        super().__init__(group, proxy)
        self.loads, self.sender = loads, sender
        # By load and instance: the first number that was sent after the member had started.
        self.since: dict[str, dict[str, int]] = {load.name: {} for load in loads}

    def start(self, *instances: str) -> None:
        leader = self.group.master(replicas=1).address
        known = {load.name: client_ids(leader, load.name) for load in self.loads}
        for instance in instances:
            self.launch(instance, (load.argument(instance) for load in self.loads))

        def have_started(load: Load) -> bool:
            started = {event.instance for event in self.events[load.name]
                       if event.word == "started"}
            # On a busy machine, a remoting client may start although its heartbeat has timed out.
            if not started >= set(instances) or (
                    load.kind not in ("grpc", "fifo")
                    and len(client_ids(leader, load.name) - known[load.name]) < len(instances)):
                return False
            for instance in instances:
                self.since[load.name].setdefault(instance, self.sender.next)
            return True
        self.await_loads(f"the start of {instances}",
                         lambda load: "" if have_started(load) else "has not started")

    def await_loads(self, what: str, fault_of: Callable[[Load], str]) -> None:
        by_name = {load.name: load for load in self.loads}
        self.await_each(what, lambda name: fault_of(by_name[name]))

    def due(self, load: Load) -> list[int]:
        """The messages that a running member selects, from the start of the first such member."""
        return [number for number in self.sender.acked[load.name]
                if any(load.selects(instance, number) for instance in self.running)
                and any(first <= number and load.selects(instance, number)
                        for instance, first in self.since[load.name].items())]

    def lacks(self, load: Load, numbers: list[int]) -> str:
        missing = sorted(set(numbers) - set(self.consumed(load.name)))
        if not missing:
            return ""
        tags = sorted({load.place(number)[2] for number in missing})
        return f"lacks {len(missing)} of {len(numbers)} messages, tagged {tags}: {missing[:12]}"

    def await_flow(self, what: str) -> None:
        """Old and new members work side by side, and only ordered queues may wait."""
        first = self.sender.next
        self.await_each("a round of sends", lambda name: "" if sum(
            number >= first for number in self.sender.acked[name]) >= ROUND else "lacks sends")
        wanted = {load.name: self.due(load) for load in self.loads if load.kind != "orderly"}

        def fault_of(load: Load) -> str:
            idle = set(self.running) - {event.instance for event in self.events[load.name]
                                        if event.number >= first}
            if idle and load.kind in ("push", "lite", "relayed"):  # Each member has a queue.
                return f"gives nothing to {sorted(idle)}"
            return self.lacks(load, wanted.get(load.name, []))
        self.await_loads(what, fault_of)


def client_ids(leader: str, name: str) -> set[str]:
    try:
        _, body = broker_requests.call(leader, GET_CONSUMER_LIST_BY_GROUP, consumerGroup=name)
    except broker_requests.Refused:  # The consumer group has no member.
        return set()
    return set(json.loads(body)["consumerIdList"])


def mqadmin(group: Group, *arguments: str) -> str:
    return subprocess.run([group.binaries / "mqadmin", *arguments, "-n", group.address],
                          stdout=subprocess.PIPE, text=True, check=True, timeout=DEADLINE).stdout


def create_load(group: Group, load: Load) -> None:
    """The consumer group has run before, so it has offsets and a retry topic."""
    master = group.master(replicas=2)
    leader, fifo = master.address, load.kind == "fifo"
    broker_requests.set_group(leader, load.name, consumeMessageOrderly=fifo,
                              groupRetryPolicy=BACKOFF)
    broker_requests.set_topic(leader, f"%RETRY%{load.name}", 1)
    for topic in (load.name + end for end in load.new):
        broker_requests.set_topic(leader, topic, QUEUES,
                                  attributes=f"+message.type={'FIFO' if fifo else 'NORMAL'}")
    wait_for(f"the routes of {load.name}", lambda: all(
        group.routes_to(master, load.name + end) for end in load.new))
    for queue in range(QUEUES):
        broker_requests.commit(leader, load.name, load.name, queue, 0)
    if load.kind == "pop":
        mqadmin(group, "setConsumeMode", "-b", leader, "-g", load.name, "-t", load.name,
                "-m", "POP")


def reports_of_drops(brokers: Iterable[Member]) -> list[str]:
    """From the logs, because a restart clears a broker's counts."""
    return [line for broker in brokers for line in broker.output().splitlines()
            if "dropped: reason=" in line]


def judge(load: Load, deployment: Deployment) -> None:
    events = [event for event in deployment.events[load.name] if event.word != "started"]
    strays = [event for event in events if not load.selects(event.instance, event.number)]
    assert not strays, f"{load.name}: members got messages that they do not select"
    due = set(deployment.due(load))
    if load.kind in ("orderly", "fifo"):
        for queue in range(QUEUES):
            order = [number for number in deployment.consumed(load.name)
                     if number in due and number % QUEUES == queue]
            assert order == sorted(order), f"{load.name}: the order of queue {queue}"
    again = sum(event.word == "consumed" for event in events) - len(deployment.consumed(load.name))
    print(f"{load.name}: all {len(due)} messages have arrived, with {again} duplicates")
