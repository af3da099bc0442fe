"""A real control plane of Kubernetes on loopback, and Helm. The caller is in network.own_network().

It has etcd, the API server, the controllers and the scheduler. Its nodes and volumes are only
objects: lib/kubelet.py runs what is scheduled to them.
"""

import contextlib
import http.client
import json
import secrets
import shutil
import ssl
import subprocess
import threading
from collections.abc import Callable, Iterable
from pathlib import Path
from typing import Any

from lib import servers, suites
from lib.certificates import Authority
from lib.containers import Word, kill_group, run
from lib.groups import wait_for

PACKAGES = ("kubernetes-helm=4.2.0", "kubernetes-server=1.34.3", "etcd=3.4.16")
PORT = 6443
SERVICE_NETWORK = "127.0.1.0/24"
CONTROLLERS = ("statefulset", "deployment", "replicaset", "disruption", "serviceaccount",
               "garbagecollector", "persistentvolume-binder")
NODES, VOLUMES = 3, 20
Object = dict[str, Any]


class Programs:
    """They come from conda-forge, because Debian has neither Helm nor a control plane."""
    out = servers.ROOT / "build" / "kubernetes"

    def build(self) -> None:
        if not (self.out / "built").exists() and not shutil.which("micromamba"):
            raise servers.Trouble("micromamba is missing: it installs Helm and Kubernetes")
        suites.build_once(self.out, [], [
            "micromamba", "create", "--quiet", "--yes", "--prefix", "./env", "--override-channels",
            "--channel", "conda-forge", *PACKAGES], directory=self.out)

    def __getitem__(self, name: str) -> Path:
        return self.out / "env" / "bin" / name


PROGRAMS = Programs()


def helm(directory: Path, *arguments: Word, values: Object | None = None) -> str:
    """Talks to the ControlPlane in `directory`, if there is one, and to no other cluster."""
    file = directory / "values.json"
    file.write_text(json.dumps(values or {}))
    with_values: list[Word] = [] if values is None else ["--values", file]
    return run("env", "--ignore-environment", f"HOME={directory}",
               f"KUBECONFIG={directory}/kubeconfig", PROGRAMS["helm"], *arguments, *with_values)


class Refusal(servers.Trouble):
    def __init__(self, status: int, text: str):
        super().__init__(f"{status}: {text}")
        self.status = status


