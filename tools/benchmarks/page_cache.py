"""Removes files from the page cache, and measures how fast the disk then delivers them."""

import ctypes
import mmap
import os
import time
from collections.abc import Iterable, Sequence
from pathlib import Path

from lib import servers

BLOCK_BYTES = 4 << 20


def evict(files: Iterable[Path]) -> None:
    """The kernel keeps dirty pages, so each file is synced first."""
    for path in files:
        try:
            with path.open("rb") as file:
                os.fsync(file.fileno())
                os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        except FileNotFoundError:  # A server has replaced it meanwhile.
            continue


def cached_bytes(path: Path) -> int:
    size = path.stat().st_size
    if size == 0:
        return 0
    pages = ctypes.create_string_buffer(-(-size // mmap.PAGESIZE))
    # ctypes gives the address only of a writable mapping. A private one changes nothing.
    with path.open("rb") as file, mmap.mmap(file.fileno(), size, access=mmap.ACCESS_COPY) as mapped:
        address = ctypes.c_void_p(ctypes.addressof(ctypes.c_char.from_buffer(mapped)))
        if ctypes.CDLL(None, use_errno=True).mincore(address, ctypes.c_size_t(size), pages) != 0:
            raise servers.Trouble(f"mincore {path}: {os.strerror(ctypes.get_errno())}")
    return (len(pages) - pages.raw.count(0)) * mmap.PAGESIZE


def seconds_to_read(files: Sequence[Path], size: int) -> float:
    """Reads the first `size` bytes of the files, one after the other, as `dd bs=4M` does."""
    block = memoryview(bytearray(BLOCK_BYTES))
    begin = time.monotonic()
    for path in files:
        with path.open("rb", buffering=0) as file:
            while size > 0 and (count := file.readinto(block[:size])):
                size -= count
    if size > 0:
        raise servers.Trouble(f"{files[0].parent} has {size} bytes fewer than expected")
    return time.monotonic() - begin
