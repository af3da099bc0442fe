"""Two networks, and a slow link between them that can be cut.

Each network is a namespace without a name, so the kernel removes it with its last process. The link
is a thread that passes packets between two TUN devices, because not every kernel has `tc netem`.
"""

import contextlib
import fcntl
import os
import select
import struct
import subprocess
import threading
import time
from collections import deque
from collections.abc import Iterator

from lib import network, servers

TUNSETIFF, IFF_TUN, IFF_NO_PI = 0x400454CA, 0x0001, 0x1000
DEVICE, MTU = "link0", 9000


class SiteNetwork(contextlib.ExitStack):
    """A namespace with loopback, and with one end of the link at the address `ip`."""

    def __init__(self, ip: str):
        super().__init__()
        self.ip = ip
        with network.own_network():
            self.namespaces = {flag: self.open(f"/proc/thread-self/ns/{name}", os.O_RDONLY)
                               for name, flag in network.NAMESPACES.items()}
            try:
                self.device = self.open("/dev/net/tun", os.O_RDWR | os.O_NONBLOCK)
                fcntl.ioctl(self.device, TUNSETIFF,
                            struct.pack("16sH22x", DEVICE.encode(), IFF_TUN | IFF_NO_PI))
            except OSError as error:
                self.close()
                raise servers.Trouble(f"the sites' link needs a TUN device: {error}") from error
            for line in (f"address add {ip}/24 dev {DEVICE}",
                         f"link set {DEVICE} mtu {MTU} txqueuelen 10000 up"):
                subprocess.run(["ip", *line.split()], check=True)

    def open(self, path: str, flags: int) -> int:
        descriptor = os.open(path, flags)
        self.callback(os.close, descriptor)
        return descriptor

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        """Moves the calling thread here for the block. The processes that it starts stay here."""
        with contextlib.ExitStack() as stack:
            for name, flag in network.NAMESPACES.items():
                outer = stack.enter_context(open(f"/proc/thread-self/ns/{name}", "rb"))
                network.expect_success(network.LIBC.setns(self.namespaces[flag], flag))
                stack.callback(network.return_to, outer.fileno(), flag)
            yield


class Link(contextlib.ExitStack):
    """Delays each packet by half of `round_trip` seconds. While `is_cut`, it drops them all."""

    def __init__(self, one: SiteNetwork, other: SiteNetwork, round_trip: float):
        super().__init__()
        self.is_cut = False
        self.delay = round_trip / 2
        self.far_end = {one.device: other.device, other.device: one.device}
        self.closing = threading.Event()
        self.thread = threading.Thread(target=self.relay)
        self.thread.start()
        self.callback(self.thread.join)
        self.callback(self.closing.set)

    def relay(self) -> None:
        in_flight: deque[tuple[float, int, bytes]] = deque()  # when it arrives, where, and what
        while not self.closing.is_set():
            timeout = max(in_flight[0][0] - time.monotonic(), 0) if in_flight else 0.1
            for device in select.select(list(self.far_end), [], [], timeout)[0]:
                in_flight.append((time.monotonic() + self.delay, self.far_end[device],
                                  os.read(device, MTU)))
            while in_flight and in_flight[0][0] <= time.monotonic():
                _, device, packet = in_flight.popleft()
                if not self.is_cut:
                    os.write(device, packet)
