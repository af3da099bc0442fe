"""Starts and stops clusters of one NameServer and one broker for tests and measurements.

Ours are processes of a build directory; Apache's are started by tools/interop/java_servers.sh.
Ready means, for both, that the NameServer knows the broker.
"""

import itertools
import json
import os
import pathlib
import signal
import socket
import struct
import subprocess
import sys
import time

ROOT = pathlib.Path(__file__).resolve().parents[2]
READY_SECONDS = 90


class Trouble(Exception):
    """A server does not start, or has died."""


class OurServers:
    """Linux may share the processors between sessions first. A server with `own_session` does not
    compete with each thread of its clients, and gets no signal that is meant for the caller.
    """
    name = "ours"

    def __init__(self, directory, binaries, broker_keys=None, own_session=False):
        self.own_session = own_session
        self.directory, self.binaries = pathlib.Path(directory), pathlib.Path(binaries)
        self.directory.mkdir(parents=True, exist_ok=True)
        self.namesrv_port, self.broker_port = free_ports()
        self.address = f"127.0.0.1:{self.namesrv_port}"
        self.namesrv = self.broker = None
        self.filter_servers = []
        write_properties(self.directory / "namesrv.conf", {
            "listenPort": self.namesrv_port, "kvConfigPath": self.directory / "kvConfig.json"})
        write_properties(self.directory / "broker.conf", {
            "brokerName": "broker-a", "brokerIP1": "127.0.0.1", "listenPort": self.broker_port,
            "namesrvAddr": self.address, "storePathRootDir": self.directory / "store",
            **(broker_keys or {})})

    def start(self):
        """Starts both; returns the seconds until they are ready."""
        begin = time.monotonic()
        self.namesrv = self.launch("mqnamesrv", "namesrv.conf")
        self.start_broker()
        return time.monotonic() - begin

    def start_broker(self):
        """Starts the broker; returns once the NameServer knows it."""
        self.broker = self.launch("mqbroker", "broker.conf")
        try:
            await_route(self.address, lambda: not self.dead())
        except Trouble:
            for log in sorted(self.directory.glob("*.log")):
                print(f"{log}:\n{log.read_text(errors='replace')[-2000:]}", file=sys.stderr)
            raise

    def start_filter_server(self):
        """Starts one more; it is in routes a moment later."""
        self.filter_servers.append(self.launch("mqfiltersrv", "broker.conf"))
        return self.filter_servers[-1]

    def launch(self, program, config):
        output = (self.directory / f"{program}.log").open("a")
        with output:
            try:
                return subprocess.Popen([self.binaries / program, "-c", self.directory / config],
                                        stdin=subprocess.DEVNULL, stdout=output, stderr=output,
                                        start_new_session=self.own_session)
            except OSError as error:
                raise Trouble(f"{program}: {error}") from error

    def dead(self):
        return [str(process.args[0]) for process in (self.namesrv, self.broker)
                if process and process.poll() is not None]

    def pids(self):
        return {"namesrv": self.namesrv.pid, "broker": self.broker.pid}

    def kill_broker(self):
        """SIGKILL; returns when the process is gone."""
        self.broker.kill()
        self.broker.wait()

    def kill_starting_broker(self, share):
        """Starts the broker and kills it after `share`, below 1, of the time that a start takes."""
        self.broker = self.launch("mqbroker", "broker.conf")
        time.sleep(share * 0.1)
        self.kill_broker()

    def signal_broker(self, number):
        self.broker.send_signal(number)

    def stop(self):
        processes = (*self.filter_servers, self.broker, self.namesrv)
        running = [process for process in processes if process and process.poll() is None]
        stop_all(running, seconds=20)
        failed = [f"{process.args[0]} ended with {process.returncode}"
                  for process in running if process.returncode != 0]
        if failed:
            raise Trouble("; ".join(failed))


class JavaServers:
    name = "java"
    script = ROOT / "tools" / "interop" / "java_servers.sh"

    def __init__(self, directory, broker_keys=None, more=()):
        """`more`: further options of the script."""
        self.directory = pathlib.Path(directory)
        self.namesrv_port, self.broker_port = free_ports()
        self.address = f"127.0.0.1:{self.namesrv_port}"
        self.keys, self.more = broker_keys or {}, more

    def launch(self, errors=None, command="start"):
        """Returns the script, which ends once they are ready."""
        settings = [word for key, value in self.keys.items()
                    for word in ("--set", f"{key}={value}")]
        return subprocess.Popen(
            [self.script, command, "--dir", self.directory,
             "--namesrv-port", str(self.namesrv_port), "--broker-port", str(self.broker_port),
             *settings, *self.more], stdout=subprocess.DEVNULL, stderr=errors)

    def start(self):
        begin = time.monotonic()
        script = self.launch()
        # The script itself waits for a line in a log, which comes a little later.
        await_route(self.address, lambda: script.poll() in (None, 0))
        ready = time.monotonic() - begin
        if script.wait() != 0:
            raise Trouble("Java's servers don't start")
        return ready

    def pids(self):
        return {name: int((self.directory / f"{name}.pid").read_text())
                for name in ("namesrv", "broker")}

    def dead(self):
        return [f"{name} of Java" for name, pid in self.pids().items()
                if not pathlib.Path(f"/proc/{pid}").exists()]

    def stop(self):
        subprocess.run([self.script, "stop", "--dir", self.directory], check=False)


