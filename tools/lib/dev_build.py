"""What Ninja and CMake know about a build directory: which files go into which unit."""

import functools
import json
import pathlib
import re
import subprocess
from collections.abc import Iterable
from typing import NamedTuple


class Unit(NamedTuple):
    """A source file that the build compiles."""
    source: pathlib.Path
    command: str
    inputs: set[pathlib.Path]  # All files that go into it, itself too.
    output: str = ""  # Ninja's name of its object file.


def ask_ninja(build: pathlib.Path, *tool: str) -> str:
    return subprocess.check_output(["ninja", "-C", build, "-t", *tool], text=True)


def read_commands(build: pathlib.Path) -> list[dict[str, str]]:
    entries: list[dict[str, str]] = json.loads((build / "compile_commands.json").read_text())
    return entries


def output_of(entry: dict[str, str]) -> str:
    return entry["command"].partition(" -o ")[2].partition(" ")[0]


def units_of_build(build: pathlib.Path) -> list[Unit]:
    """Only those that have been compiled. Their inputs are those of that time."""
    @functools.cache  # Most files use the same headers.
    def path_of(dependency: str) -> pathlib.Path:
        return (build / dependency.strip()).resolve()

    inputs: dict[str, set[pathlib.Path]] = {}
    for paragraph in ask_ninja(build, "deps").split("\n\n"):
        first, *files = paragraph.splitlines() or [""]
        inputs[first.split(":")[0]] = {path_of(file) for file in files}
    units = {}
    for entry in read_commands(build):
        source, output = pathlib.Path(entry["file"]), output_of(entry)
        if output in inputs and source.exists():
            units[source] = Unit(source, entry["command"], inputs[output], output)
    return [units[source] for source in sorted(units)]


def objects_of(build: pathlib.Path, files: set[pathlib.Path]) -> set[str]:
    """Ninja's names of the objects that these files go into. It also finds a source that has not
    been compiled yet, but a header only in the units that have been."""
    objects = {unit.output for unit in units_of_build(build) if unit.inputs & files}
    for entry in read_commands(build):
        source = pathlib.Path(entry["file"])
        parts = {source}
        if source.suffix == ".cxx":  # CMake's file for a unit
            parts = set(map(pathlib.Path, re.findall(r'#include "(.*)"', source.read_text())))
        if parts & files:
            objects.add(output_of(entry))
    return objects


def programs_with(build: pathlib.Path, objects: set[str], programs: Iterable[str]) -> set[str]:
    """Those of `programs` that are made from one of the objects, or need a program that is."""
    return {program for program in programs
            if not objects.isdisjoint(ask_ninja(build, "inputs", program).splitlines())}
