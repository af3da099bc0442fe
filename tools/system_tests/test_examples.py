"""Compiles and runs the examples of the manual as they stand in its pages. A section is a case.

The build of --bin needs the targets `installed` and `rmq-sim`. tools/lib/manual.py says how a page
marks its files, commands and output.

Each section runs in an empty directory, and in a network that has loopback alone. It gets the
servers of tools/run on their default ports, unless it starts a NameServer itself or runs `rmq-sim`.
A section that installs a package for tests finds the wheel and the jar in its directory instead.
"""

import argparse
import contextlib
import os
import re
import signal
import subprocess
import tempfile
import time
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from lib import manual, network, servers, suites, testing_packages

PAGES = {str(path.relative_to(servers.ROOT)): path.read_text()
         for path in [servers.ROOT / "README.md", *sorted(servers.ROOT.glob("docs/*.md"))]}
# The pages that have commands which this test does not run, and why. It still runs their
# transcripts.
NOT_RUN = {
    "README.md":
        "They build the project. CI itself runs tools/test, and `.ci/run debian13` runs tools/run.",
    "docs/installing.md":
        "They build packages, or need root or a container engine. The system tests `archive`, "
        "`packages` and `image` cover them, except for the calls of docker.",
    "docs/kubernetes.md":
        "They need a Kubernetes cluster. The system test `helm` covers the chart.",
    "docs/measurements.md":
        "They are benchmarks, which need an optimized build, an idle machine and many minutes.",
    "docs/quick-start.md":
        "They put a checkout's programs on the path and install its library. The fixture `prefix` "
        "does both for the build under test.",
}
COMMAND_SECONDS = 60
OWN_CLUSTER = re.compile(r"(^|[\s/])(mqnamesrv|mqstandalone|rmq-sim)(\s|$)")
TESTING_PACKAGE = re.compile(r"rocketmq[-_]cpp[-_]testing-")
STANDALONE = manual.Command(
    0, 'mqstandalone --example-topics --data "$HOME/data" 2> "$HOME/standalone.log" &',
    ["…", "…Ctrl-C…"])


