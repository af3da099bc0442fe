"""Changes the leader of a DLedger group of three right after it has answered a change.

  kills      the leader is killed --kills times, each time right after one of these, in turn: a
             topic is created, shrunk or deleted, a group is changed or deleted, an offset is reset,
             a queue is locked. The next leader must show the change, and the last one all of them
  mqadmin    the same, with Apache's mqadmin making the operator's changes
  preferred  preferredLeaderId moves the leadership --handovers times, while a consumer commits
             offsets. The next leader must have the last offset that was answered
  stops      the same, but the leader is stopped cleanly
"""

import argparse
import itertools
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from types import ModuleType

import pytest

from lib import broker_requests as broker
from lib import servers
from lib.groups import SMALL_FILES, Group, Member, others, wait_for
from lib.java_programs import Mqadmin, running_apache_mqadmin

KEYS = {**SMALL_FILES, "waitTimeMillsInSendQueue": 5000}
HANDOVER_QUEUES = 4
FIRST_COMMITS = 200  # before a handover is asked for
COMMIT_PAUSE_SECONDS = 0.002
# Enough for 40 s of commits. A leader leads for 10 s before it transfers its leadership.
MESSAGES_PER_HANDOVER = 20_000

# Is given the leader and its followers. Returns what is wrong, or None.
Check = Callable[[Member, list[Member]], str | None]


class ApacheAdmin:
    """The changes of broker_requests as commands. Most find the leader through the NameServer."""

    def __init__(self, run: Mqadmin):
        self.run = run

    def set_topic(self, _address: str, topic: str, queues: int) -> None:
        self.run(f"updateTopic -c DefaultCluster -t {topic} -r {queues} -w {queues}")

    def delete_topic(self, _address: str, topic: str) -> None:
        self.run(f"deleteTopic -c DefaultCluster -t {topic}")

    def set_group(self, _address: str, group: str, **settings: object) -> None:
        flags = "".join(f" --{key} {value}" for key, value in settings.items())
        self.run(f"updateSubGroup -c DefaultCluster -g {group}{flags}")

    def delete_group(self, _address: str, group: str) -> None:
        self.run(f"deleteSubGroup -c DefaultCluster -g {group}")

    def reset(self, address: str, group: str, topic: str, queue: int, offset: int) -> None:
        self.run(f"resetOffsetByTime -b {address} -g {group} -t {topic} -s now "
                 f"-q {queue} -o {offset}")


Admin = ApacheAdmin | ModuleType  # The module is broker_requests.


def shows(what: str, read: Callable[[str], object], expected: object) -> Check:
    def check(leader: Member, _: list[Member]) -> str | None:
        found = read(leader.address)
        return None if found == expected else f"{what}: {found} at {leader.name}, not {expected}"
    return check


def shows_queues(topic: str, count: int | None) -> Check:
    def read(address: str) -> object:
        config = broker.topics(address).get(topic)
        return config and (config["readQueueNums"], config["writeQueueNums"])
    return shows(f"the queues of {topic}", read, count and (count, count))


def shows_retries(group: str, count: int | None) -> Check:
    return shows(f"retryMaxTimes of {group}",
                 lambda address: broker.groups(address).get(group, {}).get("retryMaxTimes"), count)


def create_filled_topic(leader: Member, topic: str) -> None:
    broker.set_topic(leader.address, topic, 8)
    broker.send_many(leader.address, [(topic, queue) for queue in range(8)] * 10)


# The changes. Each uses `name` for a topic and a group of its own, and returns as soon as the
# leader has answered the change.

def create_topic(admin: Admin, leader: Member, _: list[Member], name: str) -> Check:
    admin.set_topic(leader.address, name, 3)
    return shows_queues(name, 3)


def shrink_topic(admin: Admin, leader: Member, _: list[Member], name: str) -> Check:
    create_filled_topic(leader, name)
    admin.set_topic(leader.address, name, 4)
    return shows_queues(name, 4)


def delete_topic(admin: Admin, leader: Member, _: list[Member], name: str) -> Check:
    create_filled_topic(leader, name)
    broker.send(leader.address, name, 0, "falls due after the deletion", DELAY=1)
    admin.delete_topic(leader.address, name)
    return shows_queues(name, None)


def change_group(admin: Admin, leader: Member, _: list[Member], name: str) -> Check:
    admin.set_group(leader.address, name, retryMaxTimes=5)
    admin.set_group(leader.address, name, retryMaxTimes=7)
    return shows_retries(name, 7)


def delete_group(admin: Admin, leader: Member, _: list[Member], name: str) -> Check:
    admin.set_group(leader.address, name, retryMaxTimes=5)
    admin.delete_group(leader.address, name)
    return shows_retries(name, None)


def reset_offset(admin: Admin, leader: Member, followers: list[Member], name: str) -> Check:
    def read(address: str) -> int | None:
        return broker.committed(address, name, name, 0)
    create_filled_topic(leader, name)
    broker.set_group(leader.address, name)
    broker.commit(leader.address, name, name, 0, 9)
    wait_for("the offset at the followers",
             lambda: all(read(follower.address) == 9 for follower in followers))
    admin.reset(leader.address, name, name, 0, 2)
    return shows(f"the offset of {name}", read, 2)


