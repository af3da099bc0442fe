"""Pops and acks over remoting, for topics of one queue. Errors are those of broker_requests."""

import time

from lib import broker_requests

POP_MESSAGE, ACK_MESSAGE = 200050, 200051
INIT_AT_FIRST = 0


def pop(address: str, group: str, topic: str, count: int, lease_ms: int,
        poll_ms: int = 0) -> tuple[dict[str, str], list[str]]:
    """Returns the fields of the answer, and the bodies of 1 to `count` messages."""
    fields, records = broker_requests.call(
        address, POP_MESSAGE, consumerGroup=group, topic=topic, queueId=-1, maxMsgNums=count,
        invisibleTime=lease_ms, pollTime=poll_ms, bornTime=int(time.time() * 1000),
        initMode=INIT_AT_FIRST)
    return fields, list(broker_requests.bodies_in(records))


def ack(address: str, group: str, topic: str, popped: dict[str, str], offset: int) -> None:
    """`popped`: the fields of the answer that had the message at `offset`."""
    first = popped["startOffsetInfo"].split()[-1]
    handle = (f"{first} {popped['popTime']} {popped['invisibleTime']} {popped['reviveQid']} "
              f"0 broker-a 0 {offset}")
    broker_requests.call(address, ACK_MESSAGE, consumerGroup=group, topic=topic, queueId=0,
                         offset=offset, extraInfo=handle)
