"""Tests how tools/test_change finds a change and chooses its tests."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from lib import change

STORE = change.Test("store_test.0", "store", "src/store/store_test")
BROKER = change.Test("broker_test.0", "broker", "src/broker/broker_test")
SCRIPT = change.Test("manual_test", "tools", None)
TESTS = [STORE, BROKER, SCRIPT]
BOTH_PROGRAMS = {STORE.program, BROKER.program}


class ChooseTests(unittest.TestCase):
    def test_an_edit_runs_the_tests_of_its_folder_and_names_the_others(self):
        self.assertEqual(change.choose_tests(TESTS, ["src/store/a.cc"], BOTH_PROGRAMS, False),
                         ([STORE], [BROKER]))

    def test_all_runs_each_program_that_links_the_code(self):
        self.assertEqual(change.choose_tests(TESTS, ["src/store/a.cc"], BOTH_PROGRAMS, True),
                         ([STORE, BROKER], []))

    def test_a_folder_without_tests_is_tested_by_its_users(self):
        self.assertEqual(change.choose_tests(TESTS, ["src/proxy/a.cc"], {BROKER.program}, False),
                         ([BROKER], []))

    def test_a_script_runs_the_tests_of_its_folder_and_a_page_runs_none(self):
        self.assertEqual(change.choose_tests(TESTS, ["tools/lib/a.py"], (), False), ([SCRIPT], []))
        self.assertEqual(change.choose_tests(TESTS, ["tools/README.md"], (), False), ([], []))


class Files(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))

    def git(self, *arguments):
        subprocess.run(["git", "-c", "user.name=a", "-c", "user.email=a@example.org", *arguments],
                       cwd=self.root, check=True, capture_output=True)

    def write(self, name, time=0):
        (self.root / name).write_text(str(time))
        os.utime(self.root / name, (time, time))

    def commit(self, name):
        self.write(name)
        self.git("add", name)
        self.git("commit", "--no-gpg-sign", "-m", name)

    def test_a_change_has_the_commits_of_its_branch_and_new_and_deleted_files(self):
        self.git("init", "-b", "main")
        self.commit("kept.cc")
        self.commit("deleted.cc")
        self.git("checkout", "-b", "work")
        self.commit("committed.cc")
        self.write("new file.cc")
        (self.root / "deleted.cc").unlink()
        self.assertEqual(change.changed_files(self.root, None),
                         ["committed.cc", "deleted.cc", "new file.cc"])
        self.assertEqual(change.changed_files(self.root, "HEAD"), ["deleted.cc", "new file.cc"])

    def test_a_source_stays_alone_after_its_commit_and_joins_its_changed_header(self):
        for name in ("earlier.cc", "a.h", "a.cc", "only.h"):
            self.write(name)
        self.assertEqual(
            change.edited_sources(self.root, ["earlier.cc", "gone.cc"], ["a.h", "only.h"]),
            ["a.cc", "earlier.cc"])

    def test_the_oldest_edit_returns_to_its_unit_when_there_are_too_many(self):
        names = [f"{number:02}.cc" for number in range(change.MAX_EDITED_SOURCES + 1)]
        for number, name in enumerate(names):
            self.write(name, time=1000 - number)
        self.assertEqual(change.edited_sources(self.root, [], names), names[:-1])


if __name__ == "__main__":
    unittest.main()
