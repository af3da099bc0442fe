"""Runs Apache's own clients and mqadmin against a cluster. A suite is a case, with servers of its own.

  tools/interop/run --namesrv 127.0.0.1:9876      a cluster that is running
  tools/interop/run --servers java                Apache's servers
  tools/interop/run --servers ours [--bin DIR]    our daemons
  tools/interop/run --servers ours --only pop     the suites of POP and gRPC

tools/interop/README.md describes the suites.
"""

import collections
import contextlib
import os
import re
import subprocess
import threading
import time

import pytest

from lib import proxies, servers
from lib.groups import THREAD_KEYS
from lib.suites import (
    APACHE_PROXY, APACHE_SERVERS, BUILD, DEFAULT_SUITES, FILTER_SUITES, POP_SUITES, PROXY_SUITES,
    SHORT_WAITS, SUITES, bugs_of_apache_proxy, bugs_of_java, judge)

# A busy machine must not make the broker refuse a send.
BROKER_KEYS = {"waitTimeMillsInSendQueue": 5000, "enablePropertyFilter": "true", **SHORT_WAITS}
# A transaction that a case keeps open must outlast a busy moment.
POP_KEYS = {"transactionCheckMax": 30}
DEADLINE = 60  # seconds that a scenario waits for one thing
SECONDS = {"grpcjava": 80, "apacheproxy": 90, "deferred55": 45, "deferred49": 45}  # the others: 30


class Result:
    def __init__(self, name, bugs):
        self.name, self.bugs = name, bugs
        self.counts = collections.Counter()
        self.passed, self.failed = set(), {}  # names of cases, and what the failed ones say

    def line(self, text):
        judged = judge(text, self.bugs)
        if judged:
            self.counts[judged[0]] += 1
            case = re.match(r"\w*", judged[1])[0]
            if judged[0] == "FAIL":
                self.failed[case] = judged[1]
            else:
                self.passed.add(case)
            print(f"{self.name:<8} {judged[0]:<4} {judged[1]}\n", end="", flush=True)


def run_suite(suite, cluster, options, directory, proxy):
    """Runs one suite. Whatever ends it early counts as one failure more."""
    bugs = bugs_of_java() if cluster.name == "java" else {}
    if isinstance(proxy, proxies.ApacheProxy):
        bugs |= bugs_of_apache_proxy()
    result = Result(suite.name, bugs)
    environment = {**os.environ, "HOME": str(BUILD / "home"), "INTEROP_CASES": options.cases,
                   "MQADMIN": str(options.bin / "mqadmin")}
    if proxy:
        environment |= {"INTEROP_GRPC": proxy.grpc, "INTEROP_REMOTING": proxy.remoting}
    serial = format(int(time.time() * 1000), "x")
    command = [*suite.command(), "--namesrv", cluster.address,
               "--topic-prefix", f"interop_{suite.name}_{serial}",
               "--count", str(options.count), "--deadline",
               suite.seconds(options.deadline or DEADLINE)]
    if suite.name in FILTER_SUITES:
        pids = ",".join(str(cluster.start_filter_server().pid) for _ in range(2))
        command.insert(1, f"-Dinterop.filterServers={pids}")
    log = directory / f"{suite.name}.log"
    with log.open("w") as errors:
        process = subprocess.Popen(command, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                                   stderr=errors, text=True, errors="replace", cwd=BUILD / "home",
                                   env=environment)
    early = []
    over = threading.Event()
    watch = threading.Thread(target=end_early, args=(process, cluster, proxy, over, early))
    watch.start()
    try:
        for line in process.stdout:
            result.line(line.rstrip("\n"))
        process.wait()
    finally:
        process.kill()
        over.set()
        watch.join()
    if early:
        result.line(f"FAIL {suite.name}: {early[0]}")
    elif process.returncode != 0 and not result.counts["FAIL"] + result.counts["BUG"] or (
            not result.counts):
        result.line(f"FAIL {suite.name}: ended with {process.returncode}; see {log}")
    return result


