"""Hands store directories from Apache's Java brokers to ours and back and compares what they hold.

  tools/interop/interchange [--bin DIR] [--java 5.5.0,4.9.7] [--jobs N] [--stop clean,kill]
                            [--direction java-to-ours,ours-to-java]
                            [--content stored,waiting,popped]

For each combination a broker is filled with Apache's Java client, says all that it holds (an
inventory), and is stopped or killed with SIGKILL under load; then the other broker opens a copy of
the directory and must say the same. It adds messages of its own, and the first one gets the
directory back. What a killed broker would have held is asked of its own kind, on another copy.

Messages that wait, for a delay, a timer, a retry or a commit, make the same way in cases of their own:
each broker leaves some to the next one, and in the end all have come, once and not too early.
Messages that Java's broker has popped go one way, to ours, which hands out those without an ack.

Lines that only the writer's inventory has are printed with "-", those that only the reader's has
with "+". Differences that are meant stand in exchange/differences.txt with their reasons; any other
fails the case. Without --content, those in IN_CI run.
"""

import contextlib
import itertools
import os
import pathlib
import re
import shutil
import signal
import struct
import subprocess
import time

import pytest

from lib import broker_requests, pop_requests, servers
from lib.suites import APACHE_SERVERS, INTEROP, MavenSuite, listed
from lib.groups import wait_for

WITHOUT_TIMERS = ("4.9.7",)
# In the first, each broker opens what the other has written. Each start of Apache's is slow.
IN_CI = ("java-to-ours-5.5.0-clean", "popped-java-to-ours-5.5.0-kill")
SUITE = MavenSuite("exchange", "exchange", "interop.StoreExchange")

# Small files, so that there are several of each kind, and nothing that Java's broker does by itself
# between two inventories.
KEYS = {
    "mappedFileSizeCommitLog": 256 * 1024, "mappedFileSizeConsumeQueue": 2000,
    "maxHashSlotNum": 500, "maxIndexNum": 2000, "flushConsumerOffsetInterval": 500,
    "maxMessageSize": 128 * 1024, "bindAddress": "::",
    "mappedFileSizeTimerLog": 1024 * 1024, "transactionOpBatchInterval": 500,
    "transactionCheckInterval": 3_600_000, "transactionTimeOut": 3_600_000,
    "waitTimeMillsInSendQueue": 10_000, "osPageCacheBusyTimeOutMills": 10_000,
}
# What a broker stores beyond messages that all of them do.
STORES = {
    "5.5.0": {"delay", "transaction", "inner-batch", "ipv6"},
    "4.9.7": {"delay", "transaction", "ipv6"},
    "ours": {"empty-body", "ipv6"},
}
# A consumer that misses its first rebalance does not wait 20 s for the next.
JVM = ("-Drocketmq.client.rebalance.waitInterval=500",
       "-Drocketmq.client.rebalance.minInterval=500")
ACKNOWLEDGED_BEFORE_KILL = 300
QUERY_LIMIT = 64  # the newest results of a key, as Inventory.java asks for them
PRINTED = 30  # differences of one comparison


class Exchange:
    """The Java program that fills brokers and takes inventories."""

    def __init__(self, log):
        with log.open("w") as errors:
            self.process = subprocess.Popen(
                [*SUITE.command()[:1], *JVM, *SUITE.command()[1:]],
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=errors, text=True)
        self.log = log

    def ask(self, *words):
        self.process.stdin.write(" ".join(map(str, words)) + "\n")
        self.process.stdin.flush()
        for line in self.process.stdout:
            if line.startswith("done "):
                return line[5:].strip()
            if line.startswith("failed: "):
                raise servers.Trouble(f"{words[0]}: {line[8:].strip()} ({self.log})")
        raise servers.Trouble(f"the exchange has ended, see {self.log}")

    def close(self):
        self.process.kill()
        self.process.wait()


