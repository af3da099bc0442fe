"""Judges the proxy at INTEROP_GRPC with Apache's gRPC client for Python. See ../README.md."""

import argparse
import asyncio
import logging
import logging.handlers
import os
import re
import socket
import sys
import time
import traceback
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor

import rocketmq
from rocketmq import FilterExpression, SimpleConsumer, TransactionResolution
from rocketmq.grpc_protocol import FilterType
from trial import (
    BACKOFF,
    COLOR,
    QUEUES,
    SHORT_LEASE,
    Checker,
    Delivery,
    Failed,
    Trial,
    expect,
    expect_equal,
)

Case = Callable[[Trial], None]
TAGS = FilterExpression("Tag0 || Tag2")
SQL = FilterExpression("number > 3 AND TAGS <> 'Tag1'", FilterType.SQL)
UNKNOWN = TransactionResolution.TRANSACTION_RESOLUTION_UNSPECIFIED
ZLIB = 0x300  # in a message's sysFlag
CASES_AT_A_TIME = 5  # More would keep Apache's proxy, which runs beside, from the processors.


def normal(trial: Trial) -> None:
    trial.receive()
    ids = trial.send(40)
    for delivery in trial.await_exactly(range(40)):
        expect_equal((ids[delivery.number], 1), (delivery.message.message_id, delivery.attempt),
                     "id and attempt")
    trial.await_no_lag()


def largest_body(trial: Trial) -> None:
    trial.body_bytes = 4 << 20
    trial.send(2)
    trial.receive()
    trial.await_exactly(range(2))


def fifo(trial: Trial) -> None:
    trial.push()
    producer = trial.producer()
    for number in range(50):
        producer.send(trial.message(number, message_group=f"group{number % 5}"))
    got = trial.await_exactly(range(50))
    for group in range(5):
        numbers = [one.number for one in got if one.message.message_group == f"group{group}"]
        expect_equal(list(range(group, 50, 5)), numbers, f"group{group}")
    trial.await_no_lag()


def delayed(trial: Trial) -> None:
    trial.receive()
    due = int(time.time()) + 8
    trial.send(1, delivery_timestamp=due)
    (delivery,) = trial.await_exactly([0])
    delivery.expect_not_before(due)
    expect_equal(due * 1000, delivery.message.delivery_timestamp, "time of delivery")


def recall(trial: Trial) -> None:
    """The recalled message would be due before the other one."""
    trial.receive()
    producer = trial.producer()
    due = int(time.time()) + 25
    receipt = producer.send(trial.message(0, delivery_timestamp=due))
    recalled = producer.recall_message(trial.topic, receipt.recall_handle)
    expect_equal(receipt.message_id, recalled, "id")
    producer.send(trial.message(1, delivery_timestamp=due + 2))
    trial.await_exactly([1])
    trial.await_stored(trial.topic, [1])


def priority(trial: Trial) -> None:
    producer = trial.producer()
    for number in range(8):
        producer.send(trial.message(number, priority=number % QUEUES))
    trial.await_stored(trial.topic, range(8))
    trial.receive(batch=1)
    expect_equal([3, 3, 2, 2, 1, 1, 0, 0],
                 [one.message.priority for one in trial.await_exactly(range(8))], "priorities")


def prepare(trial: Trial, producer: rocketmq.Producer, number: int) -> rocketmq.Transaction:
    transaction = producer.begin_transaction()
    producer.send(trial.message(number), transaction)
    return transaction


def commit_and_rollback(trial: Trial) -> None:
    trial.receive()
    producer = trial.producer(Checker(lambda _: UNKNOWN))
    still_open = prepare(trial, producer, 0)
    prepare(trial, producer, 1).rollback()
    prepare(trial, producer, 2).commit()
    trial.await_exactly([2])
    trial.await_stored(trial.topic, [2])
    still_open.commit()
    trial.await_exactly([2, 0])


