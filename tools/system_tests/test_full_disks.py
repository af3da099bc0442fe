"""Brokers on small or full disks go on, or come back by the manual's steps.

Each broker gets a tmpfs in a mount namespace of its own, so these cases run only when named.
"""

import errno
import itertools
import os
import subprocess
import time
from pathlib import Path

import pytest

from lib import broker_requests
from lib.deployments import JAVA, Instances, reports_of_drops
from lib.groups import SMALL_FILES, Group, Member, others, wait_for
from lib.loads import apache_load

pytestmark = pytest.mark.named

FILE_MIB = 8
BODY = "x" * 50_000
WATCHFUL = {**SMALL_FILES, "cleanResourceInterval": 1000}


def fill_disk(member: Member, leaving: int = 0) -> Path:
    """Returns the file that takes the space."""
    filler = Path(f"/proc/{member.process.pid}/root{member.store}/filler")

    def allocate() -> bool:
        with filler.open("wb") as file:
            space = os.statvfs(filler)
            try:
                os.posix_fallocate(file.fileno(), 0, space.f_bavail * space.f_bsize - leaving)
            except OSError as error:
                if error.errno != errno.ENOSPC:
                    raise
                return False  # The broker has taken some of the space meanwhile.
        return True
    wait_for("the filler", allocate)
    return filler


def start(group: Group, mode: str, mib: int, keys: dict) -> tuple[Member, list[Member]]:
    """Returns the master and all members."""
    members = group.members[:{"alone": 1, "slave": 2, "controller": 2, "dledger": 3}[mode]]
    for member in members:
        member.give_disk(mib)
    if mode == "dledger":
        group.start_dledger(keys)
    elif mode == "controller":
        return group.controlled_master(group.start_controller_pair(keys)), members
    else:
        group.start_as(0, "ASYNC_MASTER" if mode == "alone" else "SYNC_MASTER", keys)
        if mode == "slave":
            group.start_as(1, "SLAVE", keys)
    return group.master(replicas=len(members) - 1), members


def takes(member: Member, body: str) -> bool:
    try:
        broker_requests.send(member.address, "orders", 0, body)
    except broker_requests.Refused:
        return False
    return True


def send_and_consume(master: Member, body: str) -> None:
    offset = broker_requests.send(master.address, "orders", 0, body)
    broker_requests.commit(master.address, "billing", "orders", 0, offset + 1)


def elections(members: list[Member]) -> int:
    return sum(member.output().count("this member leads term") for member in members)


def ha_status(binaries: Path, member: Member) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binaries / "mqadmin", "haStatus", "-b", member.address],
                          capture_output=True, text=True, check=False)


def test_a_disk_of_two_files_is_refused_with_the_setting_that_helps(group: Group) -> None:
    group.members[0].give_disk(2 * FILE_MIB)
    broker = group.start_as(0, "ASYNC_MASTER", SMALL_FILES)
    assert broker.process.wait(30) != 0
    assert "mappedFileSizeCommitLog=1048576" in broker.output()


