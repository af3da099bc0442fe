"""A Debian 13 as debootstrap makes it, with a user who is not root. Needs root.

The system is kept in ~/.cache/rocketmq-cpp, and nothing writes to it. Each BareSystem has /etc,
/home and /tmp of its own, and sees only its own processes. It shares the caller's network.
"""

import contextlib
import fcntl
import os
import shutil
import subprocess
from collections.abc import Iterator
from pathlib import Path

from lib import servers

CACHE = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "rocketmq-cpp"
ROOT = CACHE / "debian13-bare"
USER_ID = 1234
HOME = "/home/alice"
# As the first process of its namespace, it takes the others along when it ends.
FIRST_PROCESS = """
mount --bind -o ro "$0" "$0"
for name in etc home tmp; do mount --bind "$1/$name" "$0/$name"; done
mount --rbind /dev "$0/dev"
mount -t proc proc "$0/proc"
echo ready
read -r _
"""


def make_root() -> None:
    CACHE.mkdir(parents=True, exist_ok=True)
    with ROOT.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        subprocess.run([servers.ROOT / "tools/debian13", "--bare", ROOT], check=True, timeout=1800)


class BareSystem:
    def __init__(self, directory: Path, namespaces: Path):
        self.directory, self.namespaces = directory, namespaces

    def path(self, inside: str) -> Path:
        """Where a file of /etc, /home or /tmp lies for the caller."""
        return self.directory / inside.removeprefix("/")

    def run(self, script: str, status: int = 0) -> str:
        """Runs it as the user, in the home directory. It must end with `status`."""
        done = subprocess.run(
            ["nsenter", f"--mount={self.namespaces}/mnt",
             f"--pid={self.namespaces}/pid_for_children",
             "chroot", f"--userspec={USER_ID}:{USER_ID}", ROOT,
             "env", "--ignore-environment", f"--chdir={HOME}", f"HOME={HOME}", "PATH=/usr/bin",
             "sh", "-ec", script],
            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
            timeout=300, check=False)
        if done.returncode != status:
            raise servers.Trouble(f"{script}\nended with {done.returncode}:\n{done.stdout[-3000:]}")
        return done.stdout


@contextlib.contextmanager
def running_system(directory: Path) -> Iterator[BareSystem]:
    """Kills all its processes at the end. REQUIRES: make_root has run."""
    shutil.copytree(ROOT / "etc", directory / "etc", symlinks=True)
    (directory / "etc/hosts").write_text("127.0.0.1 localhost\n")
    (directory / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
    with (directory / "etc/passwd").open("a") as users:
        print(f"alice:x:{USER_ID}:{USER_ID}::{HOME}:/bin/sh", file=users)
    for name in (HOME, "/tmp"):
        (directory / name[1:]).mkdir(parents=True)
        os.chown(directory / name[1:], USER_ID, USER_ID)
    with subprocess.Popen(
            ["unshare", "--mount", "--pid", "--kill-child", "sh", "-ec", FIRST_PROCESS, ROOT,
             directory], stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as first:
        if first.stdout is None or first.stdout.readline() != "ready\n":
            raise servers.Trouble("the bare system does not start; it needs root")
        yield BareSystem(directory, Path(f"/proc/{first.pid}/ns"))
