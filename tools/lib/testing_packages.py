"""Builds the wheel for pytest and the jar for JUnit from the programs under test."""

import re
from pathlib import Path

from lib import servers, suites

SOURCE = servers.ROOT / "packaging" / "testing"
PROGRAMS = ("mqstandalone", "mqadmin", "rmq-sim")


def version() -> str:
    found = re.search(r'kVersion = "(.+)"', (servers.ROOT / "src/base/version.h").read_text())
    assert found
    return found[1]


def build(binaries: Path) -> list[Path]:
    """Returns the wheel and the jar."""
    out = suites.BUILD / "testing-packages"
    sources = [path for path in sorted(SOURCE.rglob("*"))
               if path.is_file() and "__pycache__" not in path.parts]
    suites.build_once(out, [*sources, *(binaries / name for name in PROGRAMS)],
                      [SOURCE / "build", binaries.resolve(), out, version()])
    return [*out.resolve().glob("*.whl"), *out.resolve().glob("*.jar")]
