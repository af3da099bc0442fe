"""Runs the same suites against our servers and Apache's and compares what their clients see.

  tools/interop/compare [--bin DIR] [--only admin,deferredadmin,deferred55]

The suites for mqadmin show what it prints; deferred55 shows properties of messages and refusals.
What differs from run to run (times, rates, ports, sizes) is masked. Differences that are meant to be
stand in admin/differences.txt and java/differences.txt with their reasons; any other, and any that is
listed there and no longer occurs, fails the test.
"""

import pathlib
import re
import subprocess

import pytest

from lib import servers
from lib.suites import (
    APACHE_SERVERS, INTEROP, SHORT_WAITS, SUITES, bugs_of_java, judge, listed)

# The order counts: mqadmin also shows what the messages of all suites add up to.
COMPARED = ("admin", "deferredadmin", "deferred55")
KEYS = {"brokerClusterName": "DefaultCluster", "brokerId": 0, "autoCreateTopicEnable": "true",
        "mappedFileSizeCommitLog": 64 * 1024 * 1024, "mappedFileSizeConsumeQueue": 600000,
        "maxHashSlotNum": 100000, "maxIndexNum": 400000, **SHORT_WAITS}

# Values that no two runs have in common, each in the order given here.
VOLATILE = [
    (r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(,\d{3})?", "TIME"),
    (r"\b[0-9A-F]{32,}\b", "ID"),
    (r"\b\d{13}\b", "MILLIS"),
    (r"\[ \d+ days, \d+ hours, \d+ minutes, \d+ seconds \]", "AGE"),
    (r"\d+(\.\d+)? ([KMG]i?B|B)\b", "SIZE"),
    (r"\bREAL_QID=\d", "REAL_QID=QUEUE"),
]
# What commands count or measure, by the beginning of the line.
MEASURED = re.compile(
    r"^((?:get|put)\w*(?:Tps|TimeMax|Latency\d+)|putMessage(?:SizeTotal|AverageSize|DistributeTime)"
    r"|timer\w+(?:Behind|Num|Tps)|msg(?:Get|Put)Total\w+|\w+ThreadPoolQueue(?:Size|HeadWaitTimeMills)"
    r"|pageCacheLockTimeMills|dispatchBehindBytes|\w+DiskRatio\S*|commitLogMaxOffset"
    r"|Topic Put TPS|Consume TPS)\s*: ?.*")
# A consumer takes its empty queues for retries when a timer of its own says so: in slow runs alone.
IDLE_RETRY_QUEUE = re.compile(r"%RETRY%compare_g_admin broker-a \d+ 0 0 0 0 N/A")
# Commands whose lines come in no order of their own.
UNORDERED = ("topicList", "getBrokerConfig", "brokerStatus")


def ask(cluster, suites):
    """Runs the suites; returns for each command and case, in their order, the lines of its answer."""
    try:
        cluster.start()
        return {f"{suite} {key}": lines for suite in suites
                for key, lines in answers(run(SUITES[suite], cluster), cluster).items()}
    finally:
        cluster.stop()


def ask_java(suites: list[str], directory: pathlib.Path) -> dict[str, list[str]]:
    """Apache's servers are the reference and not under test, so they alone get a second run."""
    try:
        return ask(servers.JavaServers(directory / "java", KEYS), suites)
    except servers.Trouble as trouble:
        print(f"compare: Apache's servers run a second time, after: {trouble}")
        return ask(servers.JavaServers(directory / "java-again", KEYS), suites)


def run(suite, cluster):
    """Returns what the suite shows, which nothing can be compared with unless all cases pass."""
    command = [*suite.command(), "--namesrv", cluster.address, "--topic-prefix", "compare"]
    command.insert(1, "-Dinterop.show=true")
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                          timeout=300)
    bugs = bugs_of_java() if cluster.name == "java" else {}
    verdicts = [judge(line, bugs) for line in done.stdout.splitlines()]
    failed = [verdict[1] for verdict in verdicts if verdict and verdict[0] == "FAIL"]
    if failed or not any(verdicts):
        raise servers.Trouble(f"{cluster.name}, {suite.name}: {failed}\n{done.stderr[-2000:]}")
    return done.stderr


def answers(text, cluster):
    found = []
    for line in text.splitlines():
        line = mask(line, cluster)
        asked = re.match(r"\$ (?:mqadmin|case) (.*)", line)
        if asked:
            found.append((asked[1], []))
        elif IDLE_RETRY_QUEUE.fullmatch(line):
            continue
        elif line and found and not line.startswith("at "):  # a Java stack
            found[-1][1].append(line)
    # Commands that wait for something are repeated until it is there: the last answer counts.
    last = {}
    for place, (command, lines) in enumerate(found):
        following = found[place + 1][0] if place + 1 < len(found) else None
        if command != following:
            unordered = command.split()[0] in UNORDERED
            last[f"{len(last)} {command}"] = sorted(lines) if unordered else lines
    return last


def mask(line, cluster):
    for port, name in ((cluster.broker_port, "BROKER"), (cluster.namesrv_port, "NAMESRV")):
        line = re.sub(rf"\b{port}\b", name, line)
    line = re.sub(r"\b127\.0\.0\.1:\d+\b", "127.0.0.1:CLIENT", line)
    line = line.replace(str(cluster.directory), "DIRECTORY")
    for expression, name in VOLATILE:
        line = re.sub(expression, name, line)
    line = MEASURED.sub(r"\1: MEASURED", line.strip())
    return re.sub(r"\s+", " ", line)


def differences(java, ours):
    """Yields 'command: - line' for what only Java's print, '+' for what only ours do."""
    if list(java) != list(ours):
        raise servers.Trouble(f"different commands:\n{list(java)}\n{list(ours)}")
    for command in java:
        name = command.split()[2]
        for sign, some, other in (("-", java, ours), ("+", ours, java)):
            rest = list(other[command])
            for line in some[command]:
                if line in rest:
                    rest.remove(line)
                else:
                    yield f"{name}: {sign} {line}"
        both = [line for line in java[command] if line in ours[command]]
        if both != [line for line in ours[command] if line in java[command]]:
            yield f"{name}: the same lines in another order"


def meant():
    """Regular expressions for differences."""
    return [line for suite in ("admin", "java") for line in listed(INTEROP / suite / "differences.txt")]


@pytest.mark.usefixtures("short_lived_java")
@pytest.mark.clients(*COMPARED, APACHE_SERVERS)
@pytest.mark.seconds(60)
def test_clients_see_only_the_differences_that_are_meant(options, directory, binaries):
    only = [name for name in COMPARED if name in (options.only or "admin").split(",")]
    assert only, f"--only takes some of {', '.join(COMPARED)}"
    java = ask_java(only, directory)
    found = list(differences(java, ask(servers.OurServers(directory / "ours", binaries, KEYS), only)))
    expected = meant()
    print(f"{len(java)} commands and cases, {sum(map(len, java.values()))} lines of Java's, "
          f"{len(found)} differences")
    news = [line for line in found if not any(re.fullmatch(e, line) for e in expected)]
    assert not news, "\n".join(news)
    if only == list(COMPARED):
        gone = [e for e in expected if not any(re.fullmatch(e, line) for line in found)]
        assert not gone, "no longer different:\n" + "\n".join(gone)
