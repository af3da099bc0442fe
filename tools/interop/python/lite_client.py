"""interop.LiteClient with Apache's gRPC client for Python. Arguments: endpoints, parent topic."""

import os
import sys
import threading
import time

import rocketmq

CHATS, PAUSE, POLL, LEASE = 5, 0.01, 5, 10
SETTINGS_TIMEOUT = 5


def say(line: str) -> None:
    os.write(sys.stdout.fileno(), f"{line}\n".encode())


class Listener(rocketmq.MessageListener):
    def consume(self, message: rocketmq.Message) -> rocketmq.ConsumeResult:
        say(f"push {message.lite_topic} {message.body.decode()}")
        return rocketmq.ConsumeResult.SUCCESS


def send(producer: rocketmq.Producer, parent: str) -> None:
    number = 0
    while True:
        message = rocketmq.Message()
        message.topic, message.lite_topic = parent, f"chat{number % CHATS}"
        message.body = str(number).encode()
        try:
            producer.send(message)
            say(f"sent {message.lite_topic} {number}")
            number += 1
        except Exception as error:  # The client's errors have no common base.
            say(f"failed {error!r}")
        time.sleep(PAUSE)


def consume(consumer: rocketmq.LiteSimpleConsumer) -> None:
    while True:
        try:
            for message in consumer.receive(16, LEASE) or ():
                say(f"simple {message.lite_topic} {message.body.decode()}")
                consumer.ack(message)
        except Exception as error:
            say(f"failed {error!r}")
            time.sleep(PAUSE)


def subscribe(consumer: rocketmq.LitePushConsumer | rocketmq.LiteSimpleConsumer, name: str) -> None:
    """`startup` may return before the client has taken the quota from the proxy's settings."""
    deadline = time.monotonic() + SETTINGS_TIMEOUT
    while True:
        try:
            consumer.subscribe_lite(name)
            return
        except Exception as error:
            if "exceed quota: 0" not in str(error) or time.monotonic() > deadline:
                raise
            time.sleep(PAUSE)


def main(endpoints: str, parent: str) -> None:
    configuration = rocketmq.ClientConfiguration(endpoints, rocketmq.Credentials())
    push = rocketmq.LitePushConsumer(configuration, "push", parent, Listener())
    simple = rocketmq.LiteSimpleConsumer(parent, configuration, "simple", await_duration=POLL)
    for consumer in (push, simple):
        consumer.startup()
        for chat in range(CHATS - 1):
            subscribe(consumer, f"chat{chat}")
    producer = rocketmq.Producer(configuration, (parent,))
    producer.startup()
    threading.Thread(target=consume, args=(simple,), daemon=True).start()
    threading.Thread(target=send, args=(producer, parent), daemon=True).start()
    sys.stdin.read()
    os._exit(0)


if __name__ == "__main__":
    main(*sys.argv[1:])
