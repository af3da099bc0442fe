"""Tries the portable archive for x86-64 as its users do, mostly in a bare Debian 13. Needs root.

It builds the archive first, unless --packages names a directory that has one.
"""

import argparse
import concurrent.futures
import contextlib
import hashlib
import os
import re
import shutil
import socket
import struct
import subprocess
import sys
import threading
from collections.abc import Iterator
from pathlib import Path

import pytest

from lib import archives, bare_system, broker_requests, old_kernel, round_trips, servers
from lib.bare_system import HOME, BareSystem
from lib.certificates import Authority
from lib.groups import SMALL_FILES, wait_for

pytestmark = [pytest.mark.named, pytest.mark.own_network]

NAMESRV = "127.0.0.1:9876"
INSTALLATION = f"{HOME}/my servers"
BUNDLES = {"debian": "/etc/ssl/certs/ca-certificates.crt",
           "centos": "/etc/pki/tls/certs/ca-bundle.crt",
           "fedora": "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",
           "suse": "/etc/ssl/ca-bundle.pem",
           "alpine": "/etc/ssl/cert.pem"}


@pytest.fixture(scope="session")
def archive(options: argparse.Namespace) -> Path:
    subprocess.run([servers.ROOT / "tools/setup", "qemu"], check=True)
    bare_system.make_root()
    return archives.archive("x86_64", options.packages)


@pytest.fixture
def top(archive: Path, directory: Path) -> Path:
    """The archive, unpacked on this machine."""
    return archives.unpack(archive, directory / "unpacked")


@pytest.fixture
def system(archive: Path, directory: Path, surroundings: None) -> Iterator[BareSystem]:
    """Its user has unpacked the archive, to a path with a space."""
    with bare_system.running_system(directory) as running:
        shutil.copy(archive, running.path("/tmp/archive.tar.gz"))
        running.run(f"tar -xf /tmp/archive.tar.gz; mv rocketmq-cpp-* '{INSTALLATION}'")
        yield running


def run(system: BareSystem, script: str, status: int = 0) -> str:
    return system.run(f"cd '{INSTALLATION}'; {script}", status)


def start(system: BareSystem, command: str, line: str = "boot success", name: str = "") -> int:
    """Returns the server's process id, once it has printed `line`."""
    name = name or re.findall(r"mq\w+", command)[0]
    process_id = int(run(system, f"nohup {command} > /tmp/{name}.log 2>&1 & echo $!"))
    log = system.path(f"/tmp/{name}.log")
    wait_for(f"'{line}' in {log}", lambda: log.exists() and line in log.read_text())
    return process_id


def await_end(system: BareSystem, process_id: int) -> None:
    command = f"cat /proc/{process_id}/cmdline 2> /dev/null || true"  # A zombie has none.
    wait_for(f"the end of process {process_id}", lambda: not system.run(command))


def test_contents_match_the_checksum_and_need_no_library(archive: Path, top: Path) -> None:
    digest = hashlib.sha256(archive.read_bytes()).hexdigest()
    assert Path(f"{archive}.sha256").read_text() == f"{digest}  {archive.name}\n"
    assert archive.name == f"{top.name}-linux-x86_64.tar.gz"
    assert {path.name for path in (top / "bin").iterdir()} == {*archives.PROGRAMS, "mqshutdown"}
    assert {path.name: archives.shared_parts(path) for path in (top / "libexec").iterdir()} == {
        name: [] for name in archives.PROGRAMS}


def test_licences_are_whole_and_have_versions(top: Path) -> None:
    table = (top / "licenses/README.md").read_text()
    names = re.findall(r"^\| (\S+) \| \d\S+ \|", table, re.MULTILINE)
    assert set(names) >= {"glibc", "gcc", "openssl", "jemalloc", "protobuf", "libisal", "fmtlib"}
    for name in names:
        text = (top / f"licenses/{name}.txt").read_text()
        assert "copyright" in text.lower(), name
        for other in re.findall(r"common-licenses/([\w.-]*\w)", text):
            assert (top / "licenses/common-licenses" / other).is_file(), name