class Broker:
    """A broker of one kind, and a NameServer for it alone, on a given store."""

    def __init__(self, kind, store, directory, options, keys=None):
        self.kind, self.store = kind, store
        shutil.rmtree(directory, ignore_errors=True)
        self.ours = servers.OurServers(directory, options.bin, {
            **KEYS, **(keys or {}), "storePathRootDir": store})
        self.ours.namesrv = self.ours.launch("mqnamesrv", "namesrv.conf")
        self.java = None
        self.namesrv = self.ours.address
        if kind != "ours":
            self.java = servers.JavaServers(directory, {**KEYS, **(keys or {})}, [
                "--version", kind, "--store", store, "--namesrv", self.namesrv])
            self.java.address = self.namesrv
        self.port = (self.java or self.ours).broker_port
        self.address = f"127.0.0.1:{self.port}"

    def start(self):
        if self.java:
            self.java.start()
        else:
            self.ours.start_broker()
        return self

    def stop(self):
        if self.java:
            self.java.stop()
        self.ours.stop()

    def kill(self):
        if self.java:
            pid = int((self.java.directory / "broker.pid").read_text())
            os.kill(pid, signal.SIGKILL)
            self.java.stop()
        else:
            self.ours.kill_broker()
            self.ours.broker = None
        self.ours.stop()


class Case:
    """One way of a directory: from `kinds[0]` to `kinds[1]` and back."""
    keys = {}  # settings for this case alone

    def __init__(self, kinds, killed, options, directory):
        self.kinds, self.killed = kinds, killed
        self.exchange, self.options, self.directory = None, options, directory
        self.files = 0
        self.differences = []

    def new(self, word):
        self.files += 1
        return self.directory / f"{self.files:02d}-{word}"

    def run(self, exchange):
        self.exchange = exchange
        first, second = self.kinds
        store = self.new(f"store-{first}")
        facts = self.fill(first, store, 1)
        copy = self.copy(store)
        if second == "ours":
            # Once more without what can be derived from the CommitLog.
            bare = self.copy(store)
            for name in ("consumequeue", "index", "checkpoint", "queuesnapshot"):
                shutil.rmtree(bare / name, ignore_errors=True)
                (bare / name).unlink(missing_ok=True)
            self.compare(facts, self.open(second, bare), "rebuilt")
        self.compare(facts, self.open(second, copy), "opened")
        facts = self.fill(second, copy, 2)
        self.compare(facts, self.open(first, copy), "back")

    # --- steps ---

    def running(self, kind, store):
        return Running(Broker(kind, store, self.new(f"run-{kind}"), self.options, self.keys))

    def open(self, kind, store):
        """Returns what a broker finds in the store."""
        with self.running(kind, store) as broker:
            facts = self.inventory(broker)
            if kind != "ours":
                broker.kill()  # Its clean stop takes seconds, and nobody opens this copy again.
        note_units(store, facts)
        return facts

    def fill(self, kind, store, stage):
        """Returns what is in the store in the end."""
        ledger = self.new("ledger")
        features = STORES[kind]
        if not self.killed and "delay" in features:
            features = features | {"deliver"}
        with self.running(kind, store) as broker:
            self.exchange.ask("write", broker.namesrv, broker.address, stage, ledger,
                              ",".join(sorted(features)))
            if kind == "ours":
                # A reset that no member has followed adds a field of ours to consumerOffset.json.
                # Ours writes that file before it answers; Java's reads the offsets from it alone.
                broker_requests.reset(broker.address, "exchange_push", "plain", 0, 7)
            if self.killed:
                self.kill_under_load(broker, stage, ledger)
            else:
                facts = self.inventory(broker)
        if self.killed:
            facts = self.open(kind, self.copy(store))
        else:
            note_units(store, facts)
        self.check_acknowledged(ledger, facts)
        return facts

    def kill_under_load(self, broker, stage, ledger):
        self.exchange.ask("load", broker.namesrv, broker.address, stage + 10, ledger)
        deadline = time.monotonic() + 60
        while int(self.exchange.ask("acknowledged")) < ACKNOWLEDGED_BEFORE_KILL:
            if time.monotonic() > deadline:
                raise servers.Trouble("the load does not get on")
            time.sleep(0.01)
        broker.kill()
        self.exchange.ask("join")

    def copy(self, store):
        """A copy in which holes stay holes: Java's files are mostly holes."""
        target = self.new("copy")
        subprocess.run(["cp", "-a", "--sparse=always", store, target], check=True)
        return target

    def inventory(self, broker):
        facts = self.new(f"inventory-{broker.kind}")
        self.exchange.ask("inventory", broker.address, facts, broker.kind)
        return facts

    # --- judgement ---

    def check_acknowledged(self, ledger, facts):
        found = {}
        for line in facts.read_text().splitlines():
            if line.startswith("message "):
                _, topic, queue, offset, place, *_ = line.split(" ")
                text = re.search(r" text=\w+", line).group().strip()
                found[f"{topic} {queue} {offset}"] = f"{place} {text}"
        for line in ledger.read_text().splitlines():
            topic, queue, offset, rest = line.split(" ", 3)
            if found.get(f"{topic} {queue} {offset}") != rest:
                self.differences.append(f"acknowledged: - {line}")

    def compare(self, written, read, step):
        full = oldest_of_full_answers(written)
        written, read = lines_of(written), lines_of(read)
        only_written = set(written) - set(read)
        only_read = {line for line in set(read) - set(written) if not is_beyond_limit(line, full)}
        self.differences += [f"{step}: - {line}" for line in written if line in only_written]
        self.differences += [f"{step}: + {line}" for line in read if line in only_read]
        if not any(line.startswith("message ") for line in written):
            raise servers.Trouble(f"{step}: nothing to compare")


