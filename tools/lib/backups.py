"""The steps of "Backup and restore" in docs/production.md."""

import subprocess
from pathlib import Path

from lib.groups import Group, Member, Server


def back_up(server: Server) -> None:
    """The server must have stopped."""
    subprocess.run(["cp", "--archive", "--sparse=always", server.store, backup_of(server)],
                   check=True)


def backup_of(server: Server) -> Path:
    return server.directory / "backup"


def restore(server: Server) -> None:
    server.store.rename(server.directory / "store.replaced")
    backup_of(server).rename(server.store)


def reset_replica(group: Group, member: Member) -> subprocess.CompletedProcess[str]:
    return subprocess.run([group.binaries / "storectl", "reset-replica", member.store],
                          capture_output=True, text=True, timeout=60, check=False)