@pytest.mark.clients(*round_trips.CLIENTS)
@pytest.mark.seconds(60)
def test_standalone_serves_apaches_java_clients(system: BareSystem) -> None:
    system.path("/tmp/proxy.json").write_text('{"tlsMode": "enforcing"}')
    start(system, "sh bin/mqstandalone -pc /tmp/proxy.json", line="Ready after")
    round_trips.expect_remoting(NAMESRV)
    round_trips.expect_grpc(NAMESRV, "127.0.0.1:8081")


def test_quick_start_of_apache_works(system: BareSystem) -> None:
    namesrv = start(system, "sh bin/mqnamesrv", "The Name Server boot success")
    broker = start(system, "sh bin/mqbroker -n localhost:9876 --enable-proxy",
                   "rocketmq-proxy startup successfully")
    servers.await_route(NAMESRV, lambda: True)
    # That name is in conf/broker.conf.
    assert " broker-a " in run(system, "cd bin; sh mqadmin clusterList -n localhost:9876")
    run(system, "sh bin/mqadmin sendMessage -n localhost:9876 -t orders -p hello")
    wait_for("the topic's route", lambda: servers.ask_route(NAMESRV, "orders") == 0)
    assert "BODY: hello" in run(system, "sh bin/mqadmin consumeMessage -n localhost:9876 -t orders")

    for kind, process_id in (("broker", broker), ("namesrv", namesrv)):
        assert run(system, f"sh bin/mqshutdown {kind}") == (
            f"The mq{kind}({process_id}) is running...\n"
            f"Send shutdown request to mq{kind}({process_id}) OK\n")
        await_end(system, process_id)
        assert run(system, f"sh bin/mqshutdown {kind}", status=1) == f"No mq{kind} running.\n"
    run(system, "sh bin/storectl verify ~/store")
    assert not system.path(f"{HOME}/store/abort").exists()


def test_mqshutdown_stops_only_the_kind_that_is_named(system: BareSystem) -> None:
    start(system, "sh bin/mqnamesrv")
    proxy = start(system, f"sh bin/mqproxy -n {NAMESRV}", "startup successfully")
    run(system, "cp libexec/mqbroker /tmp/")
    start(system, f"/tmp/mqbroker -n {NAMESRV}")  # as of a Debian package
    assert run(system, "sh bin/mqshutdown broker", status=1) == "No mqbroker running.\n"
    assert re.findall(r"\d+", run(system, "sh bin/mqshutdown proxy")) == [str(proxy)] * 2
    assert run(system, "sh bin/mqshutdown all", status=2).startswith("Usage: mqshutdown broker |")


def test_mqshutdown_takes_a_local_proxy_for_a_broker(system: BareSystem) -> None:
    proxy = start(system, f"sh bin/mqproxy -pm local -n {NAMESRV}", "startup successfully")
    assert f"mqbroker({proxy}) OK" in run(system, "sh bin/mqshutdown broker")


def test_scripts_work_through_links_and_path(system: BareSystem) -> None:
    system.run("mkdir links; ln -s '../my servers/bin/mqbroker' links/broker")
    for command in ("links/broker", "sh links/broker", f"PATH={HOME}/links:$PATH; bash broker"):
        assert "brokerName=broker-a\n" in system.run(f"{command} --enable-proxy -m")
    system.run("mkdir -p other/conf; echo brokerName=other > other/conf/broker.conf")
    assert "brokerName=other\n" in system.run("ROCKETMQ_HOME=other links/broker --enable-proxy -m")


