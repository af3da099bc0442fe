"""A copy of the working tree in which some sources have switches, and its simulator."""

import pathlib
import subprocess
from collections.abc import Mapping

from lib import tree_copy
from lib.servers import ROOT
from mutation.mutant import HEADER


class SwitchedTree:
    """It stays in build/`name`, so that the next build compiles only what has changed."""

    def __init__(self, name: str) -> None:
        self.home = ROOT / "build" / name
        self.tree = self.home / "tree"
        self.program = self.tree / "build" / "gcc" / "bin" / "rmq-sim"
        self.log = self.home / "build.log"

    def build(self, sources: Mapping[str, bytes], jobs: int) -> bool:
        """Builds with `sources` in place of those files. The compiler's output goes to `log`."""
        header = pathlib.Path(__file__).with_name("switches.h").read_bytes()
        tree_copy.update(ROOT, self.tree, {**sources, f"src/{HEADER}": header})
        commands = (["cmake", "--preset", "gcc"],
                    ["ninja", "-C", "build/gcc", f"-j{jobs}", "-k0", "bin/rmq-sim"])
        with self.log.open("wb") as log:
            return all(subprocess.run(command, cwd=self.tree, stdout=log, stderr=log, check=False,
                                      env=tree_copy.build_environment(self.tree)).returncode == 0
                       for command in commands)
