"""Runs commands of a container image without a container engine. Needs root.

A container is a chroot of the unpacked image, in namespaces of its own. Its command is process 1.
Containers reach one another over a bridge. As with Docker Desktop, the host reaches only their
published ports. The caller plays the host, and must be in network.own_network().
"""

import contextlib
import dataclasses
import json
import os
import shlex
import signal
import subprocess
import threading
from collections.abc import Iterable, Mapping, Sequence
from pathlib import Path
from typing import Any

from lib import servers
from lib.groups import wait_for

SUBNET = "172.17.0"
BRIDGE = f"{SUBNET}.1"
DEVICES = ("null", "zero", "random", "urandom")
Word = str | Path


def run(*command: Word, seconds: float = 300) -> str:
    """Returns the output of a command that must succeed."""
    done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True,
                          timeout=seconds, check=False)
    if done.returncode != 0:
        raise servers.Trouble(f"{shlex.join(map(str, command))} has ended with {done.returncode}:\n"
                              f"{done.stdout[-2000:]}{done.stderr[-2000:]}")
    return done.stdout


@dataclasses.dataclass
class Image:
    """An unpacked image."""
    directory: Path

    @classmethod
    def unpack(cls, file: Path, directory: Path) -> "Image":
        """`file` has the format of `docker save`."""
        directory.mkdir()
        layout = f"{directory}/oci:image"
        run("skopeo", "--insecure-policy", "copy", "--dest-compress-level=1",
            f"docker-archive:{file}", f"oci:{layout}")
        run("umoci", "raw", "unpack", "--image", layout, directory / "root")
        description = run("skopeo", "inspect", "--config", f"oci:{layout}")
        (directory / "config.json").write_text(description)
        return cls(directory)

    @property
    def root(self) -> Path:
        return self.directory / "root"

    @property
    def description(self) -> Any:
        """As the OCI image specification has it: `architecture`, `config`, …"""
        return json.loads((self.directory / "config.json").read_text())


class Container:
    """A command that runs. `host.run` starts one."""

    def __init__(self, process: subprocess.Popen[bytes], entry: list[str], log: Path):
        self.process, self.entry, self.log = process, entry, log
        children = Path(f"/proc/{process.pid}/task/{process.pid}/children")
        self.pid = int(wait_for("process 1", lambda: self.is_running() and children.read_text()))

    def is_running(self) -> bool:
        if self.process.poll() is not None:
            raise servers.Trouble(f"the container has ended: {self.log.read_text()[-2000:]}")
        return True

    def await_log(self, text: str) -> None:
        wait_for(f"'{text}' in {self.log}",
                 lambda: text in self.log.read_text() or not self.is_running())

    def exec(self, *command: str) -> str:
        """As `docker exec`."""
        return run("nsenter", f"--target={self.pid}", "--mount", "--pid", "--net", "--uts",
                   *self.entry, *command, seconds=60)

    def stop(self) -> int:
        """As `docker stop`. Returns the exit code."""
        os.kill(self.pid, signal.SIGTERM)
        return self.process.wait(120)