def test_conf_files_each_start_a_broker(system: BareSystem) -> None:
    conf = system.path(INSTALLATION) / "conf"
    files = [conf / "broker.conf", *sorted(conf.glob("2m-*/*"))]
    assert len(files) == 12
    for number, file in enumerate(files):
        broker = start(system, f"env HOME=/tmp/{number} sh bin/mqbroker -c "
                               f"conf/{file.relative_to(conf)}", name=f"mqbroker-{number}")
        run(system, "sh bin/mqshutdown broker")
        await_end(system, broker)


def test_conf_files_each_start_a_controller(system: BareSystem) -> None:
    conf = system.path(INSTALLATION) / "conf"
    files = sorted(conf.glob("controller/**/controller-*.conf"))
    assert len(files) == 4
    for number, file in enumerate(files):
        controller = start(system, f"sh bin/mqcontroller -c conf/{file.relative_to(conf)}",
                           name=f"mqcontroller-{number}")
        run(system, "sh bin/mqshutdown controller")
        await_end(system, controller)


def test_conf_files_of_dledger_make_a_group(system: BareSystem) -> None:
    start(system, "sh bin/mqnamesrv")
    for member in ("n0", "n1", "n2"):
        run(system, f"sh bin/mqbroker -c conf/dledger/broker-{member}.conf "
                    f"> /tmp/{member}.log 2>&1 &")
    servers.await_route(NAMESRV, lambda: True)
    assert "SEND_OK" in run(system, f"sh bin/mqadmin sendMessage -n {NAMESRV} -t orders -p hello")


@contextlib.contextmanager
def running_dns() -> Iterator[None]:
    """A server on loopback. To it each name has the one address 127.0.0.1."""
    ended = threading.Event()

    def serve() -> None:
        while not ended.is_set():
            with contextlib.suppress(TimeoutError):
                query, peer = server.recvfrom(512)
                question = query[12:query.index(0, 12) + 5]
                is_for_ipv4 = question.endswith(b"\0\1\0\1")
                record = struct.pack(">HHHIH4B", 0xC00C, 1, 1, 60, 4, 127, 0, 0, 1)
                server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, is_for_ipv4, 0, 0)
                              + question + record * is_for_ipv4, peer)

    with socket.socket(type=socket.SOCK_DGRAM) as server, \
            concurrent.futures.ThreadPoolExecutor() as pool:
        server.bind(("127.0.0.1", 53))
        server.settimeout(0.1)
        pool.submit(serve)
        try:
            yield
        finally:
            ended.set()


@pytest.mark.parametrize("host", ["in-hosts", "in-dns.test"])
def test_host_names_resolve_without_a_module_of_the_system(system: BareSystem, host: str) -> None:
    # Even a bare system has these two modules.
    system.path("/etc/nsswitch.conf").write_text("hosts: hesiod myhostname\npasswd: compat\n")
    system.path("/etc/hosts").write_text("127.0.0.1 in-hosts\n")
    with running_dns() if host == "in-dns.test" else contextlib.nullcontext():
        start(system, "sh bin/mqnamesrv")
        broker = start(system, f"env -u HOME sh bin/mqbroker -n {host}:9876")
        servers.await_route(NAMESRV, lambda: True)
    assert system.path(f"{HOME}/store").is_dir()
    assert ".so" not in system.run(f"cat /proc/{broker}/maps")


def test_charsets_that_need_a_module_are_refused(system: BareSystem) -> None:
    command = f"sh bin/mqadmin printMsg -n {NAMESRV} -t orders -c GBK"
    assert "there is no charset GBK" in run(system, command, status=2)


def start_namesrv_with_tls(system: BareSystem, key: str, *more: str) -> None:
    """REQUIRES: an Authority in /tmp."""
    os.chmod(system.path(key), 0o644)
    keys = ("mode=enforcing", "certPath=/tmp/server.pem", f"keyPath={key}", *more)
    options = " ".join(f"-Dtls.server.{one}" for one in keys)
    start(system, f"env JAVA_OPT='{options}' sh bin/mqnamesrv")


