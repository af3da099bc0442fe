"""The users and keys of a cluster with access control, and signed requests to it."""

import base64
import contextlib
import hmac
import json
import os
import socket
import subprocess
from collections.abc import Iterator, Mapping
from typing import Any, NamedTuple

from lib import servers
from lib.groups import Group, Keys, wait_for
from lib.proxies import Command, Proxy


class User(NamedTuple):
    name: str
    secret: str

    def environment(self) -> dict[str, str]:
        return {"ROCKETMQ_ACCESS_KEY": self.name, "ROCKETMQ_SECRET_KEY": self.secret}


ADMIN, INNER = User("admin", "secret-of-admin"), User("inner", "secret-of-inner")
# The clients' programs know these two.
APP, GUEST = User("app", "secret-of-app"), User("guest", "secret-of-guest")
STRANGER = User("", "")

INNER_KEY = {"innerClientAuthenticationCredentials":
             json.dumps({"accessKey": INNER.name, "secretKey": INNER.secret})}
USER_KEYS = {**INNER_KEY, "initAuthenticationUser":
             json.dumps({"username": ADMIN.name, "password": ADMIN.secret})}
CLOSED = {**USER_KEYS, "authenticationEnabled": "true", "authorizationEnabled": "true"}
SUCCESS, NO_PERMISSION = 0, 16


def expect(holds: object, reason: str) -> None:
    if not holds:
        raise servers.Trouble(reason)


def signed(user: User, body: bytes, fields: Mapping[str, object]) -> dict[str, str]:
    """The fields of a request, with the signature of ACCESS-1."""
    texts = {key: str(value) for key, value in fields.items()}
    if user != STRANGER:
        texts["AccessKey"] = user.name
        content = "".join(texts[key] for key in sorted(texts)).encode() + body
        digest = hmac.digest(user.secret.encode(), content, "sha1")
        texts["Signature"] = base64.b64encode(digest).decode()
    return texts


def ask(user: User, address: str, code: int, body: bytes = b"",
        **fields: object) -> tuple[Any, bytes]:
    """Returns header and body of the answer to a signed request."""
    with servers.connect(address, timeout=60) as stream, stream.makefile("rb") as answers:
        stream.sendall(servers.frame(code, body, signed(user, body, fields)))
        header, answer = servers.read_frame(answers)
    return header, answer


def run_mqadmin(group: Group, line: str,
                environment: Mapping[str, str]) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        [group.binaries / "mqadmin", *line.split(), "-n", group.address, "--timeout", "30000"],
        env={**os.environ, **environment}, capture_output=True, text=True, timeout=400, check=False)


def mqadmin(group: Group, line: str) -> str:
    done = run_mqadmin(group, line, ADMIN.environment())
    expect(done.returncode == 0, f"mqadmin {line}: {done.stdout}{done.stderr}")
    return done.stdout


def await_catalog(group: Group, groups: int) -> None:
    def all_follow() -> bool:
        status = run_mqadmin(group, "catalogStatus -c DefaultCluster", ADMIN.environment())
        return status.returncode == 0 and status.stdout.count("\n") == 1 + groups
    wait_for("a catalog that each group follows", all_follow)


def restart_namesrv(group: Group, keys: Keys) -> None:
    servers.stop_all([group.namesrv], seconds=60)
    group.start_namesrv(keys)

    def listens() -> bool:
        expect(group.namesrv.poll() is None, "the NameServer has ended")
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", group.namesrv_port)) == 0
    wait_for("the NameServer's port", listens)


def tools_home(group: Group) -> dict[str, str]:
    """The environment in which either mqadmin finds its user in tools.yml."""
    home = group.directory / "home"
    (home / "conf").mkdir(parents=True, exist_ok=True)
    (home / "conf/tools.yml").write_text(f"accessKey: {ADMIN.name}\nsecretKey: {ADMIN.secret}\n")
    return {"ROCKETMQ_HOME": str(home)}


@contextlib.contextmanager
def running_proxy(group: Group, command: Command = (),
                  keys: Mapping[str, object] = INNER_KEY) -> Iterator[Proxy]:
    proxy = Proxy(group.directory / "proxy", command or [group.binaries / "mqproxy"],
                  group.address, keys)
    try:
        proxy.start()
        yield proxy
    finally:
        proxy.stop()
