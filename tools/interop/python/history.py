"""Python's loads for tools/failover_clients, which describes the output and the constants.

Arguments: the name of the simple consumer's load, and that of the push consumer's.
"""

import itertools
import os
import sys
import threading
import time
from collections.abc import Callable

import rocketmq
from trial import SHORT_LEASE, Listener

PAUSE, REFUSE_EVERY = 0.2, 10


def record(*words: object) -> None:
    """One write keeps the lines of different threads apart."""
    os.write(sys.stdout.fileno(), f"{' '.join(map(str, words))}\n".encode())


def record_delivery(word: str, message: rocketmq.Message) -> None:
    record(message.topic, word, int(message.body), message.delivery_attempt, message.receipt_handle)


def consume(message: rocketmq.Message) -> bool:
    accepted = message.delivery_attempt > 1 or int(message.body) % REFUSE_EVERY != 0
    record_delivery("consumed" if accepted else "refused", message)
    return accepted


def repeat(step: Callable[[int], None]) -> None:
    for number in itertools.count(1):
        try:
            step(number)
        except Exception as error:
            print(repr(error), file=sys.stderr)
        time.sleep(PAUSE)


def main(simple: str, push: str) -> None:
    configuration = rocketmq.ClientConfiguration(os.environ["INTEROP_GRPC"], rocketmq.Credentials())
    everything = rocketmq.FilterExpression()
    producer = rocketmq.Producer(configuration, [simple, push])
    consumer = rocketmq.SimpleConsumer(configuration, simple, {simple: everything})
    push_consumer = rocketmq.PushConsumer(configuration, push, Listener(consume),
                                          {push: everything})
    for client in (producer, consumer, push_consumer):
        client.startup()

    def send(number: int) -> None:
        for load in (simple, push):
            message = rocketmq.Message()
            message.topic, message.body = load, str(number).encode()
            producer.send(message)
            record(load, "sent", number)

    def receive(_: int) -> None:
        for message in consumer.receive(16, SHORT_LEASE) or ():
            if consume(message):
                consumer.ack(message)
                record_delivery("acked", message)

    threading.Thread(target=repeat, args=[send]).start()
    repeat(receive)


if __name__ == "__main__":
    main(*sys.argv[1:])
