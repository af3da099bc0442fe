"""Clients that send and consume during a test, and then demand all that was acknowledged."""

import contextlib
import pathlib
import subprocess
from collections.abc import Iterator

from lib import servers, suites
from lib.groups import Group, wait_for


class Sender:
    """A program that writes a line `acked …` for each SEND_OK into a file, or another `word`."""

    def __init__(self, name: str, process: subprocess.Popen[bytes], file: pathlib.Path,
                 word: bytes = b"acked "):
        self.name, self.process, self.word = name, process, word
        self.lines = file.open("rb")
        self.waits: list[float] = []

    def acked(self) -> bool:
        """Since the last call."""
        if self.process.poll() is not None:
            raise servers.Trouble(f"{self.name} has ended with {self.process.returncode}")
        return self.word in self.lines.read()

    def await_acks(self) -> None:
        self.acked()
        wait_for(f"an acknowledgement for {self.name}", self.acked)


@contextlib.contextmanager
def our_load(group: Group) -> Iterator[Sender]:
    """In the end everything that was acknowledged is demanded."""
    history = group.directory / "history"
    history.touch()
    common = ["--namesrv", group.address, "--topic", "failover"]
    process = subprocess.Popen([group.binaries / "record_history", *common, "--window", "4",
                                "--size", "100", "--out", history])
    try:
        sender = Sender("our client", process, history)
        sender.await_acks()
        yield sender
        process.terminate()
        if process.wait(300) != 0:
            raise servers.Trouble(f"record_history ended with {process.returncode}")
    finally:
        process.kill()
    subprocess.run([group.binaries / "judge_history", *common, "--history", history], check=True)


@contextlib.contextmanager
def apache_load(group: Group, client: str) -> Iterator[list[Sender]]:
    suite = suites.SUITES[client]
    suite.build()
    acks = group.directory / "acks"
    program = ([*suite.command(), "--failover"] if client == "go"
               else [*suite.command()[:-1], "interop.FailoverClient"])
    with acks.open("wb") as output:
        process = subprocess.Popen([*program, "--namesrv", group.address, "--topic-prefix", client],
                                   stdin=subprocess.PIPE, stdout=output)
    try:
        both = [Sender(f"the producer of {client}", process, acks),
                Sender(f"the consumer of {client}", process, acks, b"consumed ")]
        for sender in both:
            sender.await_acks()
        yield both
        process.communicate(timeout=300)
    finally:
        process.kill()
    verdict = "\n".join(line for line in acks.read_text().splitlines()
                        if not line.startswith(("acked ", "consumed ", "again ", "stopped")))
    print(verdict)
    if process.returncode != 0:
        raise servers.Trouble(verdict)
