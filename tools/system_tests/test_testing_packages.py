"""The packages for tests, beyond the examples of docs/testing-applications.md."""

import os
import subprocess
import sys
import tarfile
import textwrap
import zipfile
from pathlib import Path

import pytest

from lib import testing_packages
from lib.groups import wait_for


def install(wheel: Path, directory: Path) -> dict[str, str]:
    """Returns the environment of a process that uses the wheel, and keeps its files in tmp/."""
    subprocess.run([sys.executable, "-m", "pip", "install", "--quiet", "--no-index", "--no-deps",
                    "--no-compile", "--target", directory / "site", wheel], check=True)
    (directory / "tmp").mkdir()
    return {"PATH": os.environ["PATH"], "PYTHONPATH": str(directory / "site"),
            "TMPDIR": str(directory / "tmp")}


@pytest.fixture
def run_pytest(binaries, directory):
    environment = install(testing_packages.build(binaries)[0], directory)

    def run(source: str) -> str:
        (directory / "test_it.py").write_text(
            "import os, subprocess, pytest\n" + textwrap.dedent(source))
        return subprocess.run([sys.executable, "-m", "pytest", "-q", "--strict-markers"],
                              cwd=directory, env=environment, text=True, check=False,
                              stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout
    return run


def test_each_test_gets_a_new_broker_with_its_flags(run_pytest, directory):
    output = run_pytest("""
        def admin(line):
            return subprocess.getoutput("site/bin/mqadmin " + line)

        @pytest.mark.rmq_broker(
            "--topic orders:fifo:3 --consumer-group billing:fifo --broker-key maxMessageSize=9999")
        def test_with_flags(rmq_broker):
            assert admin("topicStatus -t orders").count("broker-a") == 3
            assert '"consumeMessageOrderly":true' in admin("getConsumerConfig -g billing --json")
            assert '"maxMessageSize":"9999"' in admin("getBrokerConfig -c DefaultCluster --json")

        def test_without(rmq_broker):
            topics = admin("topicList").split()
            assert "TBW102" in topics and "orders" not in topics
        """)
    assert "2 passed" in output, output
    assert list((directory / "tmp").iterdir()) == []


def test_wrong_flags_are_named(run_pytest):
    output = run_pytest("""
        @pytest.mark.rmq_broker("--topik orders")
        def test_flag(rmq_broker): ...

        @pytest.mark.rmq_broker("--topic orders:ordered")
        def test_type(rmq_broker): ...

        @pytest.mark.rmq_broker("--broker-key maxMessageSize=large")
        def test_key(rmq_broker): ...

        @pytest.mark.rmq_sim("--faults earthquake")
        def test_fault(rmq_sim): ...

        @pytest.mark.rmq_sim("--faults none", fail_on=["droped"])
        def test_list(rmq_sim): ...
        """)
    assert "5 errors" in output, output
    for reason in ("a plain broker has no flag --topik", "--topic orders:ordered: the type must be",
                   "the broker has not started: ", "has no list of messages droped"):
        assert reason in output
    assert any(line.startswith("rmq-sim") and "earthquake" in line for line in output.splitlines())


def test_a_killed_test_run_leaves_no_cluster_behind(run_pytest, directory):
    run_pytest("""
        def test_it(rmq_broker, rmq_sim):
            with open("running", "w") as file:
                file.write(str(len(os.listdir("tmp"))))
            os.kill(os.getpid(), 9)
        """)
    assert (directory / "running").read_text() == "2"
    # The script removes its directory after its servers have ended.
    wait_for("the end of both clusters", lambda: not any((directory / "tmp").iterdir()))


@pytest.mark.seconds(40)
def test_the_one_file_of_an_archive_is_packed_once(directory):
    top = directory / "rocketmq-cpp-1.2.3"
    (top / "libexec").mkdir(parents=True)
    (top / "licenses").mkdir()
    (top / "licenses" / "glibc.txt").touch()
    subprocess.run(["gcc", "-x", "c", "-o", top / "libexec" / "mqbroker", "-"], check=True,
                   input=b"#include <stdio.h>\nint main(int, char** words) { puts(words[0]); }")
    for name in testing_packages.PROGRAMS:
        (top / "libexec" / name).hardlink_to(top / "libexec" / "mqbroker")
    with tarfile.open(directory / "archive.tar.gz", "w:gz") as archive:
        archive.add(top, top.name)

    jar, wheel = sorted(subprocess.check_output(
        [testing_packages.SOURCE / "build", directory / "archive.tar.gz", directory, "1.2.3"],
        text=True).splitlines(), key=lambda path: Path(path).suffix)

    for package in (jar, wheel):
        with zipfile.ZipFile(package) as opened:
            names = {Path(name).name for name in opened.namelist()}
        assert names & {*testing_packages.PROGRAMS, "glibc.txt"} == {"mqstandalone", "glibc.txt"}
    environment = install(Path(wheel), directory)
    for name in testing_packages.PROGRAMS:
        assert subprocess.check_output([directory / "site" / "bin" / name], env=environment,
                                       text=True) == f"{name}\n"
