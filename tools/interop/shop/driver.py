"""Tests either shop: places orders, refunds every second one, and checks the books.

Its argument is the number of orders. It prints each payment that was not booked exactly once,
and then exits with 1.
"""

import http.client
import json
import os
import sys
import time
import urllib.error
import urllib.request
from collections import Counter
from typing import Any

CENTS = 1000
PAUSE_SECONDS = 0.25  # between two orders, and between two attempts
DEADLINE_SECONDS = 150  # for the whole test
QUIET_LOOKS = 20  # A payment is lost if it is missing so often while nothing else happens.
SHOP = f"http://127.0.0.1:{os.environ['SHOP_PORT']}"
HTTP = urllib.request.build_opener(urllib.request.ProxyHandler({}))
DEADLINE = time.monotonic() + DEADLINE_SECONDS


def pause(waits_for: str) -> None:
    if time.monotonic() > DEADLINE:
        sys.exit(f"after {DEADLINE_SECONDS} s, the test still waits for {waits_for}")
    time.sleep(PAUSE_SECONDS)


def call(url: str, body: object = None) -> Any:
    """Repeats the request until it succeeds. It is a POST if it has a body."""
    request = urllib.request.Request(url, json.dumps(body).encode() if body else None,
                                     {"Content-Type": "application/json"})
    while True:
        try:
            with HTTP.open(request, timeout=30) as response:
                return json.loads(response.read() or "null")
        except (OSError, http.client.HTTPException) as error:
            pause(f"{url}: {error}")


def place_orders(count: int) -> list[str]:
    """Returns the ids of the payments, all of which the shop has accepted."""
    accepted = []
    for number in range(1, count + 1):
        accepted.append(f"order-{number}")
        call(f"{SHOP}/orders", {"id": accepted[-1], "cents": CENTS})
        if number % 2 == 0:
            accepted.append(f"refund-{number}")
            call(f"{SHOP}/refunds", {"id": accepted[-1], "cents": -CENTS})
        pause("its last order")
    return accepted


def waiting_messages() -> str:
    """Returns what the cluster still has to deliver or to decide, or "" if there is nothing."""
    try:
        HTTP.open(os.environ["RMQ_SIM_URL"] + "/wait?seconds=1", b"", timeout=30).close()
    except urllib.error.HTTPError as refusal:
        if refusal.code != http.client.CONFLICT:
            raise
        return str(json.load(refusal)["error"])
    return ""


def wrong_bookings(accepted: list[str]) -> dict[str, int]:
    """Returns the payments that are booked twice or are lost, with how often each is booked."""
    books: Counter[str] = Counter()
    quiet_looks = 0
    while True:
        waiting = waiting_messages()
        before, books = books, Counter(payment["id"] for payment in call(f"{SHOP}/bookings"))
        if repeated := {payment: count for payment, count in books.items() if count > 1}:
            return repeated
        missing = {payment: 0 for payment in accepted if payment not in books}
        quiet_looks = 0 if waiting or books != before else quiet_looks + 1
        if not waiting and (not missing or quiet_looks == QUIET_LOOKS):
            return missing
        pause(waiting or "the books")


def main() -> int:
    wrong = wrong_bookings(place_orders(int(sys.argv[1])))
    for payment, count in wrong.items():
        print(f"{payment} is booked {count} times")
    return 1 if wrong else 0


if __name__ == "__main__":
    sys.exit(main())
