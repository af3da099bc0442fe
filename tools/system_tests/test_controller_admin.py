"""Apache's mqadmin and ours print the same at our controller (CONTROLLER-40 to CONTROLLER-44).

The brokers are threads that only send heartbeats.
"""

import contextlib
import json
import subprocess
import threading
from collections.abc import Iterator
from typing import Any

import pytest

from lib import servers
from lib.groups import Group, Keys, launch, wait_for
from lib.java_programs import Mqadmin, running_apache_mqadmin

HEARTBEAT = 1018
ROSTER = [{"id": f"m{n}", "brokerId": n, "address": f"127.0.0.1:{n}"} for n in (1, 2, 3)]


def send_heartbeats(controller: str, me: dict[str, Any], stop: threading.Event) -> None:
    """m1 leads the first term. A member that is designated leads the next one."""
    term = 1 if me["id"] == "m1" else 0
    incarnation = 0
    with servers.connect(controller, timeout=60) as stream, stream.makefile("rb") as answers:
        while not stop.wait(0.05):
            in_sync = {"term": term, "epoch": term + 10, "leader": me["id"],
                       "members": ["m1", "m2"]}
            request = {"type": "STORE", "admitted": incarnation, "inSync": in_sync} if term else {}
            body = {"version": 1, "cluster": "C", "group": "a", "sender": me, "ledTerm": term,
                    "serves": term > 0, "roster": ROSTER, "request": request}
            stream.sendall(servers.frame(HEARTBEAT, json.dumps(body).encode(), {}))
            reply = json.loads(servers.read_frame(answers)[1])
            incarnation = reply["witness"]["incarnation"]
            if reply["designated"] == me["id"] and reply["leader"] != me["id"]:
                term = reply["witness"]["record"]["term"] + 1


@contextlib.contextmanager
def running_controller(group: Group, program: str) -> Iterator[str]:
    """Yields its address, while m1 and m2 send it heartbeats."""
    port, other = servers.free_ports()
    address = f"127.0.0.1:{port}"
    keys: Keys = {"bindAddress": "127.0.0.1", "controllerDLegerGroup": "group1",
                  "controllerDLegerPeers": f"n0-{address}", "controllerDLegerSelfId": "n0",
                  "controllerStorePath": group.directory / "controller"}
    if program == "mqnamesrv":
        keys |= {"enableControllerInNamesrv": "true", "listenPort": other,
                 "kvConfigPath": group.directory / "other.json"}
    config = group.directory / "controller.conf"
    servers.write_properties(config, keys)
    process = launch(group.binaries / program, config)
    stop = threading.Event()
    try:
        wait_for("the controller's start",
                 lambda: "boot success" in config.with_suffix(".log").read_text())
        brokers = [threading.Thread(target=send_heartbeats, args=(address, member, stop))
                   for member in ROSTER[:2]]
        for broker in brokers:
            broker.start()
        try:
            yield address
        finally:
            stop.set()
            for broker in brokers:
                broker.join(60)
    finally:
        servers.stop_all([process], seconds=60)
    assert process.returncode == 0


def our_mqadmin(group: Group) -> Mqadmin:
    def run(line: str) -> list[list[str]]:
        done = subprocess.run([group.binaries / "mqadmin", *line.split()], text=True, timeout=60,
                              capture_output=True, check=False)
        if done.returncode != 0:
            raise servers.Trouble(done.stderr)
        return [text.split() for text in done.stdout.splitlines() if text]
    return run


@pytest.mark.clients("admin")
@pytest.mark.parametrize("program", ["mqcontroller", "mqnamesrv"])
def test_both_tools_print_the_same(group: Group, program: str) -> None:
    ours = our_mqadmin(group)
    with running_controller(group, program) as address, running_apache_mqadmin(group, {}) as apache:
        at, of_a = f"-a {address}", f"-a {address} -c C -bn a"
        wait_for("a master", lambda: ["#MasterEpoch", "1"] in apache(f"getSyncStateSet {at} -b a"))
        for line in (f"getControllerMetaData {at}",
                     f"getSyncStateSet {at} -b a",
                     f"cleanBrokerMetadata {of_a} -b 3",
                     f"cleanBrokerMetadata {of_a} -b 2 -l",
                     f"updateControllerConfig {at} -k enableElectUncleanMaster -v true",
                     f"getControllerConfig {at}"):
            assert sorted(apache(line)) == sorted(ours(line)), line

        for run, broker_id, term in ((apache, 2, 2), (ours, 1, 3)):
            assert run(f"electMaster {of_a} -b {broker_id}") == [
                ["#ClusterName", "C"], ["#BrokerName", "a"],
                ["#BrokerMasterAddr", f"127.0.0.1:{broker_id}"], ["#MasterEpoch", str(term)],
                ["#SyncStateSetEpoch", str(term + 10)]]
            with pytest.raises(servers.Trouble, match="is already the master"):
                run(f"electMaster {of_a} -b {broker_id}")
            with pytest.raises(servers.Trouble, match="is still alive"):
                run(f"cleanBrokerMetadata {of_a} -b 2")
