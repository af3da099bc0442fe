"""A proxy as a process on loopback: ours, or Apache's in cluster mode."""

import json
import pathlib
import socket
import subprocess
from collections.abc import Mapping, Sequence

from lib import servers
from lib.groups import wait_for

Command = Sequence[str | pathlib.Path]
# Without the first, Apache's proxy needs an interface beside loopback. With the default of the
# second, 20 s pass before a broker can check a new producer's transactions.
APACHE_KEYS = {"localServeAddr": "127.0.0.1", "transactionHeartbeatPeriodSecond": 1}


class Proxy:
    """`command` takes the flags of Apache's mqproxy. `keys` are added to rmq-proxy.json."""

    def __init__(self, directory: pathlib.Path, command: Command, namesrv: str,
                 keys: Mapping[str, object] | None = None):
        self.name, self.log = directory.name, directory / "proxy.log"
        self.grpc_port, self.remoting_port = servers.free_ports()
        self.grpc, self.remoting = f"127.0.0.1:{self.grpc_port}", f"127.0.0.1:{self.remoting_port}"
        config = directory / "rmq-proxy.json"
        self.command: Command = [*command, "-n", namesrv, "-pc", config]
        self.process: subprocess.Popen[bytes] | None = None
        directory.mkdir(parents=True, exist_ok=True)
        config.write_text(json.dumps({
            "rocketMQClusterName": "DefaultCluster", "remotingAccessAddr": "127.0.0.1",
            "grpcServerPort": self.grpc_port, "remotingListenPort": self.remoting_port,
            **(keys or {})}))

    def start(self, own_session: bool = False) -> None:
        """Returns once both ports accept connections. `own_session` is that of OurServers."""
        with self.log.open("a") as output:
            try:
                self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL,
                                                stdout=output, stderr=output,
                                                start_new_session=own_session)
            except OSError as error:
                raise servers.Trouble(f"{self.name}: {error}") from error
        wait_for(f"the ports of {self.name}; see {self.log}", self.listens)

    def listens(self) -> bool:
        if self.dead():
            raise servers.Trouble(f"{self.name} has ended: {self.log.read_text()[-2000:]}")
        try:
            for port in (self.grpc_port, self.remoting_port):
                socket.create_connection(("127.0.0.1", port), timeout=5).close()
        except OSError:
            return False
        return True

    def dead(self) -> bool:
        return self.process is not None and self.process.poll() is not None

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()

    def stop(self) -> None:
        """In order, as SIGTERM asks for it."""
        if self.process and not self.dead():
            servers.stop_all([self.process], seconds=30)
            if self.process.returncode != 0:
                raise servers.Trouble(f"{self.name} has ended with {self.process.returncode}")


class ApacheProxy(Proxy):
    def __init__(self, directory: pathlib.Path, command: Command, namesrv: str):
        super().__init__(directory, command, namesrv, APACHE_KEYS)

    def stop(self) -> None:
        """It would wait 30 s for open calls."""
        self.kill()
