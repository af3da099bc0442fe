"""The programs that judge a cluster: Apache's clients, and its mqadmin."""

import fcntl
import hashlib
import os
import pathlib
import re
import shutil
import subprocess
import sys
import time

from lib import servers

INTEROP = servers.ROOT / "tools" / "interop"
BUILD = servers.ROOT / "build" / "interop"
CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME", pathlib.Path.home() / ".cache"),
                     "rocketmq-cpp", "clients")
KEPT_SECONDS = 30 * 24 * 3600
# No suite runs for long enough to gain from the second compiler. Benchmarks leave these flags out.
QUICK = ["-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"]
# Apache's libraries use sun.misc.Unsafe and native code. Without these flags, the JVM warns of both.
JAVA = ["java", "--sun-misc-unsafe-memory-access=allow", "--enable-native-access=ALL-UNNAMED"]
JVM = [*JAVA, "-Xms64m", "-Xmx512m", "-XX:MaxDirectMemorySize=512m", "-XX:-UsePerfData", *QUICK,
       f"-Duser.home={BUILD / 'home'}"]


class MavenSuite:
    """A Java program with its libraries, built by Maven into a directory of its own."""

    def __init__(self, name, project, main, properties=(), jvm=()):
        self.name, self.main, self.jvm = name, main, jvm
        self.project = INTEROP / project
        self.properties = [f"-D{p}" for p in properties]
        # Suites that differ in how they are run only share what is built.
        self.out = BUILD / "-".join([project, *(p.split("=")[1] for p in properties)])

    def build(self):
        sources = [INTEROP / "pom.xml", self.project / "pom.xml",
                   *sorted(self.project.rglob("*.java")),
                   *sorted(self.project.glob("src/main/resources/*")),
                   *sorted((INTEROP / "common").rglob("*.java"))]
        build_once(self.out, sources, ["mvn", "-B", "-q", "-Dstyle.color=never",
                                       "-f", self.project / "pom.xml",
                                       f"-Dinterop.out={self.out}", *self.properties, "compile"])

    def command(self):
        return [*JVM, *self.jvm, "-cp", f"{self.out}/classes:{self.out}/lib/*", self.main]

    def seconds(self, value):
        return str(value)


class GoSuite:
    project = INTEROP / "go"

    def __init__(self, name, flags=()):
        self.name, self.flags, self.out = name, flags, BUILD / name

    def build(self):
        sources = sorted(p for p in self.project.iterdir() if p.is_file())
        build_once(self.out, sources,
                   ["go", "build", *self.flags, "-o", self.out / "interop", "."],
                   directory=self.project)

    def command(self):
        return [self.out / "interop"]

    def seconds(self, value):
        return f"{value}s"


class PythonSuite:
    name = "grpcpython"
    project = INTEROP / "python"
    out = BUILD / "python"

    def build(self):
        requirements = self.project / "requirements.txt"
        build_once(self.out, [requirements, servers.ROOT / ".python-version"], [
            "sh", "-c", 'python3 -m venv . && bin/pip install --quiet --requirement "$0"',
            requirements], directory=self.out)

    def command(self):
        return [self.out / "bin" / "python", "-B", self.project / "cases.py"]

    def seconds(self, value):
        return str(value)


class NodeSuite:
    """Node looks for packages beside the program, so the sources are copied to them."""
    name = "grpcnode"
    project = INTEROP / "node"
    out = BUILD / "node"

    def build(self):
        sources = sorted([*self.project.glob("package*.json"), *self.project.glob("*.js")])
        build_once(self.out, sources, [
            "sh", "-c", 'cp "$@" . && npm ci --no-audit --no-fund --ignore-scripts', "sh", *sources],
            directory=self.out)

    def command(self):
        return ["node", self.out / "cases.js"]

    def seconds(self, value):
        return str(value)


class ApacheServers:
    """The jars of Apache's NameServer and broker. A start fetches them too, if it has a network."""

    def build(self):
        subprocess.run([servers.JavaServers.script, "build"], check=True)


APACHE_SERVERS = ApacheServers()
CLIENT, ADMIN = "interop.InteropClient", "interop.AdminCheck"
DEFERRED = "interop.DeferredClient"
MATCHING, FILTERED = "interop.MatchingClient", "interop.FilterServerClient"
# A group's topic for retries appears with its first member, which looks for new queues every 20 s.
# All cases share a connection: the client must not close it because one request takes long.
EAGER = ["-Drocketmq.client.rebalance.waitInterval=500",
         "-Drocketmq.client.rebalance.minInterval=500",
         "-Dcom.rocketmq.remoting.client.closeSocketIfTimeout=false"]
