"""What one case has to itself while others run beside it: a topic, a group, and clients."""

import dataclasses
import json
import os
import random
import subprocess
import threading
import time
from collections.abc import Callable, Iterable
from typing import Any

import rocketmq

QUEUES, RETRIES, BACKOFF = 4, 2, 1
# In seconds. Apache's proxy takes no shorter lease and no shorter poll.
SHORT_LEASE, LONG_LEASE, POLL, TIMEOUT = 10, 600, 5, 30
COLOR = "vért 绿"


class Failed(Exception):
    """A case does not hold."""


def expect(holds: bool, reason: str) -> None:
    if not holds:
        raise Failed(reason)


def expect_equal(expected: object, actual: object, what: str) -> None:
    expect(expected == actual, f"{what}: expected {expected}, got {actual}")


@dataclasses.dataclass(frozen=True)
class Delivery:
    at: float
    number: int
    attempt: int
    message: rocketmq.Message

    @staticmethod
    def of(message: rocketmq.Message) -> "Delivery":
        number = int(min(message.keys).removeprefix("key"))
        return Delivery(time.time(), number, message.delivery_attempt, message)

    def expect_not_before(self, due: float) -> None:
        # Servers count in whole milliseconds.
        expect(self.at > due - 0.001, f"message {self.number} came {due - self.at:.3f} s early")


Handler = Callable[[rocketmq.SimpleConsumer, Delivery], None]


def ack(consumer: rocketmq.SimpleConsumer, delivery: Delivery) -> None:
    consumer.ack(delivery.message)


class Listener(rocketmq.MessageListener):
    def __init__(self, succeeds: Callable[[rocketmq.Message], bool]):
        self.succeeds = succeeds

    def consume(self, message: rocketmq.Message) -> rocketmq.ConsumeResult:
        results = rocketmq.ConsumeResult
        return results.SUCCESS if self.succeeds(message) else results.FAILURE


class Checker(rocketmq.TransactionChecker):
    def __init__(self, resolve: Callable[[Delivery], int]):
        self.resolve = resolve

    def check(self, message: rocketmq.Message) -> int:
        return self.resolve(Delivery.of(message))