def transaction_checks(trial: Trial) -> None:
    """The checks roll back message 0, and commit message 1 when they are asked a second time."""
    checks: list[Delivery] = []

    def resolve(check: Delivery) -> int:
        checks.append(check)
        if check.number == 0:
            return TransactionResolution.ROLLBACK
        second = sum(one.number == 1 for one in checks) >= 2
        return TransactionResolution.COMMIT if second else UNKNOWN
    trial.receive()
    producer = trial.producer(Checker(resolve))
    prepare(trial, producer, 0)
    prepare(trial, producer, 1)
    trial.await_exactly([1])
    expect_equal([0, 1], sorted({check.number for check in checks}), "checked messages")
    expect(sum(check.number == 1 for check in checks) >= 2, "committed without a second check")
    for check in checks:
        expect(check.message.body == trial.body(check.number), "a check has another body")
        expect_equal(COLOR, check.message.properties.get("color"), "property in a check")


def refusal(call: Callable[[], object]) -> str:
    try:
        call()
    except Exception as error:
        return str(error)
    raise Failed("it was not refused")


def expect_words(text: str, *words: str) -> None:
    for word in words:
        expect(word in text, f"no '{word}' in: {text}")


def missing_topic(trial: Trial) -> str:
    """Returns what the client logs of the topic. Its exception does not have the proxy's text."""
    topic = f"{trial.topic}_missing"
    producer = trial.producer()
    log = logging.handlers.BufferingHandler(sys.maxsize)
    logging.getLogger("rocketmq-python-client").addHandler(log)
    expect_words(refusal(lambda: producer.send(trial.message(0, topic=topic))), topic)
    return "; ".join(text for record in log.buffer if topic in (text := record.getMessage()))


def missing_topic_is_refused(trial: Trial) -> None:
    expect_words(missing_topic(trial), "40402")


def missing_topic_names_the_command(trial: Trial) -> None:
    expect_words(missing_topic(trial), "mqadmin updateTopic")


def wrong_type(trial: Trial) -> str:
    producer = trial.producer()
    return refusal(lambda: producer.send(trial.message(1, message_group="group")))


def wrong_type_is_refused(trial: Trial) -> None:
    expect_words(wrong_type(trial), "FIFO", "NORMAL")
    trial.send(1)
    trial.await_stored(trial.topic, [0])


def wrong_type_names_the_command(trial: Trial) -> None:
    expect_words(wrong_type(trial), "mqadmin updateTopic", trial.topic, "message.type=FIFO")


def expect_filtered(trial: Trial, *numbers: int) -> None:
    trial.send(9)
    trial.await_exactly(numbers)
    trial.await_no_lag()


def simple_tags(trial: Trial) -> None:
    trial.receive(TAGS)
    expect_filtered(trial, 0, 2, 3, 5, 6, 8)


def simple_sql(trial: Trial) -> None:
    trial.receive(SQL)
    expect_filtered(trial, 5, 6, 8)


def push_tags(trial: Trial) -> None:
    trial.push(TAGS)
    expect_filtered(trial, 0, 2, 3, 5, 6, 8)


def push_sql(trial: Trial) -> None:
    trial.push(SQL)
    expect_filtered(trial, 5, 6, 8)


def simple_redelivery(trial: Trial) -> None:
    """Message 0 is acknowledged. Its lease would end before that of message 1, which is not."""
    def handle(consumer: SimpleConsumer, delivery: Delivery) -> None:
        if delivery.number == 0 or delivery.attempt == 2:
            consumer.ack(delivery.message)
    trial.receive(lease=SHORT_LEASE, handler=handle)
    producer = trial.producer()
    producer.send(trial.message(0))
    trial.await_in_order((0, 1))
    sent = time.time()
    producer.send(trial.message(1))
    trial.await_in_order((0, 1), (1, 1), (1, 2))[2].expect_not_before(sent + SHORT_LEASE)
    trial.await_no_lag()


def simple_shorter_lease(trial: Trial) -> None:
    def handle(consumer: SimpleConsumer, delivery: Delivery) -> None:
        if delivery.attempt == 1:
            consumer.change_invisible_duration(delivery.message, 2)
        else:
            consumer.ack(delivery.message)
    trial.receive(handler=handle)
    trial.send(1)
    first, second = trial.await_in_order((0, 1), (0, 2))
    second.expect_not_before(first.at + 2)
    trial.await_no_lag()


def push_retry(trial: Trial) -> None:
    trial.push(succeeds=lambda delivery: delivery.attempt == 2)
    trial.send(1)
    first, second = trial.await_in_order((0, 1), (0, 2))
    second.expect_not_before(first.at + BACKOFF)
    trial.await_no_lag()


