"""Starts and stops the peers of tools/bench: one or three NATS servers, or one Kafka broker.

tools/bench_peers/install puts them into build/peers.
"""

import pathlib
import socket
import subprocess
import time

from benchmarks.setups import USER
from lib import certificates, servers

HOME = servers.ROOT / "build" / "peers"

# What a reader of the table has to know.
CLIENTS = "The client in the table is ours. In all rows NATS has nats.go, and Kafka has franz-go."
UNFAIR = """\
- Kafka's client joins the messages in flight into batches, and its server works for each batch.
  NATS and ours get a request for each message, but for our rows with auto_batch. Ours works once
  for the sends of one read.
- Kafka is not measured with replicas: three JVMs never warm up on two processors. The client of
  NATS is connected to its stream's leader, as ours is to the master.
- Ours indexes each message by its id, and checks each one that it reads from a file. Kafka hands
  its files to the socket unread.
- The reader of ours is a group that commits offsets. Those of the peers acknowledge nothing,
  except in production. Ours reads 4 queues, as it has one pull at a time for each; the peers read
  one stream or partition.
- In production, ours checks a signature and the user's policies for each request. NATS checks a
  password once for each connection. Its consumer is durable, has three replicas, is read at its
  leader, and acknowledges once for 1,024 messages. mqbench has one thread, and Go uses all cores.
- A backlog of ours is spread over --backlog-queues queues, and that of NATS is one stream. The
  servers' CPU for its read includes that for the sends meanwhile.
- Each has its own client (C++ for ours, Go for the peers), on the same processors as the server.
  A rate may be the client's limit; the server's CPU is not.
- Our rows with the client "raw" bypass the client library. The peers' loads always use theirs.
- Kafka is also its controller; our NameServer is counted with our broker. Kafka's heap is 1 GiB,
  as its start script has it, and its compiler may still be at work after the warm-up.
- Without a sync, all three answer once the message is in the page cache. NATS can answer earlier
  (persist_mode async), and then loses acknowledged messages with its process: that is not used."""


class Peer:
    """A server in a directory of its own. With `synced` it syncs a message before it answers."""

    name = ""
    program = HOME

    def __init__(self, directory: pathlib.Path, synced: bool) -> None:
        self.directory, self.synced = directory, synced
        self.port, self.second_port = servers.free_ports()
        self.address = f"127.0.0.1:{self.port}"
        self.log = directory / "server.log"
        self.process: subprocess.Popen[bytes] | None = None

    @classmethod
    def installed(cls) -> bool:
        return cls.program.exists() and (HOME / "peerbench").exists()

    def prepare(self) -> list[str | pathlib.Path]:
        """Writes the configuration; returns the server's command."""
        raise NotImplementedError

    def start(self) -> float:
        """Returns the seconds until it takes connections."""
        self.directory.mkdir(parents=True)
        command = self.prepare()
        begin = time.monotonic()
        with self.log.open("a") as log:
            self.process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=log,
                                            stderr=log)
        while self.process.poll() is None and time.monotonic() < begin + servers.READY_SECONDS:
            with socket.socket() as probe:
                if probe.connect_ex(("127.0.0.1", self.port)) == 0:
                    return time.monotonic() - begin
            time.sleep(0.005)
        raise servers.Trouble(f"{self.name} does not start:\n{self.log.read_text()[-2000:]}")

    def pids(self) -> dict[str, int]:
        return {self.name: self.process.pid} if self.process else {}

    def load_command(self) -> list[str | pathlib.Path]:
        return [HOME / "peerbench", "--peer", self.name, "--address", self.address]

    def stop(self) -> None:
        """By a kill: nothing reads its directory again."""
        if self.process:
            self.process.kill()
            self.process.wait()


class Nats(Peer):
    name = "nats"
    program = HOME / "nats-server"
    more = ""  # further lines of the configuration
    cache_seconds = 12  # It keeps a block of its log in its own memory for 10 s after the last use.

    def prepare(self) -> list[str | pathlib.Path]:
        config = self.directory / "nats.conf"
        sync = "sync_interval: always" if self.synced else ""
        config.write_text(f'listen: "{self.address}"\n'
                          f'jetstream {{\nstore_dir: "{self.directory}"\n{sync}\n}}\n'
                          f"{self.more}")
        return [self.program, "-c", config]

    def log_files(self) -> tuple[list[pathlib.Path], int]:
        """The files with the messages of its only stream, and their size."""
        files = sorted(self.directory.glob("jetstream/$G/streams/*/msgs/*.blk"),
                       key=lambda file: int(file.stem))
        return files, sum(file.stat().st_size for file in files)


