"""The shop as a Python service with Apache's gRPC client. README.md describes it."""

import contextlib
import json
import logging
import os
import sqlite3
import threading
import time
from concurrent.futures import ThreadPoolExecutor
from http import HTTPStatus
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from typing import Any, NamedTuple

import rocketmq

BUG = os.environ.get("SHOP_BUG")
PROVIDER_SECONDS = int(os.environ["SHOP_PROVIDER_MILLIS"]) / 1000


class Payment(NamedTuple):
    """An order, or a refund with a negative amount. It is the body of both topics' messages."""
    id: str
    cents: int

    def to_message(self, topic: str) -> rocketmq.Message:
        message = rocketmq.Message()
        message.topic, message.keys = topic, self.id
        message.body = json.dumps(self._asdict()).encode()
        return message


def sql(statement: str, *values: str | int) -> list[Any]:
    """Runs the statement as a transaction of its own, and returns its rows."""
    with contextlib.closing(sqlite3.connect("shop.db", timeout=30)) as database, database:
        return database.execute(statement, values).fetchall()


class Orders(rocketmq.TransactionChecker):
    """Sends orders and refunds. An order's message is committed if and only if its row exists."""

    def __init__(self, configuration: rocketmq.ClientConfiguration) -> None:
        self.placing = threading.Lock()
        self.producer = rocketmq.Producer(configuration, ["orders", "refunds"], checker=self)

    def contains(self, order_id: str) -> bool:
        return bool(sql("select id from orders where id = ?", order_id))

    def place(self, order: Payment) -> None:
        with self.placing:
            if self.contains(order.id):
                return
            transaction = self.producer.begin_transaction()
            self.producer.send(order.to_message("orders"), transaction)
            sql("insert into orders values (?, ?)", *order)
            transaction.commit()

    def check(self, message: rocketmq.Message) -> rocketmq.TransactionResolution:
        order_id = message.message_id if BUG == "wrong-checker" else json.loads(message.body)["id"]
        with self.placing:  # The row of an order that is being placed may be about to appear.
            if self.contains(order_id):
                return rocketmq.TransactionResolution.COMMIT
            return rocketmq.TransactionResolution.ROLLBACK

    def refund(self, refund: Payment) -> None:
        try:
            self.producer.send(refund.to_message("refunds"))
        except Exception:  # The client's errors have no common base.
            if BUG != "swallowed-error":
                raise
            logging.warning("%s was not sent", refund.id)


class Billing(rocketmq.MessageListener):
    """Consumes orders and refunds, and books each of them once."""

    def __init__(self) -> None:
        self.booking = threading.Lock()
        self.background = ThreadPoolExecutor(max_workers=8)

    def consume(self, message: rocketmq.Message) -> rocketmq.ConsumeResult:
        payment = Payment(**json.loads(message.body))
        if BUG == "early-ack":
            self.background.submit(self.settle, payment)
        else:
            self.settle(payment)
        return rocketmq.ConsumeResult.SUCCESS

    def settle(self, payment: Payment) -> None:
        if self.is_repeat(payment):
            return
        time.sleep(PROVIDER_SECONDS)  # This stands for the call to a payment provider.
        with self.booking:
            if not self.is_repeat(payment):
                sql("insert into bookings values (?, ?)", *payment)

    def is_repeat(self, payment: Payment) -> bool:
        return BUG != "not-idempotent" and bool(
            sql("select id from bookings where id = ?", payment.id))


class Api(BaseHTTPRequestHandler):
    """A caller repeats a request that has failed."""
    orders: Orders

    def do_POST(self) -> None:
        send = {"/orders": self.orders.place, "/refunds": self.orders.refund}[self.path]
        payment = Payment(**json.loads(self.rfile.read(int(self.headers["Content-Length"]))))
        try:
            send(payment)
        except Exception as error:
            logging.warning("a send has failed: %r", error)
            self.send_error(HTTPStatus.SERVICE_UNAVAILABLE)
        else:
            self.respond(b"")

    def do_GET(self) -> None:
        bookings = [Payment(*row)._asdict() for row in sql("select id, cents from bookings")]
        self.respond(json.dumps(bookings).encode())

    def respond(self, body: bytes) -> None:
        self.send_response_only(HTTPStatus.OK)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)


def main() -> None:
    sql("create table if not exists orders (id text primary key, cents int not null)")
    sql("create table if not exists bookings (id text not null, cents int not null)")
    configuration = rocketmq.ClientConfiguration(os.environ["ROCKETMQ_ENDPOINTS"],
                                                 rocketmq.Credentials())
    Api.orders = Orders(configuration)
    Api.orders.producer.startup()
    billing = Billing()
    for group, topic in (("billing", "orders"), ("refunding", "refunds")):
        subscription = {topic: rocketmq.FilterExpression()}
        rocketmq.PushConsumer(configuration, group, billing, subscription).startup()
    ThreadingHTTPServer(("127.0.0.1", int(os.environ["SHOP_PORT"])), Api).serve_forever()


if __name__ == "__main__":
    main()
