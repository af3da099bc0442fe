"""A network that has loopback alone. All ports are free there, and no packet leaves it.

Python's gRPC client needs one: it learns its own address by connecting towards a public one.
"""

import contextlib
import ctypes
import os
import socket
import subprocess
from collections.abc import Iterator

from lib import servers

NAMESPACES = {"net": 0x40000000, "uts": 0x04000000}  # CLONE_NEWNET and CLONE_NEWUTS
LIBC = ctypes.CDLL(None, use_errno=True)


def expect_success(result: int) -> None:
    if result != 0:
        raise servers.Trouble(
            f"no network of its own: {os.strerror(ctypes.get_errno())}. Run this as root, or "
            "again behind `unshare --map-root-user --net --uts`")


@contextlib.contextmanager
def own_network() -> Iterator[None]:
    """Moves the calling thread there for the block. Its new threads and processes follow."""
    with contextlib.ExitStack() as stack:
        for name, flag in NAMESPACES.items():
            outer = stack.enter_context(open(f"/proc/thread-self/ns/{name}", "rb"))
            expect_success(LIBC.unshare(flag))
            stack.callback(return_to, outer.fileno(), flag)
        subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
        socket.sethostname("localhost")  # Java looks its host's name up.
        yield


def return_to(namespace: int, flag: int) -> None:
    expect_success(LIBC.setns(namespace, flag))
