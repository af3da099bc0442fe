"""`rmq-sim serve` as a command: its exit codes, ports and limits, and what it leaves behind."""

import json
import re
import shlex
import signal
import socket
import subprocess
from pathlib import Path

import pytest

from lib import broker_requests, servers
from lib.groups import wait_for
from lib.served import TIMEOUT_SECONDS, served_cluster

GET_ROUTE = 105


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
    ("--faults kill-application", "kill-application: needs --application"),
    ("--fail-on dropped,late", "--fail-on late: no such list; there are storedTwice"),
    ("--topic orders:fast", "--topic orders:fast: the types are normal"),
    ("--topic orders:fifo:0", "a topic has 1 to 1024 queues"),
    ("--consumer-group billing:pop", "billing:pop: NAME or NAME:fifo"),
    ("--cluster-file missing.yaml", "missing.yaml"),
    ("--listen localhost", "--listen localhost: an IPv4 address"),
    ("--advertise sim:9876", "--advertise sim:9876: an IPv4 address or a host name"),
    ("--groups 9", "--groups 9: 1 to 4"),
    ("--broker-key flushDiskTyp=SYNC_FLUSH", "flushDiskTyp: no such key"),
    ("--broker-key listenPort=1", "listenPort: the simulator sets this key"),
    ("--save missing/file", "missing/file: No such file"),
    ("--", "needs a command")])
def test_a_wrong_flag_is_named(binaries: Path, directory: Path, arguments: str, words: str) -> None:
    done = sim(binaries, directory, "serve", *arguments.split())
    assert done.returncode == 2 and words in done.stderr


# SERVE-3, SERVE-26
def test_the_cluster_has_what_is_declared_at_the_address_that_is_named(binaries: Path,
                                                                       directory: Path) -> None:
    (directory / "cluster.yaml").write_text(
        "users:\n- name: alice\n  passwordFile: missing\ntopics:\n- name: audit\n")
    script = '"$0" exportCluster -c DefaultCluster && "$0" topicRoute -t audit'
    flags = ("--listen 127.0.0.2 --cluster-file cluster.yaml --topic orders:fifo:3 "
             "--consumer-group billing:fifo")
    done = sim(binaries, directory, "serve", *flags.split(), "--",
               "sh", "-c", script, binaries / "mqadmin")
    assert done.returncode == 0, done.stderr
    assert re.search(r"name: orders\s+queues: 3\s+attributes: {message.type: FIFO}", done.stdout)
    assert re.search(r"name: billing\s+consumeMessageOrderly: true", done.stdout)
    assert "127.0.0.2:" in done.stdout and "127.0.0.1" not in done.stdout
    (directory / "cluster.yaml").unlink()
    assert "the same run" in sim(binaries, directory, "replay", "served-1.run").stdout

    (directory / "cluster.yaml").write_text("topics: [{name: audit, brokers: [broker-z]}]")
    done = sim(binaries, directory, "serve", "--cluster-file", "cluster.yaml", "--", "true")
    assert done.returncode == 2 and "broker-z" in done.stderr


# SERVE-18
def test_a_chosen_list_gives_the_exit_code(binaries: Path, directory: Path) -> None:
    send = ["--faults", "none", "--", binaries / "mqadmin", "sendMessage", "-t", "t", "-p", "hello"]
    assert sim(binaries, directory, "serve", "--fail-on", "dropped,dead", *send).returncode == 0
    done = sim(binaries, directory, "serve", "--fail-on", "dead,neverDelivered", *send)
    assert done.returncode == 4 and "--fail-on neverDelivered: the report lists 1" in done.stderr


# SERVE-24. The process that counts is a child of the application's shell.
def test_a_commit_kills_the_application_with_its_children_and_it_starts_again(
        binaries: Path, directory: Path) -> None:
    pids = directory / "pids"
    pids.touch()

    def started() -> list[Path]:
        return [Path("/proc", pid) for pid in pids.read_text().split()]

    application = f"sleep 1000 & echo $! >> {shlex.quote(str(pids))}; wait"
    flags = ("--faults", "none", "--replication", "none", "--topic", "orders:normal:1")
    with served_cluster(directory, binaries, *flags, "--application", application) as cluster:
        wait_for("the application", lambda: len(started()) == 1)
        _, route = servers.exchange(cluster.variables["NAMESRV_ADDR"], GET_ROUTE, b"",
                                    topic="orders")
        broker = re.findall(r"127\.0\.0\.1:\d+", route.decode())[0]
        broker_requests.call(broker, broker_requests.SEND_MESSAGE, b"10",
                             **broker_requests.send_fields("orders", 0, {"UNIQ_KEY": "A"}))
        broker_requests.call(
            broker, broker_requests.PULL_MESSAGE, consumerGroup="billing", topic="orders",
            queueId=0, queueOffset=0, maxMsgNums=1, sysFlag=broker_requests.PULL_WITH_SUBSCRIPTION,
            subscription="*")
        cluster.request("POST", "/faults/kill-application")
        broker_requests.commit(broker, "billing", "orders", 0, 1)
        wait_for("the restart", lambda: len(started()) == 2)
        assert [process.exists() for process in started()] == [False, True]
        report, _ = cluster.stop()
    assert not started()[1].exists()
    assert [entry["id"] for entry in report["acknowledgedBeforeKill"]] == ["A"]
    assert cluster.replay()[0]["hash"] == report["hash"]


# SERVE-17
@pytest.mark.parametrize("flag, limit", [("--max-file", "2"), ("--max-memory", "100")])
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
        done = sim(binaries, directory, "serve", "--save", cluster.recording)
        assert done.returncode == 2 and "another run writes it" in done.stderr
        cluster.process.send_signal(signal.SIGABRT)
        assert cluster.process.wait(TIMEOUT_SECONDS) == 1
    assert "FAILED: a server has crashed" in cluster.log.read_text()
    done = sim(binaries, directory, "replay", cluster.recording)
    assert done.returncode == 2 and "runs differently" in done.stderr