def ask_with_tls(system: BareSystem, environment: str = "", status: int = 0) -> str:
    return run(system, f"{environment} JAVA_OPT=-Dtls.enable=true "
                       f"sh bin/mqadmin getNamesrvConfig -n {NAMESRV}", status)


def test_certificates_of_the_system_are_found(system: BareSystem) -> None:
    authority = Authority(system.path("/tmp"))
    start_namesrv_with_tls(system, "/tmp/server.key")
    assert "certificate" in ask_with_tls(system, status=1)
    for name, bundle in BUNDLES.items():
        system.path(bundle).parent.mkdir(parents=True, exist_ok=True)
        shutil.copy(authority.certificate, system.path(bundle))
        assert "listenPort" in ask_with_tls(system), name
        assert "certificate" in ask_with_tls(system, "SSL_CERT_FILE=/dev/null", status=1), name
        system.path(bundle).unlink()

    assert "listenPort" in ask_with_tls(system, "SSL_CERT_FILE=/tmp/ca.pem")
    system.run("mkdir /tmp/trusted; cp /tmp/ca.pem /tmp/trusted/")
    subprocess.run(["openssl", "rehash", system.path("/tmp/trusted")], check=True, timeout=60)
    assert "listenPort" in ask_with_tls(system, "SSL_CERT_DIR=/tmp/trusted")


def test_openssl_needs_no_settings_and_no_module_of_the_system(system: BareSystem) -> None:
    """The key is encrypted as in Apache's guide (TLS-15)."""
    Authority(system.path("/tmp"))
    subprocess.run("openssl pkcs8 -topk8 -provider legacy -provider default -v1 PBE-SHA1-RC4-128 "
                   "-in server.key -out old.key -passout pass:secret".split(),
                   cwd=system.path("/tmp"), check=True, timeout=60)
    start_namesrv_with_tls(system, "/tmp/old.key", "keyPassword=secret")
    system.path("/tmp/fips.cnf").write_text(
        "openssl_conf = main\n[main]\nalg_section = all\n[all]\ndefault_properties = fips=yes\n")
    assert "listenPort" in ask_with_tls(
        system, "OPENSSL_CONF=/tmp/fips.cnf SSL_CERT_FILE=/tmp/ca.pem")


OLD_MACHINES = {"linux310": [sys.executable, old_kernel.__file__, "ENOSYS"],
                "old_docker": [sys.executable, old_kernel.__file__, "EPERM"],
                "first_x86_64": ["qemu-x86_64", "-cpu", "qemu64,-sse3"]}


@pytest.mark.parametrize("machine", OLD_MACHINES)
def test_old_machines_serve(machine: str, top: Path, directory: Path) -> None:
    """Without io_uring, through a kill of the broker, and with TLS."""
    binaries = archives.behind(OLD_MACHINES[machine], top, directory / "bin")
    cluster = servers.OurServers(directory, binaries,
                                 {**SMALL_FILES, "flushDiskType": "SYNC_FLUSH"})
    broker = f"127.0.0.1:{cluster.broker_port}"
    try:
        cluster.start()
        broker_requests.send(broker, "orders", 0, "first" * 100)
        cluster.kill_broker()
        cluster.start_broker()
        wait_for("the broker", lambda: servers.ask_route(cluster.address, "orders") == 0
                 and (directory / "mqbroker.log").read_text().count("boot success") == 2)
        subprocess.run(
            [binaries / "mqadmin", "sendMessage", "-n", cluster.address, "-t", "orders", "-b",
             "broker-a", "-i", "0", "-p", "second", "--timeout", "60000"], check=True, timeout=120,
            env=os.environ | {"JAVA_OPT": "-Dtls.enable=true -Dtls.client.authServer=false"})
        assert broker_requests.messages(broker, "orders", 0) == ["first" * 100, "second"]
    finally:
        cluster.stop()
    assert "threads (io_uring: E" in (directory / "mqbroker.log").read_text()
