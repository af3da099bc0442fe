"""Tests that servers.py and groups.py leave no process behind. Shells stand in for the servers."""

import pathlib
import subprocess
import tempfile
import unittest
from unittest import mock

from lib import groups, servers


class Stop(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.enterContext(mock.patch.object(servers, "free_ports", return_value=(0, 0)))

    def server(self, on_sigterm: str) -> subprocess.Popen[bytes]:
        """Returns once the process has set what it does on SIGTERM."""
        script = f"trap '{on_sigterm}' TERM; echo; while read -r _; do :; done"
        process = self.enterContext(
            subprocess.Popen(["sh", "-c", script], stdin=subprocess.PIPE, stdout=subprocess.PIPE))
        self.addCleanup(process.kill)
        assert process.stdout is not None
        process.stdout.readline()
        return process

    def cluster(self, broker_on_sigterm: str) -> servers.OurServers:
        cluster = servers.OurServers(self.directory, self.directory)
        cluster.broker, cluster.namesrv = self.server(broker_on_sigterm), self.server("exit 0")
        return cluster

    def test_the_name_server_stops_after_a_broker_that_ends_with_an_error(self) -> None:
        cluster = self.cluster("exit 66")
        with self.assertRaisesRegex(servers.Trouble, "ended with 66"):
            cluster.stop()
        self.assertEqual(cluster.namesrv.poll(), 0)

    def test_the_name_server_stops_after_a_broker_that_has_to_be_killed(self) -> None:
        cluster = self.cluster("")
        with (mock.patch.object(cluster.broker, "wait", side_effect=impatient_wait(cluster.broker)),
              self.assertRaisesRegex(servers.Trouble, "does not stop")):
            cluster.stop()
        self.assertEqual((cluster.broker.poll(), cluster.namesrv.poll()), (-9, 0))

    def test_a_group_stops_after_a_member_that_has_to_be_killed(self) -> None:
        group = groups.Group(self.directory, self.directory, 0, [0])
        member = group.members[0].process = self.server("")
        group.namesrv = self.server("exit 0")
        with (mock.patch.object(member, "wait", side_effect=impatient_wait(member)),
              self.assertRaisesRegex(servers.Trouble, "does not stop")):
            group.__exit__()
        self.assertEqual((member.poll(), group.namesrv.poll()), (-9, 0))


def impatient_wait(process: subprocess.Popen[bytes]) -> object:
    """Returns a `wait` for which any timeout is over at once."""
    wait = process.wait
    return lambda timeout=None: wait(None if timeout is None else 0)


if __name__ == "__main__":
    unittest.main()
