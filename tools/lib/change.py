"""Finds the files of a change, and chooses the tests that tools/test_change runs for them."""

import subprocess
from collections.abc import Collection, Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

# A source that is compiled alone repeats the work on its headers, so a header's edit costs more.
MAX_EDITED_SOURCES = 24


class Test(NamedTuple):
    """An entry of ctest."""
    name: str
    folder: str
    program: str | None  # Ninja's name of the file that it runs; None for a script


def changed_files(root: Path, since: str | None) -> list[str]:
    """Includes new and deleted files. Without `since`, the base is where the branch has left its
    upstream or `main`."""
    def git(*arguments: str, check: bool = True) -> str:
        return subprocess.run(["git", *arguments], cwd=root, check=check, text=True,
                              capture_output=True).stdout

    base = since or (git("merge-base", "HEAD", "@{upstream}", check=False)
                     or git("merge-base", "HEAD", "main", check=False) or "HEAD").strip()
    names = git("diff", "-z", "--name-only", "--no-renames", base, "--")
    names += git("ls-files", "-z", "--others", "--exclude-standard")
    return sorted(set(names.split("\0")) - {""})


def edited_sources(root: Path, before: Iterable[str], changed: Iterable[str]) -> list[str]:
    """The sources to compile alone: the changed ones, those of changed headers, and the earlier
    ones, so that a commit rebuilds nothing. The newest edits win if there are too many."""
    edited_at: dict[str, float] = {}
    for name in [*before, *changed]:
        path, source = root / name, Path(name).with_suffix(".cc")
        if path.suffix in (".cc", ".h") and path.exists() and (root / source).exists():
            edited_at[str(source)] = max(path.stat().st_mtime, edited_at.get(str(source), 0))
    return sorted(sorted(edited_at, key=edited_at.__getitem__)[-MAX_EDITED_SOURCES:])


def folder_of(name: str) -> str:
    """The label of the tests beside a file, as rmq_label_test in cmake/rmq.cmake gives it."""
    return name.removeprefix("src/").partition("/")[0]


def choose_tests(tests: Sequence[Test], changed: Iterable[str], affected: Collection[str],
                 everywhere: bool) -> tuple[list[Test], list[Test]]:
    """Returns the tests to run, and the other affected ones. `affected` has the programs into which
    a changed file is compiled. A file of another kind may be read by each test of its folder."""
    code = {folder_of(name) for name in changed if name.endswith((".cc", ".h"))}
    data = {folder_of(name) for name in changed if not name.endswith((".cc", ".h", ".md"))}
    wanted = [test for test in tests if test.program in affected or test.folder in data]
    # A folder without tests of its own is tested by the programs that link it.
    everywhere = everywhere or bool(code - {test.folder for test in tests})
    chosen = [test for test in wanted if everywhere or test.folder in code | data]
    return chosen, [test for test in wanted if test not in chosen]


def describe(tests: Iterable[Test]) -> str:
    """Names a program once for all its shards, and all fuzz targets once."""
    names = {"the fuzz targets" if test.folder == "fuzz" else test.name.partition(".")[0]
             for test in tests}
    return ", ".join(sorted(names)) or "none"