class Shell:
    """One bash for all commands of a section, which share variables and jobs as a user's do."""

    def __init__(self, home: Path, environment: dict[str, str]) -> None:
        self.directory = home / "work"
        self.output, self.exit_code = home / "output", home / "exit_code"
        self.directory.mkdir()
        with self.output.open("a") as output:
            self.process = subprocess.Popen(
                ["bash", "-o", "pipefail"], cwd=self.directory, env=environment, text=True,
                stdin=subprocess.PIPE, stdout=output, stderr=output, start_new_session=True)

    def close(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.wait()

    def printed(self) -> str:
        return self.output.read_text(errors="replace")

    def wait_until(self, done: Callable[[], bool]) -> bool:
        deadline = time.monotonic() + COMMAND_SECONDS
        while not done():
            if time.monotonic() > deadline:
                return False
            time.sleep(0.02)
        return True

    def execute(self, text: str) -> int:
        """Returns the exit code."""
        assert self.process.stdin
        self.exit_code.write_text("")
        self.process.stdin.write(f"{{ {text}\n}} < /dev/null; echo $? > '{self.exit_code}'\n")
        self.process.stdin.flush()
        if not self.wait_until(lambda: self.exit_code.read_text().endswith("\n")):
            raise servers.Trouble(f"has not ended after {COMMAND_SECONDS} s:\n{self.printed()}")
        return int(self.exit_code.read_text())

    def run(self, command: manual.Command) -> None:
        self.output.write_text("")
        code = self.execute(f"{command.text} &" if command.interrupted else command.text)
        if command.interrupted or command.text.endswith("&"):
            self.wait_until(lambda: command.accepts(self.printed()))
        if code != command.exit_code or not command.accepts(self.printed()):
            shown = "".join(f"{line}\n" for line in command.output)
            raise servers.Trouble(f"the page has exit code {command.exit_code} and\n{shown}"
                                  f"the run has exit code {code} and\n{self.printed()}")
        if command.interrupted:
            self.execute("kill $! && wait $!")  # A job in the background ignores SIGINT.


@contextlib.contextmanager
def open_shell(prefix: Path) -> Iterator[Shell]:
    """`prefix` has the installed programs and library. Maven and pip find all that they need."""
    client_packages = next(suites.PythonSuite.out.glob("lib/*/site-packages"))
    pytest_packages = Path(pytest.__file__).parents[1]
    with tempfile.TemporaryDirectory() as directory:
        home = Path(directory)
        (home / ".mvn").mkdir()
        (home / ".mvn" / "maven.config").write_text("--offline\n")
        shell = Shell(home, {
            "HOME": str(home),
            "LANG": "C.UTF-8",
            "PATH": f"{prefix}/bin:{os.environ['PATH']}",
            "PKG_CONFIG_PATH": f"{prefix}/lib/pkgconfig",
            "PIP_NO_INDEX": "1",
            "PIP_DISABLE_PIP_VERSION_CHECK": "1",
            "PYTHONPATH": f"{client_packages}:{pytest_packages}",
            "PYTHONUNBUFFERED": "1",
            "rocketmq.log.root": str(home / "logs"),  # of Java's clients
        })
        try:
            yield shell
        finally:
            shell.close()


def sections_of(page: str) -> list[manual.Section]:
    try:
        return manual.read_sections(PAGES[page])
    except manual.PageError as error:
        raise servers.Trouble(f"{page}:{error}") from error


def run_section(page: str, section: manual.Section, prefix: Path, packages: list[Path]) -> None:
    own_cluster = any(OWN_CLUSTER.search(command.text) for command in section.commands)
    with open_shell(prefix) as shell:
        for package in packages:
            package.copy_into(shell.directory)  # Maven can't install it from a link.
        for step in section.steps if own_cluster or packages else [STANDALONE, *section.steps]:
            if isinstance(step, manual.File):
                path = shell.directory / step.name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(step.text)
                continue
            try:
                shell.run(step)
            except servers.Trouble as trouble:
                raise servers.Trouble(f"{page}:{step.line}: {step.text}\n{trouble}") from trouble


def fetch_jars(section: manual.Section, packages: list[Path]) -> None:
    """Fills Maven's cache once for each pom.xml, because the section itself has no network."""
    out = suites.BUILD / "examples" / section.title.replace(" ", "-")
    script = 'printf %s "$0" > pom.xml && '
    jars = [package for package in packages if package.suffix == ".jar"]
    if jars:
        script += 'mvn -B -q install:install-file -Dfile="$1" && '
    if any("mvn -q test" in command.text for command in section.commands):
        # Surefire fetches its runner for JUnit only when it has found a test class.
        script += ("mkdir -p src/test/java && "
                   "echo 'class EmptyTest {}' > src/test/java/EmptyTest.java && mvn -B -q test")
    else:
        script += "mvn -B -q dependency:copy-dependencies"
    for step in section.steps:
        if isinstance(step, manual.File) and step.name == "pom.xml":
            suites.build_once(out, [], ["sh", "-c", script, step.text, *jars], directory=out)


def name_of(page: str, section: manual.Section) -> str:
    return re.sub(r"\W+", "-", f"{Path(page).stem} {section.title}").strip("-").lower()


@pytest.fixture(scope="session")
def prefix(options: argparse.Namespace) -> Iterator[Path]:
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run(["cmake", "--install", options.bin.parent, "--prefix", directory],
                       stdout=subprocess.DEVNULL, check=True)
        # The archive has the simulator, but `cmake --install` leaves it out.
        Path(directory, "bin", "rmq-sim").symlink_to(options.bin.resolve() / "rmq-sim")
        yield Path(directory)


def test_each_page_is_run_whole_or_listed() -> None:
    errors = manual.coverage_errors(PAGES, NOT_RUN)
    assert not errors, "see NOT_RUN in test_examples.py:\n" + "\n".join(errors)


@pytest.mark.clients("grpcpython")
@pytest.mark.parametrize("page, section", [
    pytest.param(page, section, id=name_of(page, section))
    for page in PAGES for section in sections_of(page)])
def test_it_prints_what_the_page_shows(page: str, section: manual.Section, prefix: Path,
                                       binaries: Path) -> None:
    installs = any(TESTING_PACKAGE.search(command.text) for command in section.commands)
    packages = testing_packages.build(binaries) if installs else []
    fetch_jars(section, packages)
    with network.own_network():
        run_section(page, section, prefix, packages)