class JavaBroker(OurServers):
    """Apache's broker, and our NameServer."""
    name = "java"

    def __init__(self, directory, binaries, broker_keys=None):
        super().__init__(directory, binaries)
        self.java = JavaServers(directory, broker_keys, ("--namesrv", self.address))
        self.java.address = self.address

    def start_broker(self):
        self.java.start()

    def kill_starting_broker(self, share):
        script = self.java.launch(errors=subprocess.DEVNULL)
        time.sleep(share * 5)
        self.signal_broker(signal.SIGKILL)
        script.wait()

    def signal_broker(self, number):
        os.kill(int((self.directory / "broker.pid").read_text()), number)

    def kill_broker(self):
        self.signal_broker(signal.SIGKILL)
        self.java.stop()

    def stop(self):
        self.java.stop()
        super().stop()


class RunningServers:
    """A cluster that somebody else started and will stop."""
    name = "running"

    def __init__(self, address):
        self.address = address

    def start(self):
        await_route(self.address, lambda: True)

    def dead(self):
        return []

    def stop(self):
        pass


def stop_all(processes, seconds):
    """Stops one after the other, and kills one that takes longer. Raises only when all are gone."""
    killed = []
    for process in processes:
        process.terminate()
        try:
            process.wait(seconds)
        except subprocess.TimeoutExpired:
            process.kill()
            process.wait()
            killed.append(f"{process.args[0]} does not stop")
    if killed:
        raise Trouble("; ".join(killed))


def await_route(address, alive):
    """Waits until the NameServer can tell where to create topics."""
    deadline = time.monotonic() + READY_SECONDS
    while True:
        try:
            if ask_route(address, "TBW102") == 0:
                return
        except (OSError, struct.error, ValueError, KeyError):
            pass
        if not alive() or time.monotonic() > deadline:
            raise Trouble(f"no broker is known at {address}")
        time.sleep(0.005)


def ask_route(address, topic):
    """Returns the response code to GET_ROUTEINFO_BY_TOPIC (105)."""
    return ask(address, 105, topic=topic)["code"]


def ask(address, code, **fields):
    """Returns the header of the answer to a request without a body."""
    return exchange(address, code, b"", **fields)[0]


def exchange(address, code, body, **fields):
    """Returns header and body of the answer to a request."""
    with connect(address) as stream:
        stream.sendall(frame(code, body, fields))
        return read_frame(stream.makefile("rb"))


def connect(address, timeout=5):
    host, port = address.rsplit(":", 1)
    return socket.create_connection((host, int(port)), timeout=timeout)


def frame(code, body, fields, flag=0):
    """Returns the bytes of a request."""
    header = json.dumps({"code": code, "flag": flag, "language": "PYTHON", "opaque": 1,
                         "version": 0, "serializeTypeCurrentRPC": "JSON",
                         "extFields": fields}, separators=(",", ":")).encode()
    return struct.pack(">ii", 4 + len(header) + len(body), len(header)) + header + body


def read_frame(file):
    """Returns header and body of the next command."""
    length, header_length = struct.unpack(">ii", file.read(8))
    rest = file.read(length - 4)
    return json.loads(rest[:header_length & 0xffffff]), rest[header_length & 0xffffff:]


def memory_kib(pid, key):
    """VmRSS (now) or VmHWM (the most there was) of a process."""
    for line in pathlib.Path(f"/proc/{pid}/status").read_text().splitlines():
        if line.startswith(key + ":"):
            return int(line.split()[1])
    return 0


def write_properties(path, properties):
    path.write_text("".join(f"{key}={value}\n" for key, value in properties.items()))


def free_ports():
    """A port for the NameServer, and one for a broker, which takes three: -2, 0 and +1.

    No other caller gets them while this process lives, even if no server listens there.
    """
    for _ in range(1200):
        base = 20000 + next(_groups_of_ports) % 1200 * 10
        if reserve(base) and all(map(is_free, (base, base + 3, base + 5, base + 6))):
            return base, base + 5
    raise Trouble("no free ports")


_groups_of_ports = itertools.count(os.getpid() % 1000)
_reservations: list[socket.socket] = []


def reserve(port):
    """An abstract socket's name belongs to one process, and is free again when that ends."""
    reservation = socket.socket(socket.AF_UNIX)
    try:
        reservation.bind(f"\0rocketmq-cpp-ports-{port}")
    except OSError:
        reservation.close()
        return False
    _reservations.append(reservation)
    return True


def is_free(port):
    with socket.socket() as probe:
        try:
            probe.bind(("127.0.0.1", port))
        except OSError:
            return False
    return True
