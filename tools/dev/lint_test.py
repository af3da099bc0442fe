"""Tests the cache of clean units in tools/lint, with clang-tidy and checkouts of one file."""

import json
import os
import pathlib
import runpy
import shutil
import tempfile
import unittest
from unittest import mock

TOOLS = pathlib.Path(__file__).resolve().parent.parent
CLEAN_CODE = "double Half(int n) { return n / 2.0; }\n"
FAULTY_CODE = "double Half(int n) { return 1.0 * (n / 2); }\n"


@unittest.skipUnless(shutil.which("clang-tidy-22"), "clang-tidy-22 is missing")
class Cache(unittest.TestCase):
    def setUp(self) -> None:
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory())).resolve()
        self.cache = self.directory / "rocketmq-cpp" / "clang-tidy"
        self.cache.mkdir(parents=True)
        self.enterContext(mock.patch.dict(os.environ, XDG_CACHE_HOME=str(self.directory)))
        self.system_header = self.directory / "m.h"
        self.system_header.touch()

    def lint(self, checkout: str, code: str) -> str:
        """Returns the findings. The unit includes its source by an absolute path, as CMake's do."""
        root = self.directory / checkout
        build = root / "build" / "dev"
        build.mkdir(parents=True)
        (root / "tools").mkdir()
        shutil.copy(TOOLS / "lint", root / "tools")
        shutil.copy(TOOLS.parent / ".clang-tidy", root)
        source, unity = root / "half.cc", build / "unity.cxx"
        source.write_text(code)
        unity.write_text(f'#include "{source}"\n')
        command = f"c++ -c {unity}"
        (build / "compile_commands.json").write_text(
            json.dumps([{"directory": str(build), "command": command, "file": str(unity)}]))
        lint = runpy.run_path(str(root / "tools" / "lint"))
        unit = lint["Unit"](unity, command, {unity, source, self.system_header})
        return lint["findings_of_clang_tidy"](unit, {source})

    def test_two_checkouts_share_one_entry(self) -> None:
        # The path of one sorts before the system's header, and that of the other after it.
        self.assertEqual(self.lint("a", CLEAN_CODE), "")
        self.assertEqual(self.lint("z", CLEAN_CODE), "")
        self.assertEqual(len(list(self.cache.iterdir())), 1)

    def test_a_changed_file_is_checked_again(self) -> None:
        self.assertEqual(self.lint("a", CLEAN_CODE), "")
        self.assertIn("bugprone-integer-division", self.lint("b", FAULTY_CODE))

    def test_a_unit_with_findings_is_not_cached(self) -> None:
        self.assertIn("bugprone-integer-division", self.lint("a", FAULTY_CODE))
        self.assertEqual(list(self.cache.iterdir()), [])


if __name__ == "__main__":
    unittest.main()