def push_dead_letter(trial: Trial) -> None:
    trial.push(succeeds=lambda _: False)
    trial.send(1)
    trial.await_in_order((0, 1), (0, 2), (0, 3))
    trial.await_stored(f"%DLQ%{trial.group}", [0])
    trial.await_no_lag()


def push_fifo_dead_letter(trial: Trial) -> None:
    """This client does not count the attempts that it makes itself."""
    trial.push(succeeds=lambda delivery: delivery.number != 1)
    trial.send(3, message_group="group")
    trial.await_in_order((0, 1), (1, 1), (1, 1), (1, 1), (2, 1))
    trial.await_stored(f"%DLQ%{trial.group}", [1])
    trial.await_no_lag()


def grpc_to_remoting(trial: Trial) -> None:
    trial.body_bytes = 100_000
    ids = trial.send(3)
    for number, stored in enumerate(trial.await_stored(trial.topic, range(3))):
        expect_equal((ids[number], f"Tag{number}", COLOR),
                     (stored["msgId"], stored["tags"], stored["properties"]["color"]), "fields")


def remoting_to_grpc_zlib(trial: Trial) -> None:
    trial.body_bytes = 100_000
    (sent,) = trial.mqadmin("sendMessage", "-t", trial.topic, "-k", "key0", "-c", "Tag0",
                            "-p", trial.body(0).decode())
    expect_equal(ZLIB, trial.await_stored(trial.topic, [0])[0]["sysFlag"] & ZLIB, "compression")
    trial.receive()
    (delivery,) = trial.await_deliveries(1)
    expect_equal(sent["msgId"], delivery.message.message_id, "id")
    trial.expect_intact(delivery, with_properties=False)


CASES_BY_MESSAGE_TYPE: dict[str, list[Case]] = {
    "NORMAL": [normal, largest_body, missing_topic_is_refused, missing_topic_names_the_command,
               wrong_type_is_refused, wrong_type_names_the_command, simple_tags, simple_sql,
               push_tags, push_sql, simple_redelivery, simple_shorter_lease, push_retry,
               push_dead_letter, grpc_to_remoting, remoting_to_grpc_zlib],
    "FIFO": [fifo, push_fifo_dead_letter],
    "DELAY": [delayed, recall],
    "PRIORITY": [priority],
    "TRANSACTION": [commit_and_rollback, transaction_checks],
}


def passes(name: str, body: Callable[[], None]) -> bool:
    began = time.monotonic()
    try:
        body()
    except Exception as error:
        traceback.print_exc()
        reason = str(error) if isinstance(error, Failed) else repr(error)
        print(f"FAIL {name}: {' '.join(reason.split())}\n", end="", flush=True)
        return False
    print(f"PASS {name} ({time.monotonic() - began:.1f} s)\n", end="", flush=True)
    return True


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--namesrv", required=True)
    parser.add_argument("--topic-prefix", required=True)
    parser.add_argument("--deadline", type=float, default=60)
    parser.add_argument("--count", help="has no meaning here")
    options = parser.parse_args()
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("this client connects a socket towards a public address: use tools/interop/run")
    passed: list[Trial] = []

    def run(case: Case, message_type: str) -> None:
        trial = Trial(case.__name__, options.namesrv, options.topic_prefix, options.deadline)
        trial.create(message_type)
        case(trial)
        trial.expect_no_more()
        passed.append(trial)

    def nothing_comes_once_more() -> None:
        for trial in passed:
            trial.expect_no_more()

    cases = [(case, message_type) for message_type, some in CASES_BY_MESSAGE_TYPE.items()
             for case in some if re.search(os.environ.get("INTEROP_CASES", ""), case.__name__)]
    # A client whose route arrives very soon opens its Telemetry stream on the thread that starts
    # it. That fails without an event loop.
    pool = ThreadPoolExecutor(CASES_AT_A_TIME,
                              initializer=lambda: asyncio.set_event_loop(asyncio.new_event_loop()))
    results = list(pool.map(lambda one: passes(one[0].__name__, lambda: run(*one)), cases))
    if passed:
        results.append(passes("nothing_comes_once_more", nothing_comes_once_more))
    os._exit(0 if all(results) else 1)  # The clients' threads would keep the program alive.


if __name__ == "__main__":
    main()
