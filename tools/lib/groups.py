"""A NameServer and the brokers of one name as processes.

They are a DLedger group, a pair with its controllers, or a master and its slaves.
"""

import contextlib
import json
import pathlib
import struct
import subprocess
import time
from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, TypeVar

from lib import servers

T = TypeVar("T")
Keys = Mapping[str, object]
UPDATE_BROKER_CONFIG, GET_BROKER_RUNTIME_INFO = 25, 28
GET_ROUTEINFO_BY_TOPIC, GET_BROKER_HA_STATUS, GET_SYNC_STATE_DATA = 105, 907, 1006
SMALL_FILES = {"mappedFileSizeCommitLog": 8 << 20, "mappedFileSizeConsumeQueue": 20 * 5000,
               "maxHashSlotNum": 100_000, "maxIndexNum": 400_000}
# Each connection moves to a network thread, of which a small machine has none by default.
THREAD_KEYS = {"serverSelectorThreads": 2, "serverSelectorAfter": 0}


def wait_for(what: str, look: Callable[[], T | None], seconds: float = 90,
             pause: float = 0.02) -> T:
    """Returns the first true result of `look`."""
    deadline = time.monotonic() + seconds
    while not (found := look()):
        if time.monotonic() > deadline:
            raise servers.Trouble(f"after {seconds} s: not yet {what}")
        time.sleep(pause)
    return found


def log_of(store: pathlib.Path) -> bytes:
    """A store's CommitLog up to its last byte that is not 0."""
    files = sorted((store / "commitlog").glob("[0-9]*"))
    return b"".join(file.read_bytes() for file in files).rstrip(b"\0")


def expect_equal_logs(*stores: pathlib.Path) -> None:
    def equal() -> int:
        try:
            first = log_of(stores[0])
            return len(first) if all(log_of(store) == first for store in stores[1:]) else 0
        except FileNotFoundError:  # A broker has removed a file meanwhile.
            return 0
    print(f"{len(stores)} logs of {wait_for('equal logs', equal)} bytes are equal")


class Server:
    """A program with its file of settings, its log and its store in one directory."""

    def __init__(self, config: pathlib.Path, program: pathlib.Path, port: int):
        self.config, self.directory, self.name = config, config.parent, config.parent.name
        self.program, self.port = program, port
        self.address, self.store = f"127.0.0.1:{port}", self.directory / "store"
        self.process: subprocess.Popen[bytes] | None = None
        self.directory.mkdir(parents=True, exist_ok=True)

    def start(self) -> None:
        self.process = launch(self.program, self.config)

    def give_disk(self, mib: int) -> None:
        """Each start mounts an empty tmpfs as the store, in a namespace of its own."""
        self.store.mkdir()
        script = self.directory / "on-a-small-disk"
        script.write_text("#!/usr/bin/env -S unshare --map-root-user --mount sh\n"
                          f"mount -t tmpfs -o size={mib}m small '{self.store}' &&\n"
                          f"exec '{self.program}' \"$@\"\n")
        script.chmod(0o755)
        self.program = script

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self) -> None:
        """In order, as SIGTERM asks for it."""
        if self.process:
            self.process.terminate()
            if self.process.wait(60) != 0:
                raise servers.Trouble(f"{self.name} has ended with {self.process.returncode}")

    def expect_running(self) -> None:
        if self.process and self.process.poll() is not None:
            raise servers.Trouble(f"{self.name} has ended with {self.process.returncode}")

    def output(self) -> str:
        """What it has logged, in all of its starts."""
        return self.config.with_suffix(".log").read_text(errors="replace")