class WaitingCase(Case):
    """The same way for messages that wait. Each broker leaves some to the next one."""
    keys = {
        "messageDelayLevel": "1s 20s 40s", "flushDelayOffsetInterval": 500,
        "transactionTimeOut": 3000, "transactionCheckInterval": 5000, "transactionCheckMax": 1000,
        "transactionOpBatchInterval": 100, "recallMessageEnable": "true",
    }

    def run(self, exchange):
        store = self.new("store")
        for stage, kind in enumerate(self.kinds, 1):
            with self.running(kind, store) as broker:
                exchange.ask("wait", broker.namesrv, broker.address, stage)
                if self.killed:
                    broker.kill()
        with self.running(self.kinds[0], store) as broker:
            exchange.ask("waited", broker.namesrv, broker.address)


class PoppedCase(Case):
    """Java's broker leaves messages that are leased, revived, acknowledged and new (POP-17)."""
    keys = {"reviveScanTime": 1000}
    topic, group, hour_ms = "popped", "popping", 3_600_000

    def run(self, exchange):
        store = self.new("store")
        with self.running(self.kinds[0], store) as broker:
            self.leave_messages(broker.address)
            if self.killed:
                wait_for("saved offsets", lambda: self.has_saved_offsets(store))
                broker.kill()
        with self.running("ours", store) as broker:
            got, expected = [], ["1", "3", "4", "5", "6", "7"]
            with contextlib.suppress(servers.Trouble):
                wait_for("all", lambda: self.pop_more(broker, got) >= set(expected), 30)
            self.pop_more(broker, got)
        # Java's broker may not have noted yet that it has revived 4 and 5. Then they come twice.
        if sorted(set(got)) != expected or any(got.count(body) > 1 for body in "1367"):
            raise servers.Trouble(f"expected the messages {expected}, got {sorted(got)}")

    def leave_messages(self, address):
        """0 and 2 are acknowledged, 1 and 3 leased, 4 and 5 in the retry topic, 6 and 7 new."""
        broker_requests.set_topic(address, self.topic, 1)
        broker_requests.set_group(address, self.group)
        for number in range(8):
            broker_requests.send(address, self.topic, 0, str(number))
        wait_for("8 messages", lambda: len(broker_requests.messages(address, self.topic, 0)) == 8)
        leased, _ = pop_requests.pop(address, self.group, self.topic, 4, self.hour_ms)
        for offset in (0, 2):
            pop_requests.ack(address, self.group, self.topic, leased, offset)
        pop_requests.pop(address, self.group, self.topic, 2, 2000)
        retries = f"%RETRY%{self.group}_{self.topic}"
        wait_for("revived messages", lambda: broker_requests.messages(address, retries, 0) == ["4", "5"])

    def has_saved_offsets(self, store: pathlib.Path) -> bool:
        """Java's broker first saves them 10 s after its start. Without them all messages come again."""
        try:
            saved = re.sub(r'[\s"]', "", (store / "config/consumerOffset.json").read_text())
        except FileNotFoundError:
            return False
        return f"{self.topic}@{self.group}:{{0:6}}" in saved and f"%RETRY%{self.group}_" in saved

    def pop_more(self, broker, got):
        """Adds what one pop returns to `got`, and returns all as a set."""
        with contextlib.suppress(broker_requests.Refused):
            got += pop_requests.pop(broker.address, self.group, self.topic, 32, self.hour_ms, 1000)[1]
        return set(got)


