"""The portable archives of `tools/package --archive`."""

import fcntl
import shlex
import subprocess
from pathlib import Path

from lib import servers

PROGRAMS = ("mqnamesrv", "mqbroker", "mqcontroller", "mqproxy", "mqfiltersrv", "mqstandalone",
            "mqadmin", "mqconsole", "storectl", "rmq-sim")
BUILD_SECONDS = 4 * 3600


def archive(architecture: str, ready: Path | None) -> Path:
    """Returns the newest archive in the directory `ready`. Without a directory it builds one."""
    if ready:
        found = list(ready.glob(f"rocketmq-cpp-*-linux-{architecture}.tar.gz"))
        if not found:
            raise servers.Trouble(f"{ready} has no archive for {architecture}")
        return max(found, key=lambda path: path.stat().st_mtime)
    (servers.ROOT / "build").mkdir(exist_ok=True)
    with (servers.ROOT / "build/archive.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # Each process of pytest comes here.
        return Path(subprocess.check_output(
            [servers.ROOT / "tools/package", "--archive", architecture], text=True,
            timeout=BUILD_SECONDS).strip())


def unpack(file: Path, directory: Path) -> Path:
    """Returns the archive's top directory."""
    directory.mkdir(exist_ok=True)
    subprocess.run(["tar", "--extract", "--file", file, "--directory", directory], check=True,
                   timeout=300)
    [top] = directory.iterdir()
    return top


def shared_parts(program: Path) -> list[str]:
    """What a program needs of the system's libraries: an interpreter, libraries and symbols."""
    text = subprocess.check_output(
        ["readelf", "--wide", "--program-headers", "--dynamic", "--dyn-syms", program], text=True,
        timeout=60)
    return [line.strip() for line in text.splitlines()
            if " INTERP " in line or "(NEEDED)" in line or line.partition(" UND ")[2].strip()]


def behind(prefix: list[str], top: Path, directory: Path) -> Path:
    """Fills `directory` with a script for each program, which runs it behind the words `prefix`."""
    directory.mkdir()
    for name in PROGRAMS:
        command = shlex.join([*prefix, str(top / "libexec" / name)])
        (directory / name).write_text(f'#!/bin/sh\nexec {command} "$@"\n')
        (directory / name).chmod(0o755)
    return directory