GO = GoSuite("go")
GRPC_JAVA = MavenSuite("grpcjava", "grpc", "interop.GrpcClient", jvm=EAGER)
SUITES = {suite.name: suite for suite in (
    MavenSuite("java55", "java", CLIENT, ["rocketmq.version=5.5.0"]),
    MavenSuite("java49", "java", CLIENT, ["rocketmq.version=4.9.8"]),
    GO,
    MavenSuite("admin", "admin", ADMIN, jvm=[f"-Dinterop.expected={INTEROP / 'admin'}"]),
    MavenSuite("mqadmin", "admin", "interop.SideBySide"),
    # The client's requests in the binary header instead of JSON.
    MavenSuite("java55binary", "java", CLIENT, ["rocketmq.version=5.5.0"],
               jvm=["-Drocketmq.serialize.type=ROCKETMQ"]),
    MavenSuite("deferred55", "java", DEFERRED, ["rocketmq.version=5.5.0"], jvm=EAGER),
    MavenSuite("deferred49", "java", DEFERRED, ["rocketmq.version=4.9.8"], jvm=EAGER),
    MavenSuite("matching55", "java", MATCHING, ["rocketmq.version=5.5.0"], jvm=EAGER),
    MavenSuite("matching49", "java", MATCHING, ["rocketmq.version=4.9.8"], jvm=EAGER),
    MavenSuite("filtersrv55", "java", FILTERED, ["rocketmq.version=5.5.0"], jvm=EAGER),
    MavenSuite("filtersrv49", "java", FILTERED, ["rocketmq.version=4.9.8"], jvm=EAGER),
    MavenSuite("deferredadmin", "admin", "interop.DeferredAdmin", jvm=EAGER),
    MavenSuite("pop55", "grpc", "interop.PopClient", jvm=EAGER),
    GRPC_JAVA,
    MavenSuite("apacheproxy", "grpc", "interop.GrpcClient", jvm=EAGER),
    PythonSuite(),
    NodeSuite(),
)}
GO_WITH_TLS = GoSuite("gotls", ["-modfile=tls.mod", "-tags=tls"])
APACHE_PROXY = MavenSuite("proxy", "proxy", "org.apache.rocketmq.proxy.ProxyStartup")
DEFAULT_SUITES = ("java55", "java49", "go", "admin", "mqadmin", "deferred55", "deferred49",
                  "matching55", "matching49")
# These get two Filter Servers, and kill them.
FILTER_SUITES = ("filtersrv55", "filtersrv49")
# These get a proxy. They and pop55 run in a network that has loopback alone.
PROXY_SUITES = ("grpcjava", "grpcpython", "grpcnode", "apacheproxy")
POP_SUITES = ("pop55", *PROXY_SUITES)


# So that messages don't wait long, and that levels beside one another differ by more than a message
# may be late on a busy machine. Java's broker asks about a commit again that it has not noted yet.
SHORT_WAITS = {
    "messageDelayLevel": "1s 9s 5s 1s 5s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 1s 13s",
    "transactionTimeOut": 3000, "transactionCheckInterval": 2000, "transactionCheckMax": 5,
    "transactionOpBatchInterval": 100, "recallMessageEnable": "true",
}


def bugs_of_java():
    """Cases that Apache's own broker fails, each with a regular expression for its reason."""
    return dict(line.split(": ", 1) for line in listed(INTEROP / "java" / "bugs_of_java.txt"))


def bugs_of_apache_proxy():
    """The same for Apache's own proxy, with either broker."""
    return dict(line.split(": ", 1) for line in listed(INTEROP / "proxy" / "bugs.txt"))


def judge(line, bugs):
    """Returns PASS, FAIL or BUG, and what a suite says about a case; for other lines None.

    `bugs`: cases that these servers are known to fail, and the reasons.
    """
    verdict, _, rest = line.partition(" ")
    if verdict not in ("PASS", "FAIL"):
        return None
    case, reason = re.match(r"(\w*)(?:: )?(.*)", rest).groups()
    if case in bugs and verdict == "PASS":
        return "FAIL", f"{case}: passes, though it is listed as a bug"
    if case in bugs and re.fullmatch(bugs[case], reason):
        return "BUG", rest
    return verdict, rest


def listed(file):
    """The lines of a text file but for comments."""
    return [line for line in file.read_text().splitlines() if line and not line.startswith("#")]


def build_once(out, sources, command, directory=None):
    """Makes `out` a link to what the command builds of these sources. CACHE serves each checkout."""
    digest = hashlib.sha256(
        repr([str(word).replace(str(servers.ROOT), "") for word in command]).encode())
    for source in sources:
        digest.update(source.read_bytes())
    built = CACHE / digest.hexdigest()
    stamp = built / "built"
    if not (stamp.exists() and out.resolve() == built.resolve()):
        for needed in (CACHE, BUILD / "home", out.parent):
            needed.mkdir(parents=True, exist_ok=True)
        # One lock for all: tests run side by side, and builds share Maven's cache.
        with (CACHE / "lock").open("w") as lock:
            fcntl.flock(lock, fcntl.LOCK_EX)
            if out.resolve() != built.resolve():
                shutil.rmtree(out, ignore_errors=True)
                out.unlink(missing_ok=True)
                out.symlink_to(built)
            if not stamp.exists():
                build_into(built, command, directory)
                stamp.touch()
    stamp.touch()


def build_into(built, command, directory):
    for stamp in CACHE.glob("*/built"):
        if time.time() - stamp.stat().st_mtime > KEPT_SECONDS:
            shutil.rmtree(stamp.parent)
    print(f"building with {command[0]} in {built}", flush=True)
    shutil.rmtree(built, ignore_errors=True)
    built.mkdir()
    if subprocess.run(command, cwd=directory, stdout=sys.stderr, timeout=1800).returncode != 0:
        raise servers.Trouble(f"the build has failed: {' '.join(map(str, command))}")