class Member(Server):
    """One broker. It also takes the ports two below and one above its own."""

    def __init__(self, directory: pathlib.Path, program: pathlib.Path, port: int):
        super().__init__(directory / "broker.conf", program, port)
        self.keys: Keys = {}

    def configure(self, keys: Keys) -> None:
        self.keys = keys
        servers.write_properties(self.config, {
            "brokerName": "broker-a", "brokerIP1": "127.0.0.1", "listenPort": self.port,
            "storePathRootDir": self.store, **keys})

    def status(self) -> dict[str, Any]:
        """What `mqadmin haStatus` shows; empty if it does not answer."""
        try:
            return dict(json.loads(servers.exchange(self.address, GET_BROKER_HA_STATUS, b"")[1]))
        except (OSError, struct.error, ValueError):
            return {}

    def facts(self) -> dict[str, str]:
        """What `mqadmin brokerStatus` shows."""
        _, facts = servers.exchange(self.address, GET_BROKER_RUNTIME_INFO, b"")
        return dict(json.loads(facts)["table"])

    def dledger_members(self) -> str:
        return self.facts()["dLegerMembers"]

    def leads(self, replicas: int) -> bool:
        status = self.status()
        return bool(status.get("master")) and status["inSyncSlaveNums"] >= replicas

    def update(self, key: str, value: object) -> None:
        answer, _ = servers.exchange(self.address, UPDATE_BROKER_CONFIG, f"{key}={value}".encode())
        if answer["code"] != 0:
            raise servers.Trouble(f"{self.name}: {key}={value}: {answer.get('remark')}")


def in_sync_ids(controller: str) -> dict[str, int]:
    """The ids of the living brokers in sync, by address. Empty if the controller gives none."""
    try:
        _, body = servers.exchange(controller, GET_SYNC_STATE_DATA, b'["broker-a"]')
        replicas = json.loads(body)["replicasInfoTable"]["broker-a"]["inSyncReplicas"]
    except (OSError, struct.error, ValueError, KeyError):
        return {}
    return {each["brokerAddress"]: each["brokerId"] for each in replicas if each["alive"]}


def others(members: list[Member], one: Member) -> list[Member]:
    return [member for member in members if member is not one]


def peers_text(members: list[Member]) -> str:
    return ";".join(f"{member.name}-127.0.0.1:{member.port + 1}" for member in members)


def launch(program: pathlib.Path, config: pathlib.Path) -> subprocess.Popen[bytes]:
    with config.with_suffix(".log").open("a") as output:
        return subprocess.Popen([program, "-c", config], stdin=subprocess.DEVNULL, stdout=output,
                                stderr=output, start_new_session=True)


