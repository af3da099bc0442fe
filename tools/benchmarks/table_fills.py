"""The tables of a broker that users can grow, and the requests that fill them."""

import contextlib
import itertools
import json
import time
from collections.abc import Callable, Iterable, Iterator
from typing import NamedTuple

from lib import broker_requests as broker
from lib import pop_requests, servers

HEART_BEAT, GET_CONSUME_STATS, GET_TOPIC_CONFIG = 34, 208, 351
AUTH_CREATE_USER, AUTH_GET_USER = 3001, 3004
RESPONSE = 1  # a bit of a command's flag
QUEUE_COUNT = 80  # of the topic WIDE
WIDE, NARROW = "wide", "narrow"
CHANGES_IN_FLIGHT = 16  # An operator's changes take turns, and each waits for a sync.
POPPED_AT_ONCE = 25
HOUR_MS = 3_600_000


class Client:
    """One connection to a broker. It stays open, as that of a client which is alive."""

    def __init__(self, address: str, stack: contextlib.ExitStack):
        self.address, self.stack = address, stack
        self.stream = stack.enter_context(servers.connect(address, timeout=60))
        self.responses = stack.enter_context(self.stream.makefile("rb"))

    def ask_all(self, frames: Iterable[bytes], window: int = broker.SEND_WINDOW) -> None:
        for batch in itertools.batched(frames, window, strict=False):
            self.stream.sendall(b"".join(batch))
            for _ in batch:
                while not (header := servers.read_frame(self.responses)[0])["flag"] & RESPONSE:
                    pass  # The broker's own requests get no response.
                broker.expect_success(self.address, 0, header)


def frame(code: int, body: object = None, **fields: object) -> bytes:
    text = b"" if body is None else json.dumps(body).encode()
    return bytes(servers.frame(code, text, {key: str(value) for key, value in fields.items()}))


def sends(rows: range, **properties: object) -> Iterator[bytes]:
    one = servers.frame(broker.SEND_MESSAGE, b"x", broker.send_fields(NARROW, 0, properties))
    return itertools.repeat(one, len(rows))


def heartbeat(client_id: str, group: str) -> bytes:
    return frame(HEART_BEAT, {"clientID": client_id, "consumerDataSet": [{
        "groupName": group, "consumeType": "CONSUME_PASSIVELY", "messageModel": "CLUSTERING",
        "subscriptionDataSet": [{"topic": WIDE, "subString": "*", "subVersion": 1}]}]})


def add_topics(client: Client, rows: range) -> None:
    client.ask_all((frame(broker.UPDATE_AND_CREATE_TOPIC, topic=f"topic_{row}", readQueueNums=8,
                          writeQueueNums=8, perm=6, topicFilterType="SINGLE_TAG",
                          defaultTopic="TBW102") for row in rows), CHANGES_IN_FLIGHT)


def add_groups(client: Client, rows: range) -> None:
    for row in rows:
        commit = frame(broker.UPDATE_CONSUMER_OFFSET, consumerGroup=f"group_{row}", topic=WIDE,
                       queueId="##", commitOffset=0)
        client.ask_all([heartbeat("member", f"group_{row}")])
        client.ask_all(commit.replace(b"##", b"%02d" % queue) for queue in range(QUEUE_COUNT))


def add_users(client: Client, rows: range) -> None:
    client.ask_all((frame(AUTH_CREATE_USER, {"username": f"user_{row}", "password": "a secret"},
                          username=f"user_{row}") for row in rows), CHANGES_IN_FLIGHT)


def add_members(client: Client, rows: range) -> None:
    for row in rows:
        Client(client.address, client.stack).ask_all([heartbeat(f"member_{row}", "crowd")])


def add_locks(client: Client, rows: range) -> None:
    queues = [{"brokerName": "broker-a", "topic": WIDE, "queueId": queue} for queue in range(8)]
    client.ask_all((frame(broker.LOCK_BATCH_MQ, {"consumerGroup": f"orderly_{row}", "clientId": "c",
                                                 "mqSet": queues}) for row in rows),
                   CHANGES_IN_FLIGHT)


def add_transactions(client: Client, rows: range) -> None:
    """Their producer stays connected, and responds to no check."""
    producer = {"clientID": "p", "producerDataSet": [{"groupName": "trials"}]}
    client.ask_all([frame(HEART_BEAT, producer)])
    client.ask_all(sends(rows, TRAN_MSG="true", PGROUP="trials", UNIQ_KEY="0" * 32))


def add_timers(client: Client, rows: range) -> None:
    due = int(time.time() * 1000) + HOUR_MS
    for first in rows[::1000]:  # A thousand are due in each second.
        second = range(first, min(first + 1000, rows.stop))
        client.ask_all(sends(second, TIMER_DELIVER_MS=due + first))


def add_pops(client: Client, rows: range) -> None:
    client.ask_all(sends(rows))
    count = min(POPPED_AT_ONCE, len(rows))
    pop = frame(pop_requests.POP_MESSAGE, consumerGroup="popper", topic=NARROW, queueId=0,
                maxMsgNums=count, invisibleTime=HOUR_MS, pollTime=0, bornTime=0,
                initMode=pop_requests.INIT_AT_FIRST)
    client.ask_all(itertools.repeat(pop, len(rows) // count), CHANGES_IN_FLIGHT)


class Table(NamedTuple):
    name: str
    usual_size: int
    add: Callable[[Client, range], None]
    read: bytes = b""  # a request about one row


TABLES = (
    Table("topics", 1000, add_topics, frame(GET_TOPIC_CONFIG, topic="topic_0")),
    Table("groups", 1000, add_groups, frame(GET_CONSUME_STATS, consumerGroup="group_0")),
    Table("users", 1000, add_users, frame(AUTH_GET_USER, username="user_0")),
    Table("members", 300, add_members, heartbeat("member_0", "crowd")),
    Table("locks", 1000, add_locks),
    Table("transactions", 100_000, add_transactions),
    Table("timers", 100_000, add_timers),
    Table("pops", 99_000, add_pops),  # Ten times that is just below popMaxPendingPerGroup.
)