def oldest_of_full_answers(inventory: pathlib.Path) -> dict[str, int]:
    """For each key whose query has reached its limit, the log offset of the oldest result."""
    answers = re.findall(r"^(key .*): \[(.+)\]$", inventory.read_text(), re.MULTILINE)
    offsets = {key: [int(place) for place in places.split(", ")] for key, places in answers}
    return {key: min(found) for key, found in offsets.items() if len(found) == QUERY_LIMIT}


def is_beyond_limit(line: str, full: dict[str, int]) -> bool:
    """Whether a full answer had no room for this result. A broker that lacks newer ones has."""
    key, _, place = line.rpartition(": ")
    return key in full and int(place) < full[key]


def lines_of(inventory):
    """The lines of an inventory; of a key, one for each message that it finds."""
    lines = []
    for line in inventory.read_text().splitlines():
        found = re.fullmatch(r"(key .*): \[(.*)\]", line)
        lines += [f"{found[1]}: {place}" for place in found[2].split(", ") if place] if found else [line]
    return lines


def note_units(store, facts):
    """Adds the units of the ConsumeQueues, as they lie in the files, to an inventory."""
    with facts.open("a") as out:
        for queue in sorted((store / "consumequeue").glob("*/*")):
            for file in sorted(queue.iterdir()):
                first = int(file.name) // 20
                units = struct.iter_unpack(">qiq", file.read_bytes())
                for number, (place, size, tags) in enumerate(units, first):
                    if size <= 0:
                        break
                    out.write(f"unit {queue.parent.name} {queue.name} {number}: "
                              f"{place} {size} {tags}\n")


class Running:
    """Starts a broker and stops it in the end, unless it was killed."""

    def __init__(self, broker):
        self.broker = broker

    def __enter__(self):
        try:
            return self.broker.start()
        except BaseException:
            self.broker.stop()
            raise

    def __exit__(self, *_):
        self.broker.stop()


def cases(options):
    """Yields the name of each, its class, the kinds of brokers, and whether they are killed."""
    content = options.content or ("stored", "waiting", "popped")
    for direction, version, stop in itertools.product(options.direction, options.java, options.stop):
        kinds = [version if word == "java" else word for word in direction.split("-to-")]
        name, killed = f"{direction}-{version}-{stop}", stop == "kill"
        if "stored" in content and "ours" in kinds:
            yield name, Case, kinds, killed
        if "waiting" in content and version not in WITHOUT_TIMERS:
            yield f"waiting-{name}", WaitingCase, kinds, killed
        if "popped" in content and kinds == ["5.5.0", "ours"]:
            yield f"popped-{name}", PoppedCase, kinds, killed


def pytest_generate_tests(metafunc):
    options = metafunc.config.option
    metafunc.parametrize("name, kind, kinds, killed", [
        pytest.param(name, kind, *rest, id=name, marks=[
            pytest.mark.seconds(40 if kind is PoppedCase else 200),
            *([] if options.content or name in IN_CI else [pytest.mark.named])])
        for name, kind, *rest in cases(options)])


@pytest.mark.usefixtures("short_lived_java")
@pytest.mark.clients(SUITE, APACHE_SERVERS)
def test_both_brokers_find_the_same_in_a_store(name, kind, kinds, killed, options, directory):
    case = kind(kinds, killed, options, directory)
    with contextlib.closing(Exchange(directory / "exchange.log")) as exchange:
        case.run(exchange)
    meant = listed(INTEROP / "exchange" / "differences.txt")
    news = [line for line in case.differences
            if not any(re.fullmatch(expression, f"{name} {line}") for expression in meant)]
    assert not news, "\n".join([f"{len(news)} differences are not meant:", *news[:PRINTED]])