class Host(contextlib.ExitStack):
    """Starts containers of one image. The end of its block kills them."""

    def __init__(self, image: Image, directory: Path):
        super().__init__()
        self.image, self.directory = image, directory
        self.names: list[str] = []
        run("ip", "link", "add", "containers", "type", "bridge")
        run("ip", "address", "add", f"{BRIDGE}/24", "dev", "containers", "noprefixroute")
        run("ip", "link", "set", "containers", "up")
        # Only a socket that is bound to the bridge's address has a route to the containers.
        run("ip", "route", "add", f"{SUBNET}.0/24", "dev", "containers", "table", "1")
        run("ip", "rule", "add", "from", BRIDGE, "table", "1")

    def volume(self, name: str, path: str) -> Path:
        """As a named volume, it begins as a copy of the image's `path`."""
        volume = self.directory / f"volume-{name}"
        if not volume.exists():
            run("cp", "--archive", f"{self.image.root}{path}", volume)
        return volume

    def run(self, name: str, command: Sequence[str] = (), *, user: str = "",
            environment: Iterable[str] = (), mounts: Mapping[str, Path] | None = None,
            ports: Mapping[int, int] | None = None, read_only: bool = False) -> Container:
        """As `docker run --detach`. `ports` maps the host's ports on loopback to the container's.

        `name` is also the host name. The container can resolve the names of the earlier ones.
        """
        self.names.append(name)
        address = f"{SUBNET}.{len(self.names) + 1}"
        root = self.directory / name
        run("cp", "--archive", "--link", self.image.root, root)
        (root / "etc/hosts").write_text("127.0.0.1 localhost\n" + "".join(
            f"{SUBNET}.{number} {known}\n" for number, known in enumerate(self.names, 2)))

        config = self.image.description["config"]
        uid, _, gid = (user or config["User"]).partition(":")
        entry = ["env", "--ignore-environment", *config["Env"], *environment, "unshare",
                 f"--root={root}", f"--wd={config['WorkingDir']}", f"--setuid={uid}",
                 f"--setgid={gid or 0}"]
        steps = [*network_steps(name, address), *mount_steps(root, mounts or {}, read_only),
                 ["exec", *entry, *(command or config["Cmd"])]]
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        log = self.directory / f"{name}.log"
        process = self.spawn(log, "unshare", "--mount", "--pid", "--fork", "--net", "--uts",
                             "sh", "-ec", script)
        for outer, inner in (ports or {}).items():
            self.publish(outer, f"{address}:{inner}")
        return Container(process, entry, log)

    def publish(self, port: int, target: str) -> None:
        self.spawn(self.directory / "relays.log", "socat",
                   f"TCP-LISTEN:{port},bind=127.0.0.1,reuseaddr,fork",
                   f"TCP:{target},bind={BRIDGE}")
        wait_for(f"the relay of port {port}",
                 lambda: run("ss", "--no-header", "--listening", "--tcp", f"sport = {port}"))

    def spawn(self, log: Path, *command: str) -> subprocess.Popen[bytes]:
        with log.open("a") as output:
            process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=output,
                                       stderr=output, start_new_session=True)
        self.callback(kill_group, process)
        return process


def kill_group(process: subprocess.Popen[bytes]) -> None:
    if process.poll() is None:
        os.killpg(process.pid, signal.SIGKILL)
        process.wait(60)


def network_steps(name: str, address: str) -> list[list[Word]]:
    """The commands that connect a new network namespace to the bridge of the calling thread."""
    host = f"/proc/{threading.get_native_id()}/ns/net"
    peer = f"veth{address.rpartition('.')[2]}"
    return [["hostname", name],
            ["ip", "link", "add", "eth0", "type", "veth", "peer", "name", peer, "netns", host],
            ["nsenter", f"--net={host}", "ip", "link", "set", peer, "master", "containers", "up"],
            ["ip", "address", "add", f"{address}/24", "dev", "eth0"],
            ["ip", "link", "set", "eth0", "up"],
            ["ip", "link", "set", "lo", "up"]]


def mount_steps(root: Path, mounts: Mapping[str, Path], read_only: bool) -> list[list[Word]]:
    """Makes the mount points, and returns the commands that mount."""
    steps: list[list[Word]] = [["mount", "--bind", root, root],
                               ["mount", "-t", "proc", "proc", root / "proc"]]
    devices = {f"/dev/{name}": Path("/dev", name) for name in DEVICES}
    for path, source in {**devices, **mounts}.items():
        point = Path(f"{root}{path}")
        if source.is_dir():
            point.mkdir(parents=True, exist_ok=True)
        else:
            point.touch()
        steps.append(["mount", "--bind", source, point])
    if read_only:
        steps.append(["mount", "-o", "remount,bind,ro", root])
    return steps
