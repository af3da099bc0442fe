"""Runs Apache's gRPC push consumer for Java behind nginx and behind HAProxy.

The consumer's FIFO listener takes 90 s for its first message, which is longer than a
lease. nginx has its defaults: it opens a connection for each call, and ends a stream that is silent
for 60 s. HAProxy is killed and started again while the listener works, which cuts all connections.
Each message must come once, and in order.

Needs `tools/setup balancers`.
"""

import contextlib
import os
import shutil
import socket
import subprocess
import time
from pathlib import Path

import pytest

from lib import broker_requests, servers, suites
from lib.groups import Group, Member, wait_for
from lib.proxies import Proxy

pytestmark = [pytest.mark.named, pytest.mark.clients("grpcjava")]

QUEUES = 4
WORK_SECONDS = 90
RESTART_AFTER = 5  # seconds of the listener's work
# The paths only keep nginx out of the system's directories.
NGINX = """
daemon off;
master_process off;
pid nginx.pid;
events {{}}
http {{
  access_log off;
  client_body_temp_path temp;
  fastcgi_temp_path temp;
  proxy_temp_path temp;
  scgi_temp_path temp;
  uwsgi_temp_path temp;
  server {{
    listen {front} http2;
    location / {{ grpc_pass {back}; }}
  }}
}}
"""
HAPROXY = """
listen mq
  mode tcp
  maxconn 100
  timeout connect 5s
  timeout client 50s
  timeout server 50s
  bind {front}
  server proxy {back}
"""


class Balancer:
    """One process in front of `proxy`. `flags` end with the one that takes its configuration."""

    def __init__(self, directory: Path, flags: list[str], template: str, proxy: Proxy):
        self.name, self.log = directory.name, directory / "output.log"
        self.port = servers.free_ports()[0]
        self.address = f"127.0.0.1:{self.port}"
        program = shutil.which(self.name, path=f"{os.environ['PATH']}:/usr/sbin")
        if program is None:
            raise servers.Trouble(f"{self.name} is missing: run tools/setup balancers")
        config = directory / "config"
        self.command = [program, *flags, str(config)]
        self.process: subprocess.Popen[bytes] | None = None
        directory.mkdir()
        config.write_text(template.format(front=self.address, back=proxy.grpc))

    def start(self) -> None:
        with self.log.open("a") as output:
            self.process = subprocess.Popen(self.command, stdin=subprocess.DEVNULL, stdout=output,
                                            stderr=output)
        wait_for(f"the port of {self.name}; see {self.log}", self.listens)

    def listens(self) -> bool:
        if self.process and self.process.poll() is not None:
            raise servers.Trouble(f"{self.name} has ended: {self.log.read_text()[-2000:]}")
        try:
            socket.create_connection(("127.0.0.1", self.port), timeout=5).close()
        except OSError:
            return False
        return True

    def kill(self) -> None:
        if self.process:
            self.process.kill()
            self.process.wait()


def consume_behind(balancer: Balancer, group: Group, broker: Member, restarts: bool) -> None:
    """With a topic and a group that have the balancer's name."""
    name = balancer.name
    broker_requests.set_topic(broker.address, name, QUEUES, attributes="+message.type=FIFO")
    broker_requests.set_group(broker.address, name, consumeMessageOrderly=True)
    wait_for("the route", lambda: servers.ask_route(group.address, name) == 0)
    command = [*suites.SUITES["grpcjava"].command()[:-1], "interop.SlowFifoClient",
               balancer.address, name, name, str(WORK_SECONDS)]
    with contextlib.ExitStack() as stack:
        stack.callback(balancer.kill)
        balancer.start()
        client = stack.enter_context(subprocess.Popen(command, stdout=subprocess.PIPE, text=True))
        stack.callback(client.kill)
        for line in client.stdout or ():
            print(line.strip())
            if restarts and line.strip() == "working":
                time.sleep(RESTART_AFTER)
                balancer.kill()
                balancer.start()
                print("restarted")
        assert client.wait() == 0


def test_nginx_repeats_no_message(group: Group, broker: Member, proxy: Proxy) -> None:
    home = group.directory / "nginx"
    nginx = Balancer(home, ["-e", "stderr", "-p", str(home), "-c"], NGINX, proxy)
    consume_behind(nginx, group, broker, restarts=False)


def test_haproxy_restart_repeats_no_message(group: Group, broker: Member, proxy: Proxy) -> None:
    haproxy = Balancer(group.directory / "haproxy", ["-db", "-f"], HAPROXY, proxy)
    consume_behind(haproxy, group, broker, restarts=True)