class ControlPlane(contextlib.ExitStack):
    """The end of its block kills what `start` has started."""

    def __init__(self, directory: Path):
        super().__init__()
        self.directory, self.token = directory, secrets.token_hex()
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self.tls = ssl.create_default_context(cafile=Authority(directory).certificate)

    def start(self) -> None:
        here = self.directory
        (here / "tokens.csv").write_text(f"{self.token},admin,admin,system:masters\n")
        (here / "kubeconfig").touch(mode=0o600)
        (here / "kubeconfig").write_text(json.dumps({
            "apiVersion": "v1", "kind": "Config", "current-context": "test",
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": "admin"}}],
            "users": [{"name": "admin", "user": {"token": self.token}}],
            "clusters": [{"name": "test", "cluster": {
                "server": f"https://127.0.0.1:{PORT}", "certificate-authority": "ca.pem"}}]}))
        etcd = "http://127.0.0.1:2379"
        self.spawn("etcd", f"--data-dir={here}/etcd", f"--listen-client-urls={etcd}",
                   f"--advertise-client-urls={etcd}", "--listen-peer-urls=http://127.0.0.1:2380")
        self.spawn("kube-apiserver", f"--etcd-servers={etcd}", f"--secure-port={PORT}",
                   "--bind-address=127.0.0.1", "--advertise-address=127.0.0.1",
                   "--endpoint-reconciler-type=none", f"--token-auth-file={here}/tokens.csv",
                   f"--tls-cert-file={here}/server.pem", "--authorization-mode=RBAC",
                   f"--tls-private-key-file={here}/server.key", "--service-account-issuer=test",
                   f"--service-account-key-file={here}/server.pem",
                   f"--service-account-signing-key-file={here}/server.key",
                   f"--service-cluster-ip-range={SERVICE_NETWORK}",
                   # No controller would take the taint `not-ready` from a new node.
                   "--disable-admission-plugins=TaintNodesByCondition")
        wait_for("the API server", self.is_ready, 180)
        common = (f"--kubeconfig={here}/kubeconfig", "--leader-elect=false", "--secure-port=0")
        self.spawn("kube-controller-manager", *common, f"--controllers={','.join(CONTROLLERS)}")
        self.spawn("kube-scheduler", *common)
        self.add_machines()

    def spawn(self, name: str, *flags: str) -> None:
        with (self.directory / f"{name}.log").open("w") as log:
            process = subprocess.Popen([PROGRAMS[name], *flags], env={}, stdin=subprocess.DEVNULL,
                                       stdout=log, stderr=log, start_new_session=True)
        self.callback(kill_group, process)
        self.processes[name] = process

    def is_ready(self) -> bool:
        for name, process in self.processes.items():
            if process.poll() is not None:
                log = (self.directory / f"{name}.log").read_text()
                raise servers.Trouble(f"{name} has ended: {log[-2000:]}")
        try:
            return bool(self.get("/api/v1/namespaces/default"))
        except (OSError, Refusal):
            return False

    def add_machines(self) -> None:
        room = {"cpu": "64", "memory": "256Gi", "pods": "110"}
        for name in (f"node-{number}" for number in range(NODES)):
            self.call("POST", "/api/v1/nodes", {
                "metadata": {"name": name, "labels": {"kubernetes.io/hostname": name}},
                "status": {"capacity": room, "allocatable": room}})
        for name in (f"volume-{number}" for number in range(VOLUMES)):
            self.call("POST", "/api/v1/persistentvolumes", {"metadata": {"name": name}, "spec": {
                "capacity": {"storage": "1Ti"}, "accessModes": ["ReadWriteOnce"],
                "hostPath": {"path": str(self.directory / name)}}})

    def add_namespace(self, name: str) -> None:
        """It admits only pods of the restricted level."""
        self.call("POST", "/api/v1/namespaces", {"metadata": {
            "name": name, "labels": {"pod-security.kubernetes.io/enforce": "restricted"}}})
        wait_for("the default ServiceAccount",
                 lambda: self.items(f"/api/v1/namespaces/{name}/serviceaccounts"))

    def send(self, method: str, path: str, body: Object | None = None,
             seconds: float | None = 60) -> http.client.HTTPResponse:
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        connection = http.client.HTTPSConnection("127.0.0.1", PORT, timeout=seconds,
                                                 context=self.tls)
        connection.request(method, path, None if body is None else json.dumps(body), {
            "Authorization": f"Bearer {self.token}", "Content-Type": kind, "Connection": "close"})
        answer = connection.getresponse()
        if answer.status >= 300:
            with answer:
                raise Refusal(answer.status, f"{method} {path}: {answer.read().decode()}")
        return answer

    def call(self, method: str, path: str, body: Object | None = None) -> Object:
        with self.send(method, path, body) as answer:
            return json.load(answer)

    def get(self, path: str) -> Object:
        return self.call("GET", path)

    def items(self, path: str) -> dict[str, Object]:
        return by_name(self.get(path)["items"])

    def watch(self, path: str, changed: Callable[[Object], None] = lambda _: None
              ) -> dict[str, Object]:
        """Returns the objects by name. A thread keeps them current until the API server ends."""
        objects: dict[str, Object] = {}
        # Without a version the API server would need progress reports, which this etcd lacks.
        events = self.send("GET", f"{path}?watch=true&resourceVersion=0", seconds=None)

        def follow() -> None:
            with events, contextlib.suppress(OSError, http.client.HTTPException):
                for event in map(json.loads, events):
                    if event["type"] == "ERROR":
                        raise servers.Trouble(f"the watch of {path}: {event['object']}")
                    name = event["object"]["metadata"]["name"]
                    if event["type"] == "DELETED":
                        del objects[name]
                    else:
                        objects[name] = event["object"]
                        changed(event["object"])
        threading.Thread(target=follow, daemon=True).start()
        return objects


def by_name(objects: Iterable[Object]) -> dict[str, Object]:
    return {one["metadata"]["name"]: one for one in objects}