def lock_queue(_admin: Admin, leader: Member, _: list[Member], name: str) -> Check:
    def grants(member: Member, client: str) -> bool:
        try:
            return broker.lock(member.address, name, name, 0, client)
        except broker.Refused:
            return False

    def check(leader: Member, followers: list[Member]) -> str | None:
        granting = [f"{member.name} ({'leader' if member is leader else 'follower'})"
                    for member in (leader, *followers) if grants(member, "second")]
        if granting:
            return f"the locked queue of {name} is granted again by {', '.join(granting)}"
        if not grants(leader, "holder"):
            return f"{leader.name} refuses the queue of {name} to its holder"
        return None
    broker.set_topic(leader.address, name, 1)
    broker.set_group(leader.address, name)
    if not grants(leader, "holder"):
        raise servers.Trouble(f"{leader.name} refuses the free queue of {name}")
    return check


CHANGES = (create_topic, shrink_topic, delete_topic, change_group, delete_group, reset_offset,
           lock_queue)


def raise_if_any(faults: list[str], summary: str) -> None:
    if faults:
        raise servers.Trouble("\n  ".join([summary, *faults]))


def kill_after_changes(group: Group, options: argparse.Namespace, admin: Admin) -> None:
    members = group.start_dledger(KEYS)
    leader = group.master(replicas=2)
    kills = options.kills or len(CHANGES)
    faults, lasting = [], []
    for number, change in zip(range(kills), itertools.cycle(CHANGES)):
        check = change(admin, leader, others(members, leader), f"{change.__name__}_{number}")
        killed = leader
        killed.kill()
        group.master(replicas=1)  # The killed member has no say in this election.
        killed.start()
        leader = group.master(replicas=2)
        if fault := check(leader, others(members, leader)):
            faults.append(f"after its kill: {fault}")
        elif change is not lock_queue:  # A lock expires.
            lasting.append(check)
    faults += [f"in the end: {fault}" for check in lasting
               if (fault := check(leader, others(members, leader)))]
    raise_if_any(faults, f"{len(faults)} of {kills} changes were undone")
    print(f"{kills} kills have undone no change")


def test_kills_undo_no_answered_change(group: Group, options: argparse.Namespace) -> None:
    kill_after_changes(group, options, broker)


@pytest.mark.clients("admin")
@pytest.mark.seconds(25)
def test_mqadmin_of_apache_makes_changes_that_last(
        group: Group, options: argparse.Namespace) -> None:
    with running_apache_mqadmin(group, {}) as run:
        kill_after_changes(group, options, ApacheAdmin(run))
        for command in ("cleanExpiredCQ", "cleanUnusedTopic"):  # They go to each member.
            if (answer := run(f"{command} -c DefaultCluster")) != [["success"]]:
                raise servers.Trouble(f"{command} prints {answer}")


def commit(leader: Member, name: str, number: int) -> None:
    """Takes the queues in turn, so that a commit which is forwarded hides no lost one."""
    broker.commit(leader.address, name, name, number % HANDOVER_QUEUES, number // HANDOVER_QUEUES)


def offsets_after(number: int) -> list[int]:
    return [(number - queue) // HANDOVER_QUEUES for queue in range(HANDOVER_QUEUES)]


def commit_while_it_leads(leader: Member, name: str, first: int) -> int:
    """Makes the commits from number `first` on. Returns the last one that was answered."""
    for number in range(first, MESSAGES_PER_HANDOVER):
        try:
            commit(leader, name, number)
        except broker.Refused:
            return number - 1
        if not leader.leads(replicas=0):
            return number
        time.sleep(COMMIT_PAUSE_SECONDS)
    raise servers.Trouble(f"{leader.name} still leads")


def hand_over_under_commits(group: Group, count: int,
                            hand_over: Callable[[Member, list[Member]], None]) -> None:
    """`hand_over` is given the leader and its followers, and returns when another member leads."""
    members = group.start_dledger(KEYS)
    leader = group.master(replicas=2)
    faults = []
    for number in range(count):
        name = f"handover_{number}"
        broker.set_topic(leader.address, name, HANDOVER_QUEUES)
        broker.set_group(leader.address, name)
        broker.send_many(leader.address,
                         [(name, i % HANDOVER_QUEUES) for i in range(MESSAGES_PER_HANDOVER)])
        for early in range(FIRST_COMMITS):
            commit(leader, name, early)
        with ThreadPoolExecutor(1) as pool:
            commits = pool.submit(commit_while_it_leads, leader, name, FIRST_COMMITS)
            hand_over(leader, others(members, leader))
            answered = commits.result()
        leader = group.master(replicas=2)
        found = [broker.committed(leader.address, name, name, queue)
                 for queue in range(HANDOVER_QUEUES)]
        # The commit that got no answer may have taken effect.
        if found not in (offsets_after(answered), offsets_after(answered + 1)):
            faults.append(f"{offsets_after(answered)} were answered, and {leader.name} has {found}")
    raise_if_any(faults, f"{len(faults)} of {count} handovers have lost offsets")
    print(f"{count} handovers have lost no offset")


def test_preferred_leader_takes_over_with_all_offsets(
        group: Group, options: argparse.Namespace) -> None:
    def prefer_a_follower(leader: Member, followers: list[Member]) -> None:
        for member in (*followers, leader):
            member.update("preferredLeaderId", followers[0].name)
        wait_for(f"{followers[0].name} as the leader", lambda: followers[0].leads(replicas=1))
    hand_over_under_commits(group, options.handovers, prefer_a_follower)


def test_stops_of_the_leader_lose_no_offset(group: Group, options: argparse.Namespace) -> None:
    def stop_and_start(leader: Member, _: list[Member]) -> None:
        leader.stop()
        group.master(replicas=1)
        leader.start()
    hand_over_under_commits(group, options.handovers, stop_and_start)
