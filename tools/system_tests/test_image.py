"""Builds the container image, and runs the commands of docs/installing.md from its unpacked root.

It builds the archive first, unless --packages names a directory that has one. No container engine
takes part: lib/containers.py stands in for one. Needs root.
"""

import fcntl
import filecmp
import hashlib
import json
import os
import re
import shutil
import ssl
import subprocess
import tarfile
import urllib.error
import urllib.request
from pathlib import Path

import pytest
import yaml

from lib import archives, servers, suites
from lib.containers import Host, Image, run
from lib.groups import wait_for

pytestmark = [pytest.mark.named, pytest.mark.own_network]

BUILD = servers.ROOT / "packaging/image/build"
COMPOSE = servers.ROOT / "compose.yaml"
PROGRAMS = archives.PROGRAMS
STORE = "/home/rocketmq/store"
NAMESRV = "127.0.0.1:9876"
STANDALONE_PORTS = {port: port for port in (9876, 10909, 10911, 8081, 8082)}
LAST_LINE = "Ctrl-C stops it."  # of the start of mqstandalone
IDLE = ["sh", "-c", "echo ready && exec sleep 600"]
ELF_AARCH64 = 183


@pytest.fixture(scope="module", autouse=True)
def installed_tools():
    if os.geteuid() != 0:
        raise servers.Trouble("the containers of this test need root")
    run(servers.ROOT / "tools/setup", "image", "image_test", seconds=1800)


