"""Requests that change or read a broker's topics, groups, offsets, locks and messages.

Each takes the broker's address, and raises `Refused` unless it is answered with SUCCESS.
"""

import itertools
import json
import re
import struct
from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from lib import servers

SEND_MESSAGE, PULL_MESSAGE, UPDATE_CONSUMER_OFFSET = 10, 11, 15
UPDATE_AND_CREATE_TOPIC, GET_ALL_TOPIC_CONFIG, GET_MAX_OFFSET = 17, 21, 30
GET_MIN_OFFSET, LOCK_BATCH_MQ, GET_ALL_CONSUMER_OFFSET = 31, 41, 43
UPDATE_AND_CREATE_SUBSCRIPTIONGROUP, GET_ALL_SUBSCRIPTIONGROUP_CONFIG = 200, 201
DELETE_SUBSCRIPTIONGROUP, DELETE_TOPIC_IN_BROKER, INVOKE_BROKER_TO_RESET_OFFSET = 207, 215, 222
LITE_SUBSCRIPTION_CTL = 200071
PULL_WITH_SUBSCRIPTION = 4
BODY_SIZE_AT = 84  # in a stored message with IPv4 addresses
SEND_WINDOW = 500  # sends without an answer


class Refused(servers.Trouble):
    """The broker has answered with an error, or not at all."""


def call(address: str, code: int, body: bytes = b"", **fields: object) -> tuple[Any, bytes]:
    """Returns the fields and the body of the answer."""
    try:
        header, answer = servers.exchange(address, code, body,
                                          **{key: str(value) for key, value in fields.items()})
    except (OSError, struct.error, ValueError) as error:
        raise Refused(f"{address} does not answer request {code}: {error}") from error
    expect_success(address, code, header)
    return header.get("extFields", {}), answer


def expect_success(address: str, code: int, header: Mapping[str, Any]) -> None:
    if header["code"] != 0:
        raise Refused(f"{address} answers request {code} with {header['code']}: "
                      f"{header.get('remark')}")


def set_topic(address: str, topic: str, queues: int, **fields: str) -> None:
    call(address, UPDATE_AND_CREATE_TOPIC, b"", topic=topic, readQueueNums=queues,
         writeQueueNums=queues, perm=6, topicFilterType="SINGLE_TAG", defaultTopic="TBW102",
         **fields)


def delete_topic(address: str, topic: str) -> None:
    call(address, DELETE_TOPIC_IN_BROKER, topic=topic)


def topics(address: str) -> dict[str, dict[str, Any]]:
    return dict(json.loads(call(address, GET_ALL_TOPIC_CONFIG)[1])["topicConfigTable"])


def set_group(address: str, group: str, **settings: object) -> None:
    call(address, UPDATE_AND_CREATE_SUBSCRIPTIONGROUP,
         json.dumps({"groupName": group, **settings}).encode())


def delete_group(address: str, group: str) -> None:
    call(address, DELETE_SUBSCRIPTIONGROUP, groupName=group)


def groups(address: str) -> dict[str, dict[str, Any]]:
    _, body = call(address, GET_ALL_SUBSCRIPTIONGROUP_CONFIG)
    return dict(json.loads(body)["subscriptionGroupTable"])


def commit(address: str, group: str, topic: str, queue: int, offset: int) -> None:
    call(address, UPDATE_CONSUMER_OFFSET, consumerGroup=group, topic=topic, queueId=queue,
         commitOffset=offset)


def reset(address: str, group: str, topic: str, queue: int, offset: int) -> None:
    call(address, INVOKE_BROKER_TO_RESET_OFFSET, group=group, topic=topic, queueId=queue,
         offset=offset, timestamp=-1)


def parse_offsets(text: bytes) -> dict[str, dict[str, int]]:
    """Of consumerOffset.json: by "topic@group" and queue id. The ids have no quotes there."""
    return dict(json.loads(re.sub(rb"([{,]\s*)(\d+):", rb'\1"\2":', text))["offsetTable"])


def offsets(address: str) -> dict[str, dict[str, int]]:
    return parse_offsets(call(address, GET_ALL_CONSUMER_OFFSET)[1])


def committed(address: str, group: str, topic: str, queue: int) -> int | None:
    return offsets(address).get(f"{topic}@{group}", {}).get(str(queue))


def lock(address: str, group: str, topic: str, queue: int, client: str) -> bool:
    """Returns whether the client holds the queue now."""
    body = {"consumerGroup": group, "clientId": client,
            "mqSet": [{"brokerName": "broker-a", "topic": topic, "queueId": queue}]}
    _, answer = call(address, LOCK_BATCH_MQ, json.dumps(body).encode())
    return bool(json.loads(answer)["lockOKMQSet"])


def send_fields(topic: str, queue: int, properties: Mapping[str, object]) -> dict[str, str]:
    return {"producerGroup": "trials", "topic": topic, "defaultTopic": "TBW102",
            "defaultTopicQueueNums": "8", "queueId": str(queue), "sysFlag": "0",
            "bornTimestamp": "0", "flag": "0",
            "properties": "".join(f"{key}\1{value}\2" for key, value in properties.items())}


def send(address: str, topic: str, queue: int, body: str, **properties: object) -> int:
    """Returns the message's queue offset."""
    fields, _ = call(address, SEND_MESSAGE, body.encode(), **send_fields(topic, queue, properties))
    return int(fields["queueOffset"])


def send_many(address: str, queues: Iterable[tuple[str, int]]) -> None:
    """Sends a small message to each topic and queue id, many at a time."""
    send_frames(address, (servers.frame(SEND_MESSAGE, b"x", send_fields(*queue, {}))
                          for queue in queues))


def send_frames(address: str, frames: Iterator[bytes]) -> None:
    """Writes sends that are encoded, many at a time."""
    with servers.connect(address, timeout=60) as stream, stream.makefile("rb") as answers:
        while window := list(itertools.islice(frames, SEND_WINDOW)):
            stream.sendall(b"".join(window))
            for _ in window:
                expect_success(address, SEND_MESSAGE, servers.read_frame(answers)[0])


def bodies_in(records: bytes) -> Iterator[str]:
    while records:
        (body_size,) = struct.unpack_from(">i", records, BODY_SIZE_AT)
        yield records[BODY_SIZE_AT + 4:][:body_size].decode()
        records = records[struct.unpack_from(">i", records)[0]:]


def min_offset(address: str, topic: str, queue: int) -> int:
    return int(call(address, GET_MIN_OFFSET, topic=topic, queueId=queue)[0]["offset"])


def pull_fields(topic: str, queue: int, offset: int) -> dict[str, str]:
    return {"consumerGroup": "TOOLS_CONSUMER", "topic": topic, "queueId": str(queue),
            "queueOffset": str(offset), "maxMsgNums": "32", "subscription": "*",
            "sysFlag": str(PULL_WITH_SUBSCRIPTION), "commitOffset": "0",
            "suspendTimeoutMillis": "0", "subVersion": "0"}


def messages(address: str, topic: str, queue: int, first: int = 0) -> list[str]:
    """Returns the bodies of a queue from the offset `first` on, which must not have expired."""
    end = int(call(address, GET_MAX_OFFSET, topic=topic, queueId=queue)[0]["offset"])
    found: list[str] = []
    while (offset := first + len(found)) < end:
        _, records = call(address, PULL_MESSAGE, b"", **pull_fields(topic, queue, offset))
        found += bodies_in(records)
    return found
