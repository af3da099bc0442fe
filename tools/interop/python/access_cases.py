"""access_cases.py ENDPOINTS PREFIX tries users with and without rights, for tools/interop/access.

A case has the topic and the group PREFIX_CASE.
"""

import os
import socket
import sys
import time
import types
from collections.abc import Callable

import rocketmq
from cases import passes
from trial import LONG_LEASE, POLL, TIMEOUT, Failed, Listener, expect, expect_equal

APP = ("app", "secret-of-app")
REFUSED = {"stranger": ("", ""), "wrong_secret": ("app", "another-secret"),
           "no_right": ("guest", "secret-of-guest")}
UNAUTHORIZED, DEADLINE = "40100", 150


class Client:
    """Its `credentials` may change while it runs."""

    def __init__(self, case: str):
        self.topic = f"{sys.argv[2]}_{case}"
        self.subscription = {self.topic: rocketmq.FilterExpression()}
        self.credentials = types.SimpleNamespace(ak=APP[0], sk=APP[1])
        self.configuration = rocketmq.ClientConfiguration(sys.argv[1], self.credentials,
                                                          request_timeout=TIMEOUT)
        self.producer = rocketmq.Producer(self.configuration, [self.topic])
        self.producer.startup()

    def become(self, user: tuple[str, str]) -> None:
        self.credentials.ak, self.credentials.sk = user

    def send(self) -> None:
        message = rocketmq.Message()
        message.topic, message.body = self.topic, b"private"
        self.producer.send(message)

    def receive(self, consumer: rocketmq.SimpleConsumer) -> list[int]:
        """Acknowledges the first messages that come, and returns their attempts."""
        end = time.monotonic() + DEADLINE
        while not (messages := consumer.receive(16, LONG_LEASE)):
            expect(time.monotonic() < end, "nothing comes")
        for message in messages:
            consumer.ack(message)
        return [message.delivery_attempt for message in messages]


def retry() -> None:
    client = Client("retry")
    attempts: list[int] = []

    def succeeds(message: rocketmq.Message) -> bool:
        attempts.append(message.delivery_attempt)
        return len(attempts) > 1
    client.send()
    rocketmq.PushConsumer(client.configuration, client.topic, Listener(succeeds),
                          client.subscription).startup()
    end = time.monotonic() + DEADLINE
    while len(attempts) < 2 and time.monotonic() < end:
        time.sleep(0.1)
    expect_equal([1, 2], attempts, "attempts")


def expect_refusal(what: str, call: Callable[[], object]) -> None:
    try:
        call()
    except Exception as error:
        expect(UNAUTHORIZED in str(error), f"{what} ends with {error!r}")
    else:
        raise Failed(f"{what} succeeds")


def refused() -> None:
    """The client hides why a route is refused, so it starts with the right and changes its user."""
    client = Client("refused")
    consumer = rocketmq.SimpleConsumer(client.configuration, client.topic, client.subscription,
                                       POLL)
    consumer.startup()
    client.send()
    for role, user in REFUSED.items():
        client.become(user)
        expect_refusal(f"a send of {role}", client.send)
        expect_refusal(f"a receive of {role}", lambda: client.receive(consumer))
    client.become(APP)
    expect_equal([1], client.receive(consumer), "attempts of the messages that are left")


def main() -> None:
    if [name for _, name in socket.if_nameindex()] != ["lo"]:
        sys.exit("this client connects a socket towards a public address: use tools/interop/access")
    results = [passes(case.__name__, case) for case in (retry, refused)]
    os._exit(0 if all(results) else 1)  # The clients' threads would keep the program alive.


if __name__ == "__main__":
    main()