class Trial:
    """Its clients go on until the program ends."""

    def __init__(self, name: str, namesrv: str, prefix: str, deadline: float):
        self.name, self.namesrv, self.deadline = name, namesrv, deadline
        self.topic, self.group = f"{prefix}_{name}", f"{prefix}_g_{name}"
        self.body_bytes = 100
        self.configuration = rocketmq.ClientConfiguration(
            os.environ["INTEROP_GRPC"], rocketmq.Credentials(), request_timeout=TIMEOUT)
        self.deliveries: list[Delivery] = []
        self.expected = 0
        self.errors: list[Exception] = []  # of the consumers' threads

    def mqadmin(self, *arguments: object) -> Any:
        done = subprocess.run([os.environ["MQADMIN"], *map(str, arguments), "--json", "-n",
                               self.namesrv, "--timeout", f"{TIMEOUT}000"],
                              capture_output=True, text=True, check=False)
        expect(done.returncode == 0, done.stderr)
        return json.loads(done.stdout)

    def eventually(self, check: Callable[[], object]) -> None:
        """Repeats `check` until it passes; raises its last failure when time is up."""
        end = time.monotonic() + self.deadline
        while True:
            expect(not self.errors, f"the consumer has failed: {self.errors}")
            try:
                check()
                return
            except Failed:
                if time.monotonic() > end:
                    raise
            time.sleep(0.2)

    def create(self, message_type: str) -> None:
        """The group of a FIFO topic is orderly."""
        policy = {"type": "CUSTOMIZED", "customizedRetryPolicy": {"next": [BACKOFF * 1000]}}
        self.mqadmin("updateTopic", "-c", "DefaultCluster", "-t", self.topic, "-r", QUEUES,
                     "-w", QUEUES, "-a", f"+message.type={message_type}")
        self.mqadmin("updateSubGroup", "-c", "DefaultCluster", "-g", self.group, "-r", RETRIES,
                     "-o", json.dumps(message_type == "FIFO"), "-p", json.dumps(policy))
        self.eventually(lambda: self.mqadmin("topicRoute", "-t", self.topic))

    def body(self, number: int) -> bytes:
        return random.Random(number).randbytes(self.body_bytes // 2).hex().encode()

    def message(self, number: int, **fields: object) -> rocketmq.Message:
        """Messages have the tags Tag0, Tag1 and Tag2 in turn."""
        message = rocketmq.Message()
        message.topic, message.body = self.topic, self.body(number)
        message.tag, message.keys = f"Tag{number % 3}", f"key{number}"
        message.add_property("number", str(number))
        message.add_property("color", COLOR)
        for name, value in fields.items():
            setattr(message, name, value)
        return message

    def expect_intact(self, delivery: Delivery, with_properties: bool = True) -> None:
        message, sent = delivery.message, self.message(delivery.number)
        expect(not message.corrupted, "the digest does not fit")
        expect(message.body == sent.body, f"message {delivery.number} has another body")
        expect_equal((sent.topic, sent.tag, sent.keys), (message.topic, message.tag, message.keys),
                     "topic, tag and keys")
        expect_equal(sent.properties if with_properties else {}, message.properties, "properties")

    def producer(self, checker: Checker | None = None) -> rocketmq.Producer:
        producer = rocketmq.Producer(self.configuration, [self.topic], checker)
        producer.startup()
        return producer

    def send(self, count: int, **fields: object) -> list[str]:
        """Sends the messages 0 to `count` - 1, and returns their ids."""
        producer = self.producer()
        return [producer.send(self.message(number, **fields)).message_id for number in range(count)]

    def record(self, message: rocketmq.Message) -> Delivery:
        delivery = Delivery.of(message)
        self.deliveries.append(delivery)
        return delivery

    def receive(self, expression: rocketmq.FilterExpression | None = None, batch: int = 16,
                lease: int = LONG_LEASE, handler: Handler = ack) -> None:
        """Starts a simple consumer."""
        consumer = rocketmq.SimpleConsumer(
            self.configuration, self.group,
            {self.topic: expression or rocketmq.FilterExpression()}, POLL)
        consumer.startup()

        def loop() -> None:
            try:
                while True:
                    for message in consumer.receive(batch, lease) or ():
                        handler(consumer, self.record(message))
            except Exception as error:
                self.errors.append(error)
        threading.Thread(target=loop).start()

    def push(self, expression: rocketmq.FilterExpression | None = None,
             succeeds: Callable[[Delivery], bool] = lambda _: True) -> None:
        """Starts a push consumer."""
        rocketmq.PushConsumer(self.configuration, self.group,
                              Listener(lambda message: succeeds(self.record(message))),
                              {self.topic: expression or rocketmq.FilterExpression()}).startup()

    def await_deliveries(self, count: int) -> list[Delivery]:
        self.expected = count
        self.eventually(lambda: expect(len(self.deliveries) >= count,
                                       f"got {len(self.deliveries)} of {count} deliveries"))
        return self.deliveries[:count]

    def await_exactly(self, numbers: Iterable[int]) -> list[Delivery]:
        """Waits for these messages, in any order. They must be intact."""
        wanted = sorted(numbers)
        got = self.await_deliveries(len(wanted))
        expect_equal(wanted, sorted(delivery.number for delivery in got), "messages")
        for delivery in got:
            self.expect_intact(delivery)
        return got

    def await_in_order(self, *wanted: tuple[int, int]) -> list[Delivery]:
        """Waits for deliveries in this order, each given as number and attempt."""
        got = self.await_exactly(number for number, _ in wanted)
        expect_equal(list(wanted), [(one.number, one.attempt) for one in got], "deliveries")
        return got

    def await_stored(self, topic: str, numbers: Iterable[int]) -> list[dict[str, Any]]:
        """Waits until a remoting client reads exactly these messages from the topic."""
        wanted = [(f"key{number}", self.body(number).decode()) for number in numbers]
        self.eventually(lambda: expect_equal(len(wanted), sum(
            queue["maxOffset"] for queue in self.mqadmin("topicStatus", "-t", topic)), "stored"))
        stored = sorted(self.mqadmin("printMsg", "-t", topic), key=lambda one: one["keys"])
        expect(wanted == [(one["keys"], one["body"]) for one in stored],
               f"other keys or bodies are stored: {[one['keys'] for one in stored]}")
        return stored

    def await_no_lag(self) -> None:
        """Waits until the broker has the group's ack for every message."""
        self.eventually(lambda: expect_equal([0] * QUEUES, [
            queue["diff"] for queue
            in self.mqadmin("consumerProgress", "-g", self.group, "-t", self.topic)], "lag"))

    def expect_no_more(self) -> None:
        expect(not self.errors, f"the consumer of {self.name} has failed: {self.errors}")
        more = [(one.number, one.attempt) for one in self.deliveries[self.expected:]]
        expect(not more, f"{self.name} also got {more}")
