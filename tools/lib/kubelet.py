"""Stands in for the kubelets of a ControlPlane: runs one namespace's pods as processes. Needs root.

A container is process 1 in a chroot, with its pod's user, variables and volumes. The root has our
programs, this machine's libraries, and only such other commands as the image has. All pods share
loopback, so 0.0.0.0 in a pod's ConfigMap or command becomes the pod's address.
No container is restarted: whatever would cause a restart is listed in `problems`.
"""

import base64
import contextlib
import http.client
import os
import re
import shlex
import shutil
import signal
import ssl
import subprocess
import threading
import time
import traceback
from collections.abc import Sequence
from pathlib import Path

from lib import servers
from lib.containers import Word, kill_group, mount_steps, run
from lib.kubernetes import ControlPlane, Object
from lib.pod_network import PodNetwork, ports_of

PROGRAMS = ("mqnamesrv", "mqbroker", "mqcontroller", "mqproxy", "mqadmin", "mqconsole")
LIBRARIES = ("/usr/lib", "/lib", "/lib64")
# As in the Dockerfile.
IMAGE_VARIABLES = {"PATH": "/usr/bin", "HOME": "/home/rocketmq"}


class Kubelet(contextlib.ExitStack):
    """The end of its block kills all pods."""

    def __init__(self, plane: ControlPlane, namespace: str, directory: Path, binaries: Path):
        super().__init__()
        self.plane, self.path = plane, f"/api/v1/namespaces/{namespace}"
        self.directory, self.binaries = directory, binaries
        self.started: dict[str, Pod] = {}  # by uid, oldest first
        self.problems: list[str] = []
        self.closing = threading.Event()
        self.image = make_image(directory / "image")
        self.network = self.enter_context(PodNetwork(plane, namespace, directory / "hosts"))
        self.callback(self.end_pods)
        plane.watch(f"{self.path}/pods", self.notice)

    def notice(self, pod: Object) -> None:
        uid = pod["metadata"]["uid"]
        if "nodeName" not in pod["spec"] or self.closing.is_set():
            return
        if uid not in self.started:
            self.started[uid] = Pod(self, pod)
            self.started[uid].start()
        if "deletionTimestamp" in pod["metadata"]:
            self.started[uid].deleted.set()

    def end_pods(self) -> None:
        self.closing.set()
        for pod in list(self.started.values()):
            pod.join()

    def pod(self, name: str) -> "Pod":
        """The newest of this name."""
        return {pod.name: pod for pod in list(self.started.values())}[name]


def make_image(root: Path) -> Path:
    for folder in ("usr/bin", "dev", "etc", "proc", "home/rocketmq"):
        (root / folder).mkdir(parents=True)
    applets = re.sub("#.*", "", (servers.ROOT / "packaging/image/applets.txt").read_text()).split()
    for command in filter(None, map(shutil.which, ("bash", *applets))):
        shutil.copy(command, root / "usr/bin")
    (root / "etc/nsswitch.conf").write_text("hosts: files\n")
    return root


def replace_files(folder: Path, files: dict[str, bytes], mode: int) -> None:
    """All at once and behind symbolic links, as a kubelet does it."""
    version = folder / f"..{time.monotonic_ns()}"
    version.mkdir()
    for name, content in files.items():
        (version / name).write_bytes(content)
        (version / name).chmod(mode)
        if not (folder / name).is_symlink():
            (folder / name).symlink_to(f"..data/{name}")
    (folder / "..new").symlink_to(version.name)
    (folder / "..new").replace(folder / "..data")


