"""Tests how the manual's examples are read and compared."""

import unittest

from lib.manual import Command, File, PageError, Section, read_sections

PAGE = """# Title
## Prose
```
$ not run
```
## Example
Save `a.conf`:

```properties
## no heading
```
```console
$ serve a.conf \\
    --loud
ready
^C
$ false   # exit code 1
```
"""


def printing(*lines: str) -> Command:
    return Command(1, "program", list(lines))


class ReadSections(unittest.TestCase):
    def test_finds_files_and_commands_in_their_order(self) -> None:
        self.assertEqual(read_sections(PAGE), [Section("Example", [
            File("a.conf", "## no heading\n"),
            Command(13, "serve a.conf \\\n    --loud", ["ready"], interrupted=True),
            Command(17, "false   # exit code 1")])])

    def test_a_file_may_be_in_a_folder_but_not_outside_the_directory(self) -> None:
        def first_step(name: str) -> File | Command:
            return read_sections(PAGE.replace("`a.conf`", f"`{name}`"))[0].steps[0]

        self.assertEqual(first_step("etc/mq/a.conf"), File("etc/mq/a.conf", "## no heading\n"))
        self.assertIsInstance(first_step("/etc/a.conf"), Command)
        self.assertIsInstance(first_step("../a.conf"), Command)

    def test_a_comment_names_the_exit_code(self) -> None:
        self.assertEqual([c.exit_code for c in read_sections(PAGE)[0].commands], [0, 1])

    def test_an_error_names_the_line(self) -> None:
        with self.assertRaisesRegex(PageError, "^3: a transcript"):
            read_sections("text\n```console\nmqadmin\n```\n")
        with self.assertRaisesRegex(PageError, "^2: this block does not end"):
            read_sections("text\n```console\n$ mqadmin\n")


class Accepts(unittest.TestCase):
    def test_ids_times_and_blanks_may_differ(self) -> None:
        command = printing(f"sent  {'A' * 32} at 2026-01-31 12:00:00,123")
        self.assertTrue(command.accepts(f"\nsent {'7' * 56} at 2027-02-01 13:14:15,001 \n"))

    def test_colours_are_no_output(self) -> None:
        self.assertTrue(printing().accepts("\x1b[0m\x1b[0m"))

    def test_words_and_numbers_may_not(self) -> None:
        self.assertFalse(printing("lag 3").accepts("lag 4\n"))
        self.assertFalse(printing("a.c").accepts("abc\n"))

    def test_no_line_may_be_added_or_missing(self) -> None:
        self.assertFalse(printing("one").accepts("one\ntwo\n"))
        self.assertFalse(printing("one", "two").accepts("one\n"))
        self.assertFalse(printing().accepts("warning\n"))

    def test_an_ellipsis_spans_lines_only_when_it_is_alone(self) -> None:
        self.assertTrue(printing("one…three").accepts("one two three\n"))
        self.assertFalse(printing("one…three").accepts("one\nthree\n"))
        self.assertTrue(printing("one", "…", "four").accepts("one\ntwo\nthree\nfour\n"))


if __name__ == "__main__":
    unittest.main()
