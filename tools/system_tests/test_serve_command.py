"""`rmq-sim serve` as a command: its exit codes, ports and limits, and what it leaves behind."""

import json
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from lib.served import TIMEOUT_SECONDS, served_cluster


def sim(binaries: Path, directory: Path,
        *arguments: str | Path) -> subprocess.CompletedProcess[str]:
    return subprocess.run([binaries / "rmq-sim", *arguments], cwd=directory, capture_output=True,
                          text=True, timeout=TIMEOUT_SECONDS, check=False)


# SERVE-3, SERVE-18
@pytest.mark.own_network
def test_the_command_gets_the_addresses_and_gives_the_exit_code(binaries: Path,
                                                                directory: Path) -> None:
    script = 'echo "$NAMESRV_ADDR $ROCKETMQ_ENDPOINTS $RMQ_SIM_URL $0"; exit 7'
    done = sim(binaries, directory, "serve", "--", "sh", "-c", script, "--help")
    assert (done.returncode, done.stdout) == (
        7, "127.0.0.1:9876 127.0.0.1:8081 http://127.0.0.1:8090 --help\n")
    assert (directory / "served-1.run").stat().st_mode & 0o077 == 0

    with socket.create_server(("127.0.0.1", 9876)), socket.create_server(("127.0.0.1", 10909)):
        done = sim(binaries, directory, "serve", "--", binaries / "mqadmin", "clusterList")
    assert done.returncode == 0, done.stderr
    assert "127.0.0.1:10921" in done.stdout and "127.0.0.1:10911" not in done.stdout

    done = sim(binaries, directory, "serve", "--", "no-such-program")
    assert done.returncode == 127 and "no-such-program can't be started" in done.stderr


@pytest.mark.parametrize("arguments, words", [
    ("--faults flood", "--faults flood: no such kind"),
    ("--groups 9", "--groups 9: 1 to 4"),
    ("--broker-key flushDiskTyp=SYNC_FLUSH", "flushDiskTyp: no such key"),
    ("--broker-key listenPort=1", "listenPort: the simulator sets this key"),
    ("--record missing/file", "missing/file: No such file"),
    ("--", "needs a command")])
def test_a_wrong_flag_is_named(binaries: Path, directory: Path, arguments: str, words: str) -> None:
    done = sim(binaries, directory, "serve", *arguments.split())
    assert done.returncode == 2 and words in done.stderr


# SERVE-17
@pytest.mark.parametrize("flag, limit", [("--max-recording", "2"), ("--max-memory", "100")])
def test_a_limit_ends_the_run_and_leaves_a_whole_recording(binaries: Path, directory: Path,
                                                           flag: str, limit: str) -> None:
    load = 'exec "$0" -n "$NAMESRV_ADDR" --warmup 0 --windows 16 --count 100000000 --seconds 100'
    done = sim(binaries, directory, "serve", "--faults", "none", flag, limit, "--",
               "sh", "-c", load, binaries / "mqbench")
    assert done.returncode == 3 and f"has reached {limit} MiB" in done.stderr
    assert "the same run" in sim(binaries, directory, "replay", "served-1.run").stdout


# SERVE-4, SERVE-15
def test_a_recording_is_explained_and_written_for_the_console(binaries: Path,
                                                              directory: Path) -> None:
    done = sim(binaries, directory, "serve", "--faults", "none", "--json", "report.json", "--",
               binaries / "mqadmin", "sendMessage", "-t", "orders", "-p", "hello")
    report = json.loads((directory / "report.json").read_text())
    assert report["seconds"] >= 10 and report["acknowledged"] == 1, done.stderr
    message = report["neverDelivered"][0]["id"]

    assert sim(binaries, directory, "explain", "served-1.run").returncode == 0
    assert message in (directory / "served-1.run.html").read_text()
    assert report["hash"] in sim(binaries, directory, "recording", "served-1.run").stdout
    assert '"orders"' in (directory / "served-1.run.recording").read_text()

    done = sim(binaries, directory, "shrink", "served-1.run")
    assert done.returncode == 2 and "is a served run" in done.stderr
    (directory / "cut.run").write_bytes((directory / "served-1.run").read_bytes()[:-1])
    for command in ("replay", "explain", "recording"):
        done = sim(binaries, directory, command, "cut.run")
        assert done.returncode == 2 and "cut.run: the served run is cut off" in done.stderr


# SERVE-16. The signal stands in for a server's assertion. It does not come again in the replay.
def test_a_crash_leaves_a_recording_with_its_ending(binaries: Path, directory: Path) -> None:
    with served_cluster(directory, binaries) as cluster:
        cluster.report()
        done = sim(binaries, directory, "serve", "--record", cluster.recording)
        assert done.returncode == 2 and "another run writes it" in done.stderr
        cluster.process.send_signal(signal.SIGABRT)
        assert cluster.process.wait(TIMEOUT_SECONDS) == 1
    assert "FAILED: a server has crashed" in cluster.log.read_text()
    done = sim(binaries, directory, "replay", cluster.recording)
    assert done.returncode == 2 and "runs differently" in done.stderr
