"""A broker whose memory runs out serves on.

  stopped_consumers   1,000 consumers ask for 4 MB each and read nothing
  large_sends         500 producers are in the middle of a send of 4 MB each
"""

import contextlib
import json
import resource
import socket
import threading
import time
from concurrent.futures import ThreadPoolExecutor

import pytest

from lib import broker_requests, servers
from lib.groups import SMALL_FILES, Group, Member, wait_for

GET_BROKER_RUNTIME_INFO = 28
BUDGET_MIB = 256
CONSUMERS, PULLS = 1000, 16  # A consumer has one pull in flight for each of its queues.
TIGHT_BUDGET_MIB, LARGE_BODY_BYTES = 128, 4_000_000
# With these timeouts a slow disk makes the broker refuse none of the sends.
TIGHT_KEYS = {"maxMemoryBytes": TIGHT_BUDGET_MIB << 20, "mappedFileSizeCommitLog": 256 << 20,
              "waitTimeMillsInSendQueue": 30_000, "osPageCacheBusyTimeOutMills": 30_000}


@pytest.mark.seconds(15)
@pytest.mark.parametrize("threads", [0, 2])
def test_stopped_consumers_keep_a_broker_within_its_budget(group: Group, threads: int) -> None:
    _, most_files = resource.getrlimit(resource.RLIMIT_NOFILE)
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    group.start_as(0, "ASYNC_MASTER", {**SMALL_FILES, "maxMemoryBytes": BUDGET_MIB << 20,
                                       "waitTimeMillsInSendQueue": 5000,
                                       "serverSelectorThreads": threads, "serverSelectorAfter": 0})
    broker = group.master(replicas=0)
    bodies = [f"{number:08}" * 4000 for number in range(3000)]
    for body in bodies:
        broker_requests.send(broker.address, "orders", 0, body)

    with contextlib.ExitStack() as stack:
        for consumer in range(CONSUMERS):
            stream = stack.enter_context(socket.socket())
            # With small segments the kernel buffers as little as on a real network.
            stream.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
            stream.settimeout(60)
            stream.connect(("127.0.0.1", broker.port))
            offsets = ((consumer * 3 + pull * 8) % len(bodies) for pull in range(PULLS))
            stream.sendall(b"".join(
                servers.frame(broker_requests.PULL_MESSAGE, b"",
                              broker_requests.pull_fields("orders", 0, offset))
                for offset in offsets))
        began = time.monotonic()
        assert broker_requests.messages(broker.address, "orders", 0) == bodies
        peak_mib = servers.memory_kib(broker.process.pid, "VmHWM") >> 10
    print(f"at most {peak_mib} MiB; a consumer read 96 MB in {time.monotonic() - began:.1f} s")
    assert peak_mib <= BUDGET_MIB
    assert "(maxMemoryBytes)" in broker.output()


def check_large_sends(broker: Member, master: Member, producers: int) -> None:
    """All producers stop before their last byte, until two smaller sends have got through."""
    broker_requests.set_topic(master.address, "large", 1)
    broker_requests.set_topic(master.address, "small", 1)
    frame = memoryview(servers.frame(broker_requests.SEND_MESSAGE, bytes(LARGE_BODY_BYTES),
                                     broker_requests.send_fields("large", 0, {})))
    connected, may_finish = threading.Barrier(producers + 1, timeout=60), threading.Event()

    def produce() -> int:
        with socket.socket() as stream, stream.makefile("rb") as answers:
            # The kernel would otherwise buffer up to 2 GB for them.
            stream.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 128 << 10)
            stream.settimeout(60)
            stream.connect(("127.0.0.1", broker.port))
            connected.wait()
            stream.sendall(frame[:-1])
            may_finish.wait(timeout=60)
            stream.sendall(frame[-1:])
            header, _ = servers.read_frame(answers)
        broker_requests.expect_success(broker.address, broker_requests.SEND_MESSAGE, header)
        return int(header["extFields"]["queueOffset"])

    def waiting() -> int:
        _, body = broker_requests.call(broker.address, GET_BROKER_RUNTIME_INFO)
        return int(json.loads(body)["table"]["inUse_waitsForMemory"])

    with ThreadPoolExecutor(producers) as pool:
        sends = [pool.submit(produce) for _ in range(producers)]
        try:
            connected.wait()
            # A quarter of the budget holds eight of them.
            wait_for("the sends to wait for memory", lambda: waiting() == producers - 8)
            assert broker_requests.send(broker.address, "small", 0, "small") == 0
            assert broker_requests.send(broker.address, "small", 0, "medium" * 50_000) == 1
            assert waiting() == producers - 8
        finally:
            may_finish.set()
        offsets = sorted(send.result() for send in sends)
    peak_mib = servers.memory_kib(broker.process.pid, "VmHWM") >> 10
    print(f"at most {peak_mib} MiB")
    assert offsets == list(range(producers))
    assert peak_mib <= 1.5 * TIGHT_BUDGET_MIB


@pytest.mark.seconds(15)
@pytest.mark.parametrize("threads", [0, 2])
def test_large_sends_keep_a_broker_within_its_budget(group: Group, threads: int) -> None:
    group.start_as(0, "ASYNC_MASTER",
                   {**TIGHT_KEYS, "serverSelectorThreads": threads, "serverSelectorAfter": 0})
    master = group.master(replicas=0)
    check_large_sends(master, master, producers=500)


@pytest.mark.seconds(15)
def test_large_sends_keep_a_follower_that_forwards_them_within_its_budget(group: Group) -> None:
    members = group.start_dledger(TIGHT_KEYS)
    leader = group.master(replicas=2)
    follower = next(member for member in members if member is not leader)
    check_large_sends(follower, leader, producers=150)