@pytest.fixture(scope="module")
def built(options, tmp_path_factory):
    """A directory with the archive, its image and the unpacked image. The workers share it."""
    base = tmp_path_factory.getbasetemp()
    shared = base.parent if "PYTEST_XDIST_WORKER" in os.environ else base
    out = shared / "image"
    with (shared / "image.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not out.exists():
            out.mkdir()
            archive = archives.archive("x86_64", options.packages)
            (out / archive.name).symlink_to(archive)
            Image.unpack(Path(run(BUILD, archive, out).strip()), out / "unpacked")
            (out / "complete").touch()
    if not (out / "complete").exists():
        raise servers.Trouble("the image was not built: see the error of another case")
    return out


@pytest.fixture(scope="module")
def other_architecture(tmp_path_factory):
    """The image of an archive for aarch64 whose programs are empty files."""
    out = tmp_path_factory.mktemp("aarch64")
    archive = out / "rocketmq-cpp-1.2.3+git4-linux-aarch64.tar.gz"
    write_archive(archive, PROGRAMS)
    return Path(run(BUILD, archive).strip())


@pytest.fixture(scope="module")
def rebuilt(built, tmp_path_factory):
    """A second image of the same archive. Unlike a case, this fixture reaches apt's mirrors."""
    out = tmp_path_factory.mktemp("again") / "with spaces"
    out.mkdir()
    return Path(run(BUILD, shutil.copy(next(built.glob("*.tar.gz")), out)).strip())


@pytest.fixture
def image(built):
    return Image(built / "unpacked")


@pytest.fixture
def host(image, directory, surroundings):
    with Host(image, directory) as running:
        yield running


def write_archive(path, programs):
    with tarfile.open(path, "w:gz") as archive:
        for name in (*(f"libexec/{program}" for program in programs), "monitoring/alerts.yml"):
            archive.addfile(tarfile.TarInfo(f"rocketmq-cpp/{name}"))


def mqadmin(image, subcommand, *flags):
    """Runs on the host."""
    return run(image.root / "usr/bin/mqadmin", subcommand, "-n", NAMESRV, *flags, seconds=60)


def send(image, topic, body):
    assert "SEND_OK" in mqadmin(image, "sendMessage", "-t", topic, "-p", body)


def create_topic(image, topic, *flags):
    mqadmin(image, "updateTopic", "-c", "DefaultCluster", "-t", topic, *flags)
    wait_for(f"the route of {topic}", lambda: servers.ask_route(NAMESRV, topic) == 0)


def bodies(image, topic):
    return re.findall(r"BODY: (.*)", mqadmin(image, "consumeMessage", "-t", topic))


def console_status(token):
    request = urllib.request.Request("http://127.0.0.1:8082/api/v1/topics",
                                     headers={"Authorization": f"Bearer {token}"})
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    try:
        with opener.open(request, timeout=30) as answer:
            return answer.status
    except urllib.error.HTTPError as error:
        return error.code


def printed_token(container):
    return re.search(r"shown only now: (\S+)", container.log.read_text())[1]


def compose_service(broker_ip):
    """Compose validates the file, and fills in its variable. That needs no engine."""
    os.environ["ROCKETMQ_BROKER_IP"] = broker_ip
    printed = run("docker-compose", "--file", COMPOSE, "config")
    return yaml.safe_load(printed)["services"]["rocketmq"]


def files_of(root):
    """Owner, group, mode and content of each path."""
    def content(path):
        if path.is_symlink():
            return os.readlink(path)
        return hashlib.sha256(path.read_bytes()).hexdigest() if path.is_file() else ""
    return {str(path.relative_to(root)): (status.st_uid, status.st_gid, oct(status.st_mode),
                                          content(path))
            for path in root.rglob("*") if (status := path.lstat())}


def test_size_is_under_100_mb_unpacked(built, image):
    unpacked = int(run("du", "--summarize", "--block-size=1", image.root).split()[0])
    file = next(built.glob("*.image.tar"))
    print(f"unpacked: {unpacked / 1e6:.1f} MB; the file: {file.stat().st_size / 1e6:.1f} MB")
    assert max(unpacked, file.stat().st_size) < 100e6


def test_default_command_serves_as_user_3000_and_keeps_its_volume(host, image):
    mounts = {STORE: host.volume("store", STORE)}
    first = host.run("first", mounts=mounts, ports=STANDALONE_PORTS)
    first.await_log(LAST_LINE)
    assert "Consumed 1000 messages" in first.log.read_text()
    status = re.findall(r"^(?:Name|Uid|Gid):\t(\S+)", first.exec("cat", "/proc/1/status"), re.M)
    assert status == ["mqstandalone", "3000", "3000"]
    create_topic(image, "orders")
    send(image, "orders", "hello")
    assert (console_status(printed_token(first)), console_status("wrong")) == (200, 401)
    assert first.stop() == 0
    assert first.log.read_text().endswith("Stopped.\n")
    assert (mounts[STORE] / "commitlog").stat().st_uid == 3000

    host.close()  # It frees the published ports.
    host.run("second", mounts=mounts, ports=STANDALONE_PORTS).await_log(LAST_LINE)
    assert bodies(image, "orders") == ["hello"]
    assert console_status(printed_token(first)) == 200


@pytest.mark.parametrize(("shell", "read_only"), [([], False), (["sh"], True)],
                         ids=["plain", "sh_and_read_only"])
def test_namesrv_and_broker_serve_from_two_containers(host, image, directory, shell, read_only):
    settings = directory / "broker.conf"
    settings.write_text("brokerIP1=127.0.0.1\nmetricsExporterType=PROM\n")
    settings.chmod(0o644)
    store = host.volume("store", STORE)
    namesrv = host.run("namesrv", [*shell, "mqnamesrv"], ports={9876: 9876}, read_only=read_only)
    broker = host.run("broker-a", [*shell, "mqbroker", "-c", "broker.conf"], read_only=read_only,
                      environment=["NAMESRV_ADDR=namesrv:9876", "ROCKETMQ_LOG_FORMAT=json",
                                   "TZ=Asia/Shanghai"],
                      mounts={STORE: store, "/home/rocketmq/broker.conf": settings},
                      ports={10909: 10909, 10911: 10911})
    servers.await_route(NAMESRV, lambda: namesrv.is_running() and broker.is_running())

    create_topic(image, "orders")
    send(image, "orders", "hello")
    assert bodies(image, "orders") == ["hello"]
    assert " broker-a " in mqadmin(image, "clusterList")  # The host name.
    broker.exec("wget", "-q", "-O", "-", "http://127.0.0.1:5557/readyz")
    line = next(line for line in broker.log.read_text().splitlines() if line.startswith("{"))
    assert json.loads(line)["time"].endswith("+08:00")

    assert (broker.stop(), namesrv.stop()) == (0, 0)
    assert (store / "commitlog").is_dir() and not (store / "abort").exists()


@pytest.mark.parametrize("user", ["3000:3000", "12345"])
def test_read_only_root_needs_only_the_volume(host, image, user):
    container = host.run("rocketmq", user=user, read_only=True, ports=STANDALONE_PORTS,
                         mounts={STORE: host.volume("store", STORE)})
    container.await_log(LAST_LINE)
    with pytest.raises(servers.Trouble, match="Read-only file system"):
        container.exec("touch", "/tmp/file")
    create_topic(image, "orders")
    send(image, "orders", "hello")
    assert bodies(image, "orders") == ["hello"]
    assert container.stop() == 0


def test_the_store_is_a_volume(image):
    assert image.description["config"]["Volumes"] == {STORE: {}}


def test_shells_find_all_commands(host, image):
    container = host.run("idle", IDLE)
    container.await_log("ready")
    assert container.exec("/bin/sh", "-c", "whoami; pwd").split() == ["rocketmq", "/home/rocketmq"]
    assert container.exec("/bin/bash", "-c", "echo {1..3}") == "1 2 3\n"
    for name in PROGRAMS:
        outputs = {container.exec(*command, "--version")
                   for command in ([f"/usr/bin/{name}"], [name], ["sh", name], [f"./{name}"])}
        assert len(outputs) == 1 and name in outputs.pop()
    links = {path.name for path in (image.root / "usr/bin").iterdir() if path.is_symlink()}
    assert links - set(container.exec("busybox", "--list").split()) == set()


def test_certificates_and_licences_are_there(image):
    bundle = image.root / "etc/ssl/certs/ca-certificates.crt"
    assert len(ssl.create_default_context(cafile=bundle).get_ca_certs()) > 100
    docs = image.root / "usr/share/doc"
    packages = re.findall(r"^Package: (.*)", (docs / "debian-packages.txt").read_text(), re.M)
    assert packages == ["busybox-static", "bash-static", "ca-certificates", "tzdata"]
    for name in (*(f"{package}/copyright" for package in packages), "../common-licenses/GPL-2",
                 "rocketmq-cpp/LICENSE", "rocketmq-cpp/licenses/README.md"):
        assert (docs / name).stat().st_size > 0


@pytest.mark.clients("grpcjava")
def test_compose_serves_clients_on_the_host(host, image):
    service = compose_service(broker_ip="")
    # Each version of Compose prints ports and volumes in a form of its own.
    written = yaml.safe_load(COMPOSE.read_text())["services"]["rocketmq"]
    published = [port.split(":") for port in written["ports"]]
    assert {address for address, _, _ in published} == {"127.0.0.1"}
    volumes = [volume.split(":") for volume in written["volumes"]]
    form, *check = service["healthcheck"]["test"]
    assert (service["image"], form) == ("rocketmq-cpp", "CMD")

    def is_healthy(container):
        try:
            container.exec(*check)
        except servers.Trouble:
            return not container.is_running()
        return True

    for part in ("proxy", "console"):
        partial = host.run(f"no-{part}", [*service["command"], f"--no-{part}"])
        partial.await_log(LAST_LINE)
        assert not is_healthy(partial)
        assert partial.stop() == 0

    # Docker passes the user's HTTP proxy on to containers.
    container = host.run("rocketmq", service["command"],
                         environment=["http_proxy=http://127.0.0.1:1"],
                         mounts={path: host.volume(name, path) for name, path in volumes},
                         ports={int(outer): int(inner) for _, outer, inner in published})
    container.await_log(LAST_LINE)
    assert is_healthy(container)
    send(image, "TestTopic", "hello")
    assert bodies(image, "TestTopic") == ["hello"]
    mqadmin(image, "updateSubGroup", "-c", "DefaultCluster", "-g", "fifo", "-o", "true")
    run(*suites.GRPC_JAVA.command()[:-1], "interop.SlowFifoClient", "127.0.0.1:8081",
        "yourFifoTopic", "fifo", "0")
    assert console_status(printed_token(container)) == 200
    assert container.stop() == 0
    # The health check leaves nothing in the log.
    assert re.findall(r" WARN ([^:\n]*)", container.log.read_text()) == []
    assert (host.volume("store", STORE) / "commitlog").is_dir()


def test_compose_serves_other_containers_by_its_name(host):
    host.run("rocketmq", compose_service(broker_ip="rocketmq")["command"]).await_log(LAST_LINE)
    client = host.run("client", IDLE, environment=["NAMESRV_ADDR=rocketmq:9876"])
    client.await_log("ready")
    assert "SEND_OK" in client.exec("mqadmin", "sendMessage", "-t", "TestTopic", "-p", "hello")


def test_dockerfile_makes_the_same_image(built, image, directory):
    """The first stage needs a registry. A stage that only unpacks the layer takes its place."""
    context = directory / "context"
    context.mkdir()
    with tarfile.open(next(built.glob("*.image.tar"))) as saved:
        (layer,) = json.load(saved.extractfile("manifest.json"))[0]["Layers"]
        (context / "layer.tar").write_bytes(saved.extractfile(layer).read())
    first, last = (servers.ROOT / "Dockerfile").read_text().split("FROM scratch\n")
    assert "packaging/image/layer" in first
    (context / "Dockerfile").write_text(
        f"FROM scratch AS build\nADD layer.tar /rootfs/\nFROM scratch\n{last}")
    run("buildah", "--root", directory / "storage", "--runroot", directory / "run",
        "--storage-driver=vfs", "build", "--pull-never", "--identity-label=false",
        f"--tag=docker-archive:{directory}/image.tar", context)

    theirs = Image.unpack(directory / "image.tar", directory / "unpacked")
    config = image.description["config"]
    for label in ("version", "created"):  # A Dockerfile can't take them from the archive.
        del config["Labels"][f"org.opencontainers.image.{label}"]
    assert theirs.description["config"] == config
    assert files_of(theirs.root) == files_of(image.root)


def test_podman_loads_the_image_under_its_name(built, image, directory):
    podman = ["podman", "--root", directory / "storage", "--runroot", directory / "run",
              "--tmpdir", directory / "tmp", "--storage-driver=vfs", "--events-backend=none",
              "--cgroup-manager=cgroupfs"]
    run(*podman, "load", "--input", next(built.glob("*.image.tar")))
    (loaded,) = json.loads(run(*podman, "image", "inspect", "rocketmq-cpp"))
    assert loaded["Config"] == image.description["config"]


def test_same_archive_gives_the_same_bytes(built, rebuilt):
    assert filecmp.cmp(rebuilt, built / rebuilt.name, shallow=False)
    digest = hashlib.sha256(rebuilt.read_bytes()).hexdigest()
    assert Path(f"{rebuilt}.sha256").read_text() == f"{digest}  {rebuilt.name}\n"


def test_arm64_archive_gets_arm64_shells(other_architecture, directory):
    image = Image.unpack(other_architecture, directory / "unpacked")
    assert image.description["architecture"] == "arm64"
    assert image.description["config"]["Labels"]["org.opencontainers.image.version"] == "1.2.3+git4"
    for shell in ("busybox", "bash"):
        assert (image.root / "usr/bin" / shell).read_bytes()[18] == ELF_AARCH64


@pytest.mark.parametrize(("name", "programs", "error"), [
    ("rocketmq.tar.gz", PROGRAMS, "rocketmq.tar.gz is not named rocketmq-cpp-VERSION-linux-"),
    ("rocketmq-cpp-1-linux-x86_64.tar.gz", PROGRAMS[:1], "has no libexec/mqbroker"),
], ids=["name", "content"])
def test_wrong_archive_is_refused(directory, name, programs, error):
    write_archive(directory / name, programs)
    done = subprocess.run([BUILD, directory / name], capture_output=True, text=True, timeout=60,
                          check=False)
    assert done.returncode == 1 and error in done.stderr
    assert os.listdir(directory) == [name]
