"""Moves a DLedger group of Apache's 5.5.0 over by the steps of docs/migrating.md.

Three of Apache's brokers take messages from Apache's Java client, and their leader is killed under
load. The next leader gets timers, delays, retries, transactions and pops. Its store is imported for
one of our members, and two more start empty. They must serve the same, also after a failover.

The second case writes two logs of entries itself, and compares the memory that their imports take.
"""

import contextlib
import hashlib
import os
import re
import signal
import struct
import subprocess
import zlib
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import broker_requests, pop_requests, servers
from lib.groups import Group, wait_for
from lib.suites import APACHE_SERVERS
from system_tests.test_interchange import KEYS as STORE_KEYS
from system_tests.test_interchange import SUITE, Exchange, WaitingCase

KEYS = {**STORE_KEYS, **WaitingCase.keys, "bindAddress": "0.0.0.0"}
HOUR_MS = 3_600_000
# The topics of the load. No broker adds to them by itself.
LOADED = re.compile(r"(queue|message|offset|key) (plain|batch|compressed|raw|long_)")

pytestmark = pytest.mark.named


class ApacheGroup:
    """Three members of Apache's DLedger, which register at our NameServer."""

    def __init__(self, directory: Path, namesrv: str):
        self.namesrv = namesrv
        self.members = [servers.JavaServers(directory / f"apache{i}", more=(
            "--namesrv", namesrv, "--heap", "256m")) for i in range(3)]
        peers = ";".join(f"n{i}-127.0.0.1:{member.namesrv_port}"
                         for i, member in enumerate(self.members))
        for i, member in enumerate(self.members):
            member.keys = {**KEYS, "enableDLegerCommitLog": "true", "dLegerGroup": "broker-a",
                           "dLegerPeers": peers, "dLegerSelfId": f"n{i}",
                           "registerNameServerPeriod": 10_000}
        self.running = list(self.members)

    def start(self) -> None:
        scripts = []
        for member in self.members:
            # Brokers that unpack RocksDB into one directory at the same time crash.
            member.directory.mkdir()
            os.environ["ROCKSDB_SHAREDLIB_DIR"] = str(member.directory)
            scripts.append(member.launch())
        assert [script.wait() for script in scripts] == [0, 0, 0]

    def leader(self) -> servers.JavaServers:
        def look() -> servers.JavaServers | None:
            _, route = servers.exchange(self.namesrv, 105, b"", topic="TBW102")
            return next((member for member in self.running
                         if f"0:{address_of(member)}".encode() in route.replace(b'"', b"")), None)
        return wait_for("a leader of Apache's", look)

    def kill(self, member: servers.JavaServers) -> None:
        os.kill(int((member.directory / "broker.pid").read_text()), signal.SIGKILL)
        self.stop(member)

    def stop(self, *members: servers.JavaServers) -> None:
        for member in members:
            member.stop()
            self.running.remove(member)


def address_of(member: servers.JavaServers) -> str:
    return f"127.0.0.1:{member.broker_port}"


@pytest.fixture
def apache(directory: Path, group: Group, short_lived_java: None) -> Iterator[ApacheGroup]:
    members = ApacheGroup(directory, group.address)
    try:
        members.start()
        yield members
    finally:
        members.stop(*members.running)


def storectl(binaries: Path, *words: object) -> subprocess.CompletedProcess[str]:
    done = subprocess.run([binaries / "storectl", *map(str, words)], capture_output=True,
                          text=True, check=False)
    print(f"storectl {' '.join(map(str, words))}\n{done.stderr[-300:]}{done.stdout}")
    return done


def last_entry(binaries: Path, member: servers.JavaServers) -> tuple[int, int]:
    found = re.search(r"last entry: term (\d+), index (\d+)",
                      storectl(binaries, "import", member.directory / "store", "--dry-run").stdout)
    assert found
    return int(found[1]), int(found[2])


def digests(store: Path) -> dict[Path, tuple[int, bytes]]:
    """Time of the last write, and a hash of the first MiB. Apache's large files are sparse."""
    def digest(path: Path) -> tuple[int, bytes]:
        with path.open("rb") as file:
            return path.stat().st_mtime_ns, hashlib.sha256(file.read(1 << 20)).digest()
    return {path: digest(path) for path in store.rglob("*") if path.is_file()}


def inventory(exchange: Exchange, address: str, file: Path, kind: str) -> list[str]:
    """Of the load's topics. Each message has its number in the log in place of its offset."""
    exchange.ask("inventory", address, file, kind)
    lines = [line for line in file.read_text().splitlines() if LOADED.match(line)]
    places = sorted(int(found) for line in lines if line.startswith("message ")
                    for found in re.findall(r" at=(\d+)", line))
    number = {str(place): f"#{i}" for i, place in enumerate(places)}

    def renumbered(line: str) -> str:
        if line.startswith("key "):
            key, _, found = line.rpartition(": ")
            return key + str(sorted(number[place] for place in re.findall(r"\d+", found)))
        line = re.sub(r" record=\w+", "", line)  # That checksum covers the offset.
        return re.sub(r" at=(\d+)", lambda found: f" at={number[found[1]]}", line)
    return [renumbered(line) for line in lines]


def leave_popped_messages(address: str) -> None:
    """0 and 2 are acknowledged, 1 and 3 leased, and 4 is new."""
    broker_requests.set_topic(address, "popped", 1)
    broker_requests.set_group(address, "popping")
    for number in range(5):
        broker_requests.send(address, "popped", 0, str(number))
    wait_for("5 messages", lambda: len(broker_requests.messages(address, "popped", 0)) == 5)
    leased, _ = pop_requests.pop(address, "popping", "popped", 4, HOUR_MS)
    for offset in (0, 2):
        pop_requests.ack(address, "popping", "popped", leased, offset)