def failures(suite, cluster, options, directory, proxy):
    """Apache's broker is late now and then on a busy machine: there a case must fail twice."""
    result = run_suite(suite, cluster, options, directory, proxy)
    if not result.failed or cluster.name != "java":
        return list(result.failed.values())
    print(f"{suite.name}: once more, for {', '.join(result.failed)}", flush=True)
    again = run_suite(suite, cluster, options, directory, proxy)
    return [text for case, text in result.failed.items()
            if again.failed and case not in again.passed]


def end_early(process, cluster, proxy, over, reasons):
    """Kills the suite when a server has died."""
    while not over.wait(0.2):
        if cluster.dead():
            reasons.append(f"died: {', '.join(cluster.dead())}")
        elif proxy and proxy.dead():
            reasons.append(f"died: {proxy.name}; see {proxy.log}")
        if reasons:
            process.kill()
            return


def servers_of(options):
    """ours, java, or None for a running cluster."""
    return options.servers or (None if options.namesrv else "ours")


def has_apache_proxy(name, options):
    return name in PROXY_SUITES and (name == "apacheproxy" or options.servers == "java")


def chosen_suites(options):
    ours = servers_of(options) == "ours"
    sets = {"default": [*DEFAULT_SUITES, *(FILTER_SUITES if ours else ())],
            "pop": [name for name in POP_SUITES if ours or name != "apacheproxy"]}
    names = [name for word in (options.only or "default,pop").split(",")
             for name in sets.get(word, [word])]
    if unknown := set(names) - set(SUITES):
        refuse(f"no such suite: {', '.join(sorted(unknown))}; there are {', '.join(SUITES)}")
    if not ours and set(FILTER_SUITES) & set(names):
        refuse("the suites of Filter Servers need --servers ours")
    if servers_of(options) is None and (options.key or set(POP_SUITES) & set(names)):
        refuse("--key and the suites of POP and gRPC need --servers")
    return names


def refuse(reason):
    pytest.fail(reason, pytrace=False)


def case_of(name, options, keys, suffix=""):
    needs = [name, *([APACHE_PROXY] if has_apache_proxy(name, options) else []),
             *([APACHE_SERVERS] if options.servers == "java" else [])]
    marks = [pytest.mark.clients(*needs), pytest.mark.seconds(SECONDS.get(name, 30))]
    if name in POP_SUITES:
        marks.append(pytest.mark.own_network)
        keys = {**POP_KEYS, **keys}
    return pytest.param(SUITES[name], {**BROKER_KEYS, **keys, **dict(options.key)},
                        id=name + suffix, marks=marks)


def pytest_generate_tests(metafunc):
    options = metafunc.config.option
    cases = [case_of(name, options, {}) for name in chosen_suites(options)]
    if not options.only and servers_of(options) == "ours":
        cases += [case_of(name, options, THREAD_KEYS, "_threads") for name in ("java55", "go")]
    metafunc.parametrize("suite, keys", cases)


def new_cluster(options, directory, keys):
    if servers_of(options) is None:
        return servers.RunningServers(options.namesrv)
    if options.servers == "java":
        return servers.JavaServers(directory, keys)
    return servers.OurServers(directory, options.bin, keys, own_session=True)


def new_proxy(suite, cluster, options):
    if has_apache_proxy(suite.name, options):
        return proxies.ApacheProxy(cluster.directory / "apache-proxy", APACHE_PROXY.command(),
                                   cluster.address)
    # Of three threads, the last one serves 127.0.0.1 (PROXY-23).
    return proxies.Proxy(cluster.directory / "proxy", [options.bin / "mqproxy"], cluster.address,
                         {"grpcWorkerLoopNum": 3})


def test_apaches_client_passes_its_scenarios(suite, keys, options, directory):
    cluster, proxy = new_cluster(options, directory, keys), None
    with contextlib.ExitStack() as stack:
        stack.callback(cluster.stop)
        cluster.start()
        if suite.name in PROXY_SUITES:
            proxy = new_proxy(suite, cluster, options)
            stack.callback(proxy.stop)
            proxy.start(own_session=True)
        failed = failures(suite, cluster, options, directory, proxy)
    assert not failed, "\n".join(failed)