class Pod(threading.Thread):
    def __init__(self, kubelet: Kubelet, pod: Object):
        super().__init__(name=pod["metadata"]["name"])
        self.kubelet, self.object, self.spec = kubelet, pod, pod["spec"]
        self.ip = kubelet.network.new_address()
        self.path = f"{kubelet.path}/pods/{self.name}"
        self.directory = kubelet.directory / f"{self.name}-{self.ip}"
        self.log = kubelet.directory / f"{self.name}-{self.ip}.log"
        self.container, = self.spec["containers"]
        self.volumes: dict[str, Path] = {}
        self.deleted = threading.Event()
        self.pid = 0  # of the container's process 1, as the host sees it

    def run(self) -> None:
        try:
            self.live()
        except servers.Trouble as trouble:
            self.kubelet.problems.append(f"{self.name}: {trouble}\n{self.output()[-2000:]}")
        except Exception:
            self.kubelet.problems.append(f"{self.name}: {traceback.format_exc()}")

    def output(self) -> str:
        return self.log.read_text(errors="replace") if self.log.exists() else ""

    def live(self) -> None:
        self.directory.mkdir()
        self.refresh_volumes()
        self.report(ready=False)
        with contextlib.ExitStack() as stack:
            for container in self.spec["initContainers"]:
                if code := self.launch(container, stack).wait(120):
                    raise servers.Trouble(f"{container['name']} has ended with {code}")
            process = self.launch(self.container, stack)
            self.probe_until_deleted(process)
            if self.kubelet.closing.is_set():
                return
            self.terminate(process)
        self.kubelet.network.silence(self.ip, self.object)
        self.kubelet.plane.call("DELETE", f"{self.path}?gracePeriodSeconds=0")

    def report(self, ready: bool) -> None:
        self.kubelet.plane.call("PATCH", f"{self.path}/status", {"status": {
            "phase": "Running", "podIP": self.ip, "podIPs": [{"ip": self.ip}], "conditions": [{
                "type": "Ready", "status": str(ready),
                "lastTransitionTime": time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime())}]}})

    def read(self, kind: str, name: str) -> Object:
        return self.kubelet.plane.get(f"{self.kubelet.path}/{kind}/{name}")

    def fill(self, volume: Object) -> Path:
        """Returns the volume's directory. It belongs to root and to the pod's fsGroup."""
        folder = self.directory / volume["name"]
        files: dict[str, bytes] = {}
        source = volume.get("configMap") or volume.get("secret") or {}
        if claim := volume.get("persistentVolumeClaim"):
            bound = self.read("persistentvolumeclaims", claim["claimName"])["spec"]["volumeName"]
            folder = self.kubelet.plane.directory / bound
        elif "configMap" in volume:
            files = {name: text.replace("0.0.0.0", self.ip).encode()
                     for name, text in self.read("configmaps", source["name"])["data"].items()}
        elif "secret" in volume:
            data = self.read("secrets", source["secretName"])["data"]
            files = {item["path"]: base64.b64decode(data[item["key"]]) for item in source["items"]}
        folder.mkdir(exist_ok=True)
        os.chown(folder, 0, self.spec["securityContext"]["fsGroup"])
        folder.chmod(0o2775)
        if files:
            replace_files(folder, files, source["defaultMode"])
        return folder

    def refresh_volumes(self) -> None:
        """A kubelet does this about once a minute."""
        self.volumes = {volume["name"]: self.fill(volume) for volume in self.spec["volumes"]}

    def variables(self, container: Object) -> dict[str, str]:
        metadata = self.object["metadata"]
        fields = {f"metadata.labels['{key}']": value for key, value in metadata["labels"].items()}
        fields["metadata.name"] = self.name
        found = dict(IMAGE_VARIABLES)
        for variable in container.get("env", []):
            name, source = variable["name"], variable.get("valueFrom", {})
            if field := source.get("fieldRef"):
                found[name] = fields[field["fieldPath"]]
            elif secret := source.get("secretKeyRef"):
                data = self.read("secrets", secret["name"])["data"]
                if secret["key"] in data or not secret.get("optional"):
                    found[name] = base64.b64decode(data[secret["key"]]).decode()
            else:
                found[name] = variable.get("value", "")
        return found

    def root_of(self, container: Object) -> Path:
        return self.directory / f"root-{container['name']}"

    def entry(self, container: Object) -> list[str]:
        """The command that runs another one as this container's."""
        user = self.spec["securityContext"]
        return ["env", "--ignore-environment",
                *(f"{name}={value}" for name, value in self.variables(container).items()),
                "unshare", f"--root={self.root_of(container)}", "--wd=/home/rocketmq",
                f"--setuid={user['runAsUser']}", f"--setgid={user['runAsGroup']}"]

    def launch(self, container: Object, stack: contextlib.ExitStack) -> subprocess.Popen[bytes]:
        root = self.root_of(container)
        run("cp", "--archive", "--link", self.kubelet.image, root)
        fixed = {"/etc/hosts": self.kubelet.network.hosts,
                 **{path: Path(path) for path in LIBRARIES if Path(path).exists()},
                 **{f"/usr/bin/{name}": self.kubelet.binaries / name for name in PROGRAMS}}
        own = container["volumeMounts"]
        mounts = {**fixed, **{mount["mountPath"]: self.volumes[mount["name"]] for mount in own}}
        read_only = [*fixed, *(mount["mountPath"] for mount in own if mount.get("readOnly"))]
        variables = self.variables(container)
        command = [re.sub(r"\$\((\w+)\)", lambda name: variables[name[1]], word)
                   .replace("0.0.0.0", self.ip) for word in container["command"]]
        steps: list[Sequence[Word]] = [
            ["hostname", self.name],
            *mount_steps(root, mounts, container["securityContext"]["readOnlyRootFilesystem"]),
            *(["mount", "-o", "remount,bind,ro", f"{root}{path}"] for path in read_only),
            ["exec", *self.entry(container), *command]]
        script = "\n".join(shlex.join(map(str, step)) for step in steps)
        with self.log.open("a") as log:
            process = subprocess.Popen(
                ["unshare", "--mount", "--pid", "--fork", "--uts", "sh", "-ec", script],
                stdin=subprocess.DEVNULL, stdout=log, stderr=log, start_new_session=True)
        stack.callback(kill_group, process)
        return process

    def exec(self, *command: str) -> str:
        """As `kubectl exec`."""
        return run("nsenter", f"--target={self.pid}", "--mount", "--pid", "--uts",
                   *self.entry(self.container), *command)

    def passes(self, probe: Object) -> bool:
        """As the kubelet's, it checks no certificate and shows none."""
        get, seconds = probe["httpGet"], probe["timeoutSeconds"]
        port = ports_of(self.object)[get["port"]]
        connection = http.client.HTTPConnection(self.ip, port, seconds)
        if get["scheme"] == "HTTPS":
            trusting = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
            trusting.check_hostname, trusting.verify_mode = False, ssl.CERT_NONE
            connection = http.client.HTTPSConnection(self.ip, port, timeout=seconds,
                                                     context=trusting)
        with contextlib.closing(connection):
            try:
                connection.request("GET", get["path"])
                return 200 <= connection.getresponse().status < 400
            except (OSError, http.client.HTTPException):
                return False

    def probe_until_deleted(self, process: subprocess.Popen[bytes]) -> None:
        probes = {kind: self.container[f"{kind}Probe"] for kind in ("liveness", "readiness")}
        due = {kind: time.monotonic() + probe.get("initialDelaySeconds", 0)
               for kind, probe in probes.items()}
        failures = dict.fromkeys(probes, 0)
        children = Path(f"/proc/{process.pid}/task/{process.pid}/children")
        ready = False
        while not self.kubelet.closing.wait(0.25):
            if process.poll() is not None:
                raise servers.Trouble(f"its container has ended with {process.returncode}")
            self.pid = self.pid or int(children.read_text() or 0)
            if self.pid and self.deleted.is_set():
                return
            for kind in [kind for kind in probes if due[kind] <= time.monotonic()]:
                due[kind] += probes[kind]["periodSeconds"]
                passed = self.passes(probes[kind])
                failures[kind] = 0 if passed else failures[kind] + 1
                failed = failures[kind] >= probes[kind]["failureThreshold"]
                if kind == "liveness" and failed:
                    raise servers.Trouble("its liveness probe fails")
                if kind == "readiness" and (failed if ready else passed):
                    ready = passed
                    self.report(ready)

    def terminate(self, process: subprocess.Popen[bytes]) -> None:
        deadline = time.monotonic() + self.spec["terminationGracePeriodSeconds"]
        os.kill(self.pid, signal.SIGTERM)
        while process.poll() is None and not self.kubelet.closing.wait(0.05):
            if time.monotonic() > deadline:
                raise servers.Trouble("it has not stopped within its grace period")
        if process.returncode:
            raise servers.Trouble(f"it has stopped with {process.returncode}")