@pytest.mark.seconds(170)
@pytest.mark.clients(SUITE, APACHE_SERVERS)
def test_apaches_group_moves_over_after_a_failover_under_load(
        apache: ApacheGroup, group: Group, binaries: Path, directory: Path) -> None:
    with contextlib.closing(Exchange(directory / "exchange.log")) as exchange:
        first = apache.leader()
        for topic in ("plain", "batch"):
            broker_requests.set_topic(address_of(first), topic, 4)
        wait_for("the followers' topics", lambda: all(
            "batch" in broker_requests.topics(address_of(member)) for member in apache.running))
        exchange.ask("load", group.address, address_of(first), 11, directory / "acknowledged")
        wait_for("a load", lambda: int(exchange.ask("acknowledged")) >= 1000)
        apache.kill(first)
        exchange.ask("join")

        leader = apache.leader()
        address, source = address_of(leader), leader.directory / "store"
        exchange.ask("write", group.address, address, 1, directory / "written", "none")
        leave_popped_messages(address)
        before = inventory(exchange, address, directory / "before", "5.5.0")
        exchange.ask("wait", group.address, address, 1)
        assert "is in use" in storectl(binaries, "import", source, "--dry-run").stderr
        apache.stop(leader)
        apache.kill(apache.running[0])

        entries = {member: last_entry(binaries, member) for member in apache.members}
        assert entries[leader] == max(entries.values()) > entries[first]
        files = digests(source)
        ours = group.members[0]
        assert storectl(binaries, "import", source, ours.store).returncode == 0
        assert digests(source) == files

        group.start_dledger(KEYS)
        assert group.master(replicas=2) is ours
        assert inventory(exchange, ours.address, directory / "after", "ours") == before
        links = re.findall(r"^message waiting .* prepared=(\d+) .*TIMER_DEQUEUE_MS",
                           (directory / "after").read_text(), re.MULTILINE)
        assert links and "0" not in links  # STORECTL-17
        for line in (directory / "acknowledged").read_text().splitlines():
            topic, queue, offset, _ = line.split(" ", 3)
            assert any(fact.startswith(f"message {topic} {queue} {offset} ") for fact in before)

        ours.kill()
        successor = group.master(replicas=1)
        assert inventory(exchange, successor.address, directory / "later", "ours") == before
        assert sorted(pop_requests.pop(successor.address, "popping", "popped", 32, HOUR_MS)[1]) == [
            "1", "3", "4"]
        print(exchange.ask("waited", group.address, successor.address))
    successor.stop()
    assert storectl(binaries, "verify", successor.store).returncode == 0


def entry(index: int, position: int, topic: bytes, queue_offset: int, properties: str) -> bytes:
    body = b"x" * 200
    record = struct.pack(">IIiiqqiq8xq8xiqi", 0xDAA320A7, zlib.crc32(body) & 0x7FFFFFFF, 0, 0,
                         queue_offset, position + 48, 0, 1, 1, 0, 0, len(body))
    record += body + bytes([len(topic)]) + topic + struct.pack(">h", len(properties))
    record += properties.encode()
    size = len(record) + 4
    return struct.pack(">iiqqq12xii", 1, size + 48, index, 1, position, size, size) + record


def write_dledger_log(store: Path, file_count: int) -> None:
    """Of four messages, one is a timer, and one the delivery of the timer from 10,000 before."""
    file_size, waiting = 64 << 20, 10_000
    topics = (b"rmq_sys_wheel_timer", b"timed", b"plain", b"other")
    (store / "dledger-n0/data").mkdir(parents=True)
    index = 0
    for begin in range(0, file_count * file_size, file_size):
        data = bytearray()
        while len(data) < file_size - 1000:
            number, kind = divmod(index, len(topics))
            timer = number - kind * waiting
            properties = (f"UNIQ_KEY\1{timer}\2", f"TIMER_OUT_MS\1{timer}\2REAL_TOPIC\1timed\2",
                          "TIMER_DEQUEUE_MS\0011\2")[:(2, 3, 1, 1)[kind]]
            data += entry(index, begin + len(data), topics[kind], number, "".join(properties))
            index += 1
        data += struct.pack(">ii", -1, file_size - len(data))
        (store / f"dledger-n0/data/{begin:020}").write_bytes(data.ljust(file_size, b"\0"))


def peak_kib_of_import(binaries: Path, source: Path, target: Path) -> int:
    """Sampled at each line of progress. A child's rusage would count the memory of this process."""
    with subprocess.Popen([binaries / "storectl", "import", source, target],
                          stderr=subprocess.PIPE) as process:
        assert process.stderr
        peak = max(servers.memory_kib(process.pid, "VmHWM") for _ in process.stderr)
    assert process.returncode == 0
    return int(peak)


@pytest.mark.seconds(40)
def test_memory_stays_the_same_for_ten_times_the_log(binaries: Path, directory: Path) -> None:
    """STORECTL-20."""
    peaks = []
    for count in (2, 20):
        write_dledger_log(directory / f"old{count}", count)
        peaks.append(peak_kib_of_import(binaries, directory / f"old{count}",
                                        directory / f"new{count}"))
        print(f"{count * 64} MiB of log: {peaks[-1]} KiB of memory")
    assert 0 < peaks[1] < peaks[0] + 1024