class NatsCluster(Peer):
    """Three servers, each with a replica of the stream."""

    name = Nats.name
    program = Nats.program
    cache_seconds = Nats.cache_seconds

    def __init__(self, directory: pathlib.Path, synced: bool = False) -> None:
        super().__init__(directory, synced)
        self.members = [Nats(directory / f"n{i}", synced) for i in range(3)]
        self.address = ",".join(member.address for member in self.members)

    def start(self) -> float:
        for member in self.members:
            member.more = self.configuration_of(member, "", "")
        return sum(member.start() for member in self.members)

    def configuration_of(self, member: Nats, security: str, login: str) -> str:
        """The lines `security` apply to clients and routes. `login` is that part of a URL."""
        routes = ", ".join(f'"nats://{login}127.0.0.1:{each.second_port}"' for each in self.members)
        return (f"server_name: {member.directory.name}\n{security}"
                f'cluster {{\nname: bench\nlisten: "127.0.0.1:{member.second_port}"\n'
                f"routes: [{routes}]\n{security}}}\n")

    def pids(self) -> dict[str, int]:
        return {each.directory.name: each.process.pid for each in self.members if each.process}

    def load_command(self) -> list[str | pathlib.Path]:
        return [*super().load_command(), "--replicas", str(len(self.members))]

    def log_files(self) -> tuple[list[pathlib.Path], int]:
        """Of one replica."""
        return self.members[0].log_files()

    def stop(self) -> None:
        for member in self.members:
            member.stop()


class ProductionNats(NatsCluster):
    """With TLS and a user, for clients and routes. Its consumers are durable, and acknowledge."""

    def start(self) -> float:
        self.directory.mkdir(parents=True)
        self.authority = certificates.Authority(self.directory).certificate
        security = (f'tls {{\ncert_file: "{self.directory / "server.pem"}"\n'
                    f'key_file: "{self.directory / "server.key"}"\n'
                    f'ca_file: "{self.authority}"\ntimeout: 30\n}}\n'
                    f'authorization {{\nuser: {USER.name}\npassword: "{USER.secret}"\n}}\n')
        for member in self.members:
            member.more = self.configuration_of(member, security, f"{USER.name}:{USER.secret}@")
        return sum(member.start() for member in self.members)

    def load_command(self) -> list[str | pathlib.Path]:
        return [*super().load_command(), "--authority", self.authority, "--user", USER.name,
                "--password", USER.secret, "--acknowledge"]


class Kafka(Peer):
    name = "kafka"
    program = HOME / "kafka"

    def prepare(self) -> list[str | pathlib.Path]:
        config = self.directory / "server.properties"
        controller = f"127.0.0.1:{self.second_port}"
        servers.write_properties(config, {
            "process.roles": "broker,controller", "node.id": 1,
            "listeners": f"PLAINTEXT://{self.address},CONTROLLER://{controller}",
            "controller.listener.names": "CONTROLLER",
            "controller.quorum.voters": f"1@{controller}",
            "log.dirs": self.directory / "data",
            # One partition has the largest batches, and one file to sync.
            "num.partitions": 1,
            "socket.send.buffer.bytes": -1, "socket.receive.buffer.bytes": -1,
            **({"log.flush.interval.messages": 1} if self.synced else {})})
        java: list[str | pathlib.Path] = ["java", "-Xms1g", "-Xmx1g", "-XX:+UseG1GC",
                                          "-XX:MaxGCPauseMillis=20", "-cp", self.program / "*"]
        made = subprocess.run([*java, "kafka.tools.StorageTool", "format", "--config", config,
                               "--cluster-id", "AAAAAAAAAAAAAAAAAAAAAg"],
                              capture_output=True, text=True, check=False)
        if made.returncode != 0:
            raise servers.Trouble(f"Kafka's directory can't be made:\n{made.stdout}{made.stderr}")
        return [*java, "kafka.Kafka", config]


KINDS = (Nats, Kafka)
