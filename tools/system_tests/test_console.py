"""Runs the browser tests of the Console's pages. Each file of console/ is a case."""

import contextlib
import fcntl
import os
import signal
import subprocess
from pathlib import Path

import pytest

from lib import deployments

FOLDER = Path(__file__).resolve().parent / "console"
RUN = FOLDER / "run"


class NodePackages:
    def build(self) -> None:
        with RUN.open() as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            subprocess.run([RUN, "--install"], check=True, timeout=900)


pytestmark = pytest.mark.clients(NodePackages())


def case_of(file: Path) -> object:
    """The Java program is built first, because Maven cannot download in the test's own network."""
    has_java = '"./consumers.js"' in file.read_text()
    return pytest.param(file, id=file.stem,
                        marks=[pytest.mark.clients(deployments.JAVA)] if has_java else [])


@pytest.mark.own_network  # The files have fixed ports.
@pytest.mark.seconds(60)
@pytest.mark.parametrize("file", [case_of(file) for file in sorted(FOLDER.glob("*_test.js"))])
def test_the_pages_work_in_chromium(file: Path, binaries: Path) -> None:
    with subprocess.Popen([RUN, "--test-reporter=spec", file.name], process_group=0,
                          env={**os.environ, "BIN": str(binaries)}) as node:
        try:
            assert node.wait() == 0
        finally:
            with contextlib.suppress(ProcessLookupError):
                os.killpg(node.pid, signal.SIGTERM)  # Node and the servers that it has started.


def test_the_pages_and_their_tests_are_formatted() -> None:
    assert subprocess.run([RUN, "--check-format"], check=False).returncode == 0
