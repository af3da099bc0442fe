"""The set-ups of ours that tools/bench measures besides a single open broker."""

import contextlib
import json
import os
import subprocess
from pathlib import Path
from unittest import mock

from lib import certificates, groups, servers

ADMIN = {"ROCKETMQ_ACCESS_KEY": "admin", "ROCKETMQ_SECRET_KEY": "secret of the admin"}
USER = {"ROCKETMQ_ACCESS_KEY": "bench", "ROCKETMQ_SECRET_KEY": "secret of the load"}
OTHER_POLICIES = 9  # The user has these besides the one that allows its sends.


class OurGroup:
    """A NameServer and a DLedger group of three."""

    name = "ours"

    def __init__(self, directory: Path, binaries: Path, keys: groups.Keys) -> None:
        self.directory, self.keys = directory, keys
        self.group = groups.new_group(directory, binaries)
        self.address = self.group.address
        self.running = contextlib.ExitStack()

    def start(self) -> None:
        self.running.enter_context(self.group).start_dledger(self.keys)
        self.group.master(replicas=2)

    def pids(self) -> dict[str, int]:
        started = {each.name: each.process.pid
                   for each in (*self.group.members, *self.group.controllers) if each.process}
        return {"namesrv": self.group.namesrv.pid, **started}

    def stop(self) -> None:
        self.running.close()


class OurPair(OurGroup):
    """A NameServer, two brokers in controller mode, and three controllers."""

    def start(self) -> None:
        self.running.enter_context(self.group)
        self.group.controlled_master(self.group.start_controller_pair(self.keys))


class SecuredServers:
    """A NameServer and a broker. While they run, programs that are started get their settings."""

    name = "ours"

    def __init__(self, directory: Path, binaries: Path, keys: groups.Keys, *, signed: bool,
                 tls: bool) -> None:
        self.directory, self.binaries, self.signed, self.tls = directory, binaries, signed, tls
        first_user = dict(zip(("username", "password"), ADMIN.values(), strict=True))
        access = {"authenticationEnabled": "true", "authorizationEnabled": "true",
                  "initAuthenticationUser": json.dumps(first_user)}
        all_keys = {**keys, **access} if signed else keys
        self.servers = servers.OurServers(directory, binaries, all_keys)
        self.address: str = self.servers.address
        self.running = contextlib.ExitStack()

    def start(self) -> None:
        if self.tls:
            authority = certificates.Authority(self.directory)
            self.running.enter_context(authority.used_by_servers("permissive"))
        self.running.callback(self.servers.stop)
        self.servers.start()
        if self.signed:
            name, password = USER.values()
            topics = ["Topic:bench-*", *(f"Topic:other-{i}" for i in range(OTHER_POLICIES))]
            self.mqadmin("createUser", "-u", name, "-p", password)
            self.mqadmin("createAcl", "-s", f"User:{name}", "-r", ",".join(topics), "-a", "Pub",
                         "-d", "Allow")
            self.running.enter_context(mock.patch.dict(os.environ, USER))

    def mqadmin(self, *arguments: str) -> None:
        done = subprocess.run(
            [self.binaries / "mqadmin", *arguments, "-b", f"127.0.0.1:{self.servers.broker_port}"],
            env={**os.environ, **ADMIN}, capture_output=True, text=True, check=False, timeout=60)
        if done.returncode != 0:
            raise servers.Trouble(f"mqadmin {arguments[0]}: {done.stdout}{done.stderr}")

    def pids(self) -> dict[str, int]:
        return dict(self.servers.pids())

    def stop(self) -> None:
        self.running.close()