@pytest.mark.parametrize("files", range(3, 9))
@pytest.mark.parametrize("mode", ["alone", "slave", "controller"])
def test_a_small_disk_takes_twice_its_size(group: Group, mode: str, files: int) -> None:
    master, members = start(group, mode, files * FILE_MIB, SMALL_FILES)
    elected = elections(members)
    broker_requests.set_group(master.address, "billing")
    for _ in range((2 * files * FILE_MIB << 20) // len(BODY) + 1):
        send_and_consume(master, BODY)
    assert elections(members) == elected
    wait_for("all replicas", lambda: master.leads(replicas=len(members) - 1))


@pytest.mark.parametrize("mode", ["alone", "slave", "controller", "dledger"])
def test_all_disks_full_deliver_timers_and_serve_again(group: Group, binaries: Path,
                                                       mode: str) -> None:
    master, members = start(group, mode, 64, WATCHFUL)
    timers = [f"timer {number}" for number in range(20)]
    broker_requests.set_topic(master.address, "timed", 1)
    for body in timers:
        broker_requests.send(master.address, "timed", 0, body, TIMER_DELAY_SEC=25)
    sent = 0
    while takes(master, BODY):
        sent += 1
    elected = elections(members)
    fillers = [fill_disk(member) for member in members]

    wait_for("the timer's name", lambda: "topic timed" in master.facts()["diskOldestFile"])
    wait_for("its name in the log", lambda: "held by a timed message" in master.output())
    status = ha_status(binaries, master)
    assert status.returncode == 1 and "held by a timed message" in status.stderr, status
    wait_for("the timers", lambda: broker_requests.messages(master.address, "timed", 0) == timers)
    assert broker_requests.messages(master.address, "orders", 0) == [BODY] * sent
    assert not takes(master, BODY)

    for filler in fillers:
        filler.unlink()
    master.update("fileReservedTime", 0)
    wait_for("a send", lambda: takes(master, BODY))
    wait_for("all replicas", lambda: master.leads(replicas=len(members) - 1))
    assert elections(members) == elected


@pytest.mark.clients(JAVA, "go")
@pytest.mark.parametrize("rest", ["reserve", "returned_reserve", "no_reserve"])
def test_failing_consumers_work_off_a_full_disk(group: Group, instances: Instances,
                                                rest: str) -> None:
    """The listeners refuse 1 % of the messages once. Without a reserve, few of the copies fit.

    With returned_reserve, an operator makes room for them. Otherwise the broker gets no help.
    """
    master, _ = start(group, "alone", 128, WATCHFUL)
    broker_requests.set_topic(master.address, "orders", 1)
    for name in ("java", "go"):  # Otherwise the disk drops what the first to start has consumed.
        broker_requests.set_group(master.address, name)
        broker_requests.commit(master.address, name, "orders", 0, 0)
    numbers = list(itertools.takewhile(
        lambda number: takes(master, str(number).zfill(len(BODY))),
        (7 * count + (count % 100 != 0) for count in itertools.count(1))))
    # What the filler leaves is enough for the tables, but for no log file.
    filler = None if rest == "reserve" else fill_disk(master, leaving=1 << 20)
    instances.launch("only", ["push;java;orders;*", "push;go;orders;*"])
    instances.await_numbers("the good messages", [number for number in numbers if number % 7])
    if filler and rest == "returned_reserve":
        wait_for("a held retry", lambda: "message" in master.facts()["diskOldestFile"])
        filler.unlink()
    if rest != "no_reserve":
        instances.await_numbers("the retries", numbers)

    master.update("fileReservedTime", 0)  # This stands for the time until the files expire.
    instances.await_numbers("the retries", numbers)
    wait_for("a send", lambda: takes(master, "1"))
    assert not reports_of_drops([master])


def test_a_full_slave_forwards_and_returns_when_its_master_deletes(group: Group,
                                                                   binaries: Path) -> None:
    master, members = start(group, "controller", 256, WATCHFUL)
    (slave,) = others(members, master)
    broker_requests.set_group(master.address, "billing")
    for _ in range(2000):
        send_and_consume(master, BODY)
    fill_disk(slave, leaving=16 << 20)
    wait_for("the slave to stop copying", lambda: takes(master, BODY) and not master.leads(1))
    wait_for("its name", lambda: "its disk is full" in ha_status(binaries, master).stderr)
    for _ in range(1000):
        broker_requests.send(slave.address, "orders", 0, "forwarded")

    fill_disk(master, leaving=22 << 20)
    wait_for("both copies", lambda: takes(master, "small") and master.leads(replicas=1))


def test_full_disk_of_the_leader_loses_nothing(group: Group, binaries: Path) -> None:
    small = group.members[0]
    small.give_disk(512)
    group.start_dledger({**SMALL_FILES, "preferredLeaderId": small.name})
    wait_for("the preferred leader", lambda: small.leads(replicas=2))
    group.master(replicas=2)
    unread = [f"{number:08}" * 10_000 for number in range(300)]
    for body in unread:
        broker_requests.send(small.address, "unread", 0, body)

    with apache_load(group, "java55") as (producer, _):
        filler = fill_disk(small, leaving=64 << 10)
        acked_at = [time.monotonic()]
        while acked_at[-1] - acked_at[0] < 45:  # Retention looks four times.
            producer.await_acks()
            acked_at.append(time.monotonic())
        assert group.master(replicas=1) is not small
        status = ha_status(binaries, small)
        assert status.returncode == 1 and "its disk" in status.stderr, status
        filler.unlink()
        wait_for("the preferred leader again", lambda: small.leads(replicas=2))
        producer.await_acks()
    assert broker_requests.messages(small.address, "unread", 0) == unread
    rest = max(b - a for a, b in zip(acked_at, acked_at[1:], strict=False))
    print(f"Java's producer rested {rest:.2f} s at most")
