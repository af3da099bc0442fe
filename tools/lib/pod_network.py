"""Stands in for the network, the DNS and kube-proxy of one namespace of Kubernetes, on loopback.

Each new pod gets a new address. DNS is a hosts file that follows the Services late, as a cache
does. The address of a pod that is gone answers nothing, not even with a reset.
"""

import contextlib
import itertools
import select
import socket
import threading
import time
from collections import deque
from collections.abc import Iterator
from pathlib import Path

from lib.kubernetes import ControlPlane, Object

DNS_LAG_SECONDS = 5
HOSTS_BYTES = 1 << 14
BALANCER = "127.0.2.1"  # the address of each Service of the type LoadBalancer


def is_ready(pod: Object) -> bool:
    return "deletionTimestamp" not in pod["metadata"] and any(
        (condition["type"], condition["status"]) == ("Ready", "True")
        for condition in pod["status"].get("conditions", []))


def ports_of(pod: Object) -> dict[str, int]:
    return {port["name"]: port["containerPort"] for port in pod["spec"]["containers"][0]["ports"]}


class PodNetwork(contextlib.ExitStack):
    def __init__(self, plane: ControlPlane, namespace: str, hosts: Path):
        super().__init__()
        self.hosts, self.domain = hosts, f"{namespace}.svc.cluster.local"
        self.numbers = itertools.count(10)
        self.fronts: dict[socket.socket, tuple[str, Object]] = {}  # a Service's name and port
        self.pods = plane.watch(f"/api/v1/namespaces/{namespace}/pods")
        self.services = plane.watch(f"/api/v1/namespaces/{namespace}/services")
        self.closing = threading.Event()
        hosts.write_text("127.0.0.1 localhost\n")
        thread = threading.Thread(target=self.serve)
        thread.start()
        self.callback(thread.join)
        self.callback(self.closing.set)

    def new_address(self) -> str:
        return f"127.0.0.{next(self.numbers)}"

    def silence(self, ip: str, pod: Object) -> None:
        """Linux drops what comes to a port whose backlog is full."""
        for port in ports_of(pod).values():
            self.enter_context(socket.create_server((ip, port), backlog=0))
            filler = self.enter_context(socket.socket())
            filler.setblocking(False)
            filler.connect_ex((ip, port))

    def endpoints(self, service: Object) -> list[Object]:
        spec = service["spec"]
        return [pod for pod in list(self.pods.values())
                if spec["selector"].items() <= pod["metadata"]["labels"].items()
                and "podIP" in pod["status"]
                and (spec.get("publishNotReadyAddresses") or is_ready(pod))]

    def records(self) -> Iterator[str]:
        yield "127.0.0.1 localhost"
        for name, service in list(self.services.items()):
            if service["spec"]["clusterIP"] != "None":
                yield f"{service['spec']['clusterIP']} {name}.{self.domain}"
                continue
            for pod in self.endpoints(service):
                if pod["spec"].get("subdomain") == name:
                    yield f"{pod['status']['podIP']} {pod['spec']['hostname']}.{name}.{self.domain}"

    def serve(self) -> None:
        pending: deque[tuple[float, str]] = deque()
        latest = ""
        with self.hosts.open("r+b", buffering=0) as hosts:
            while not self.closing.is_set():
                if (text := "\n".join(self.records())) != latest:
                    pending.append((time.monotonic() + DNS_LAG_SECONDS, latest := text))
                while pending and pending[0][0] <= time.monotonic():
                    # Pods have this very file mounted, and must never find it empty.
                    hosts.seek(0)
                    hosts.write(pending.popleft()[1].ljust(HOSTS_BYTES, "\n").encode())
                self.open_fronts()
                for front in select.select(list(self.fronts), [], [], 0.2)[0]:
                    self.pass_on(front.accept()[0], *self.fronts[front])
        for front in self.fronts:
            front.close()

    def open_fronts(self) -> None:
        opened = {front.getsockname() for front in self.fronts}
        for name, service in list(self.services.items()):
            spec = service["spec"]
            ip = BALANCER if spec["type"] == "LoadBalancer" else spec["clusterIP"]
            for port in spec["ports"]:
                if ip != "None" and (ip, port["port"]) not in opened:
                    self.fronts[socket.create_server((ip, port["port"]))] = name, port

    def pass_on(self, client: socket.socket, name: str, port: Object) -> None:
        """To the oldest endpoint, which a rollout takes away."""
        pods = self.endpoints(self.services[name]) if name in self.services else []
        if not pods:
            client.close()
            return
        target = pods[0]["status"]["podIP"], ports_of(pods[0])[port["targetPort"]]
        threading.Thread(target=relay, args=(client, target), daemon=True).start()


def relay(client: socket.socket, target: tuple[str, int]) -> None:
    with client, contextlib.suppress(OSError), socket.create_connection(target, 30) as server:
        other = {client: server, server: client}
        for end in other:
            end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        while True:
            for end in select.select(list(other), [], [])[0]:
                if not (data := end.recv(1 << 16)):
                    return
                other[end].sendall(data)
