"""Uses single features through Apache's Java clients, before and after two changes of leader.

The first leader of three DLedger members is killed, and returns as a follower. The second one is
frozen: as after a power cut, it closes no connection. interop.FailoverCases has the cases.

Some remoting clients have a NameServer of their own, which is killed before the first leader. They
keep their first route, so their requests must be forwarded.
"""

import contextlib
import os
import signal

import pytest

from lib import servers, suites
from lib.groups import SMALL_FILES, Group, Member, others, wait_for
from lib.java_programs import JavaProgram, java_program
from lib.proxies import Proxy

SUITE = suites.MavenSuite("features", "grpc", "interop.FailoverCases")
PREFIX = "failover"
KEYS = {**SMALL_FILES, "waitTimeMillsInSendQueue": 5000,
        "sendRateLimits": f"Topic:{PREFIX}_send_limit=2",
        "pullRateLimits": f"Topic:{PREFIX}_pull_limit=2,Group:{PREFIX}_g_receive_limit=2"}
CASE_SECONDS = 150  # A lease that is lost with a leader lasts 60.


def run_round(client: JavaProgram, title: str, leader: Member) -> None:
    since = len(client.lines)
    print(leader.address, file=client.process.stdin, flush=True)
    client.await_lines({"done"}, since, 3 * CASE_SECONDS)
    verdicts = [line for line in client.lines[since:] if suites.judge(line, {})]
    print(title, *verdicts, sep="\n  ")
    if {line.split()[0] for line in verdicts} != {"PASS"}:
        raise servers.Trouble(title)


def await_successor(group: Group, candidates: list[Member]) -> Member:
    return wait_for("a new leader", lambda: next(
        (one for one in candidates if one.leads(replicas=1) and group.routes_to(one)), None))


@pytest.mark.clients(SUITE)
@pytest.mark.own_network
@pytest.mark.seconds(90)
def test_features_work_after_a_kill_and_after_a_freeze(group: Group, proxy: Proxy) -> None:
    with contextlib.ExitStack() as stack:
        stale = Group(group.directory / "stale", group.binaries, servers.free_ports()[0], [])
        stale.directory.mkdir()
        stack.enter_context(stale)
        members = group.start_dledger({**KEYS, "namesrvAddr": f"{group.address};{stale.address}"})
        first = group.master(replicas=2)
        os.environ.update(INTEROP_GRPC=proxy.grpc, INTEROP_REMOTING=proxy.remoting,
                          INTEROP_STALE_NAMESRV=stale.address)
        client = stack.enter_context(java_program(
            SUITE, "FailoverCases", "--namesrv", group.address, "--topic-prefix", PREFIX,
            "--deadline", str(CASE_SECONDS)))
        run_round(client, "with the first leader", first)

        stale.namesrv.kill()
        first.kill()
        await_successor(group, others(members, first))
        first.start()
        second = group.master(replicas=2)
        run_round(client, "after a kill", second)

        assert second.process
        stack.callback(second.kill)
        second.process.send_signal(signal.SIGSTOP)
        run_round(client, "after a freeze", await_successor(group, others(members, second)))
