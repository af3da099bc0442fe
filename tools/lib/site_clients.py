"""Apache's Java clients at two sites (interop.SiteClient), and what they have sent and received."""

import collections
import contextlib
import re
import time
from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from lib import servers, suites
from lib.groups import wait_for
from lib.java_programs import JavaProgram, java_program
from lib.two_sites import NAMESRV_PORT, Site

# Unlike the suite `grpcjava`, this one changes no setting of the clients.
SUITE = suites.MavenSuite("sites", "grpc", "interop.SiteClient")
MESSAGE_TYPES = {"plain": "NORMAL", "ordered": "FIFO", "timed": "DELAY",
                 "transactional": "TRANSACTION"}
TOPICS = {f"{protocol}-{kind}": message_type
          for protocol in ("remoting", "grpc") for kind, message_type in MESSAGE_TYPES.items()}
EVENT = re.compile(r"(acked|failed|received \w+) (\S+)")


class Message(NamedTuple):
    """Its number decides what SiteClient does with it."""
    site: str
    topic: str
    number: int

    @staticmethod
    def of(key: str) -> "Message":
        site, protocol, kind, number = key.split("-")
        return Message(site, f"{protocol}-{kind}", int(number))

    def is_rolled_back(self) -> bool:
        return TOPICS[self.topic] == "TRANSACTION" and self.number % 5 == 4

    def message_group(self) -> tuple[str, str, int]:
        return self.site, self.topic, self.number % 4


def summary(messages: Iterable[Message]) -> str:
    """How many messages each site has sent to each topic, and their first and last number."""
    numbers = collections.defaultdict(list)
    for message in sorted(messages):
        numbers[f"{message.site}-{message.topic}"].append(message.number)
    return ", ".join(f"{name}: {len(some)} ({some[0]} to {some[-1]})"
                     for name, some in numbers.items()) or "none"


class SiteClient:
    def __init__(self, program: JavaProgram):
        self.program = program
        # Each line is parsed once, because waiting must not take the processor from the link.
        self.parsed: dict[str, list[tuple[float, Message]]] = collections.defaultdict(list)
        self.parsed_count = 0

    def tell(self, line: str) -> None:
        since = len(self.program.lines)
        print(line, file=self.program.process.stdin, flush=True)
        self.program.await_lines({f"done {line}"}, since)

    def events(self, what: str, since: float = 0) -> list[tuple[float, Message]]:
        """The times and messages of the lines "acked", "failed" or "received APPLICATION"."""
        if self.program.process.poll() is not None:
            raise servers.Trouble(f"the client has ended: {self.program.lines[-20:]}")
        for line in self.program.lines[self.parsed_count:]:
            if match := EVENT.match(line):
                at = self.program.times[self.parsed_count]
                self.parsed[match[1]].append((at, Message.of(match[2])))
            self.parsed_count += 1
        return [event for event in self.parsed[what] if event[0] >= since]

    def acked(self, since: float = 0) -> set[Message]:
        """The acknowledged messages that must be delivered."""
        return {message for _, message in self.events("acked", since)
                if not message.is_rolled_back()}

    def received(self, application: str, since: float = 0) -> list[Message]:
        return [message for _, message in self.events(f"received {application}", since)]

    def await_acks(self, count: int = 8) -> None:
        """Waits for so many more of each topic. Eight sends in a row reach each replica group."""
        since = time.monotonic()

        def enough() -> bool:
            counts = collections.Counter(sent.topic for _, sent in self.events("acked", since))
            return all(counts[topic] >= count for topic in TOPICS)
        wait_for(f"{count} acknowledged sends to each topic", enough, pause=0.2)


def await_delivery(wanted: set[Message], application: str, clients: Sequence[SiteClient]) -> None:
    """Waits until the consumers of `application` in these clients have received all of `wanted`."""
    def missing() -> set[Message]:
        return wanted.difference(*(client.received(application) for client in clients))
    try:
        wait_for(f"all messages at {application}", lambda: not missing(), seconds=150, pause=0.5)
    except servers.Trouble as trouble:
        raise servers.Trouble(f"{trouble}; missing: {summary(missing())}") from None


@contextlib.contextmanager
def running_client(site: Site, options: Sequence[str]) -> Iterator[SiteClient]:
    """Starts the site's proxy too. What the client has printed goes to a log in the end."""
    proxy = site.start_proxy()
    # Java's remoting client fails to start if it happens to choose a NameServer of a lost site.
    namesrv = f"{site.ip}:{NAMESRV_PORT}"
    logs = site.directory / f"{site.name}-client"
    logs.mkdir()
    options = [*options, f"-Drocketmq.log.root={logs}/java"]
    with contextlib.ExitStack() as stack:
        with site.network.entered():
            program = stack.enter_context(
                java_program(SUITE, "SiteClient", site.name, namesrv, proxy.grpc, options=options))
        try:
            yield SiteClient(program)
        finally:
            epoch = time.time() - time.monotonic()
            (logs / "client.log").write_text("".join(
                f"{time.strftime('%T', time.gmtime(epoch + at))} {line}\n"
                for at, line in zip(program.times, program.lines, strict=False)))
