"""tools/bench --perf: profiles of the whole machine, each of one measured run."""

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Iterator, Sequence
from pathlib import Path

from lib import servers


class Profiler:
    """Writes its first profile to FILE, and later ones to FILE.2, FILE.3 and so on."""

    def __init__(self, file: Path, flags: Sequence[str]) -> None:
        """`flags` are further ones of `perf record`."""
        if not shutil.which("perf"):
            raise servers.Trouble("perf is missing (Debian's package is linux-perf)")
        self.file, self.flags, self.count = file, flags, 0

    @contextlib.contextmanager
    def recording(self) -> Iterator[Path]:
        """Yields the file of this profile."""
        self.count += 1
        file = self.file if self.count == 1 else Path(f"{self.file}.{self.count}")
        (perf_reads, commands), (acknowledgements, perf_writes) = os.pipe(), os.pipe()
        # perf takes a while to start. It begins disabled, and acknowledges the command to enable.
        with subprocess.Popen(
                ["perf", "record", "--all-cpus", "--quiet", "--no-buildid-cache", "--delay=-1",
                 f"--control=fd:{perf_reads},{perf_writes}", "--output", file, *self.flags],
                stdin=subprocess.DEVNULL, pass_fds=(perf_reads, perf_writes)) as perf:
            try:
                os.write(commands, b"enable\n")
                os.close(perf_writes)
                if not os.read(acknowledgements, 64):
                    raise servers.Trouble("perf does not start")
                yield file
            finally:
                perf.send_signal(signal.SIGINT)
                perf.wait()
                for descriptor in (perf_reads, commands, acknowledgements):
                    os.close(descriptor)