class Group:
    """Use it in a `with`, which starts the NameServer and in the end stops all."""

    def __init__(self, directory: pathlib.Path, binaries: pathlib.Path, namesrv_port: int,
                 ports: list[int]):
        self.directory, self.binaries, self.namesrv_port = directory, binaries, namesrv_port
        self.address = f"127.0.0.1:{namesrv_port}"
        self.members = [Member(directory / f"n{i}", binaries / "mqbroker", port)
                        for i, port in enumerate(ports)]
        self.controllers: list[Server] = []

    def __enter__(self) -> "Group":
        self.start_namesrv()
        return self

    def start_namesrv(self, keys: Keys | None = None) -> None:
        config = self.directory / "namesrv.conf"
        servers.write_properties(config, {"listenPort": self.namesrv_port,
                                          "kvConfigPath": self.directory / "kvConfig.json",
                                          **(keys or {})})
        self.namesrv = launch(self.binaries / "mqnamesrv", config)

    def __exit__(self, *_: object) -> None:
        started = [each.process for each in (*self.members, *self.controllers) if each.process]
        servers.stop_all([*started, self.namesrv], seconds=60)

    @contextlib.contextmanager
    def another(self, name: str) -> Iterator["Group"]:
        """Yields three more brokers of this NameServer. The caller gives them a brokerName."""
        other = Group(self.directory / name, self.binaries, self.namesrv_port,
                      [servers.free_ports()[1] for _ in range(3)])
        other.namesrv = self.namesrv
        try:
            yield other
        finally:
            servers.stop_all([each.process for each in other.members if each.process], seconds=60)

    def start_dledger(self, keys: Keys) -> list[Member]:
        """Of the first three members."""
        founders = self.members[:3]
        for member in founders:
            self.start_among(founders, member, keys)
        return founders

    def start_among(self, peers: list[Member], member: Member, keys: Keys) -> None:
        member.configure({"namesrvAddr": self.address, "enableDLegerCommitLog": "true",
                          "dLegerPeers": peers_text(peers), "dLegerSelfId": member.name, **keys})
        member.start()

    def start_controllers(self, ports: Sequence[int] = (), program: str = "mqcontroller") -> None:
        """By default three, on free ports. The program may also be mqnamesrv."""
        ports = ports or [servers.free_ports()[0] for _ in range(3)]
        self.controllers = [
            Server(self.directory / f"c{i}" / "controller.conf", self.binaries / program, port)
            for i, port in enumerate(ports)]
        peers = ";".join(f"{each.name}-{each.address}" for each in self.controllers)
        for controller in self.controllers:
            keys: dict[str, object] = {
                "controllerDLegerGroup": "group1", "controllerDLegerPeers": peers,
                "controllerDLegerSelfId": controller.name, "controllerStorePath": controller.store}
            if program == "mqnamesrv":
                keys |= {"enableControllerInNamesrv": "true", "listenPort": servers.free_ports()[0],
                         "kvConfigPath": controller.directory / "kvConfig.json"}
            servers.write_properties(controller.config, keys)
            controller.start()

    def start_controlled(self, member: Member, keys: Keys) -> None:
        member.configure({"namesrvAddr": self.address, "enableControllerMode": "true",
                          "controllerAddr": ";".join(each.address for each in self.controllers),
                          **keys})
        member.start()

    def start_controller_pair(self, keys: Keys) -> list[Member]:
        """Of the first two members. It starts three controllers, unless the group has some."""
        if not self.controllers:
            self.start_controllers()
        for member in self.members[:2]:
            self.start_controlled(member, keys)
        return self.members[:2]

    def controlled_master(self, members: list[Member]) -> Member:
        """Waits until the master and each controller have these members in sync, and no other."""
        addresses = {member.address for member in members}
        wait_for(f"{len(members)} brokers in sync at each controller", lambda: all(
            in_sync_ids(controller.address).keys() == addresses for controller in self.controllers))
        return self.master(replicas=len(members) - 1)

    def start_as(self, number: int, role: str, keys: Keys) -> Member:
        member = self.members[number]
        member.configure({"namesrvAddr": self.address, "brokerRole": role,
                          "brokerId": number + 1 if role == "SLAVE" else 0, **keys})
        member.start()
        return member

    def master(self, replicas: int) -> Member:
        """Waits for a master that has so many replicas."""
        def look() -> Member | None:
            if self.namesrv.poll() is not None:
                raise servers.Trouble(f"the NameServer has ended: {self.directory}/namesrv.log")
            return next((member for member in self.members if member.leads(replicas)), None)
        found = wait_for(f"a master with {replicas} replicas; logs: {self.directory}", look)
        servers.await_route(self.address, lambda: True)
        wait_for(f"a route to {found.name}", lambda: self.routes_to(found))
        return found

    def routes_to(self, master: Member, topic: str = "TBW102") -> bool:
        _, route = servers.exchange(self.address, GET_ROUTEINFO_BY_TOPIC, b"", topic=topic)
        return f"0:{master.address}".encode() in route.replace(b'"', b"")


def new_group(directory: pathlib.Path, binaries: pathlib.Path) -> Group:
    """With four members, on free ports."""
    ports = [servers.free_ports() for _ in range(4)]
    return Group(directory, binaries, ports[0][0], [pair[1] for pair in ports])


@contextlib.contextmanager
def running_console(binaries: pathlib.Path, namesrv: str,
                    directory: pathlib.Path) -> Iterator[tuple[int, int]]:
    """Runs a Console on loopback; yields its port and its process id."""
    port = servers.free_ports()[0]
    with subprocess.Popen([binaries / "mqconsole", "-n", namesrv, "-l", str(port),
                           "--data", directory], stdout=subprocess.PIPE,
                          stderr=subprocess.DEVNULL) as console:
        try:
            if console.stdout is None or not console.stdout.readline():
                raise servers.Trouble("mqconsole does not start")
            yield port, console.pid
        finally:
            console.terminate()
