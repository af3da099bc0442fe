"""Reads the examples of a page of the manual, and compares their output with the page's.

A block of the language `console` is a transcript: `$ ` begins a command, and the other lines are
its output. Any other block is a file if the text above it ends with its name: "Save `Send.java`:".
The name may begin with folders, as in `src/Send.java`.

  in a command
    \\ at the end     it continues in the next line
    # exit code N    it must end with N instead of 0
  in the output
    …                any text; alone in a line, any number of lines
    ^C               as the last line: the program runs until it is stopped

Blanks, blank lines, colours, message ids and times of day are not compared.
"""

import dataclasses
import re

FENCE = "```"
PROMPT = "$ "
ANYTHING = "…"
INTERRUPT = "^C"
FILE_NAME = re.compile(r"`((?:[\w-]+/)*[\w-]+\.\w+)`:$")
COLOUR = re.compile(r"\x1b\[[0-9;]*m")
VARYING = re.compile(r"\b[0-9A-F]{32,}\b|\d{4}-\d\d-\d\d \d\d:\d\d:\d\d(,\d+)?")


class PageError(Exception):
    """A page breaks the rules above."""


@dataclasses.dataclass
class File:
    name: str
    text: str


@dataclasses.dataclass
class Command:
    line: int
    text: str
    output: list[str] = dataclasses.field(default_factory=list)
    interrupted: bool = False

    @property
    def exit_code(self) -> int:
        named = re.search(r"# exit code (\d+)$", self.text)
        return int(named[1]) if named else 0

    def accepts(self, output: str) -> bool:
        pattern = "".join(
            r"(?:.*\n)*" if line == ANYTHING
            else ".*".join(map(re.escape, line.split(ANYTHING))) + "\n"
            for line in comparable(self.output))
        found = comparable(COLOUR.sub("", output).splitlines())
        return re.fullmatch(pattern, "".join(f"{line}\n" for line in found)) is not None


@dataclasses.dataclass
class Section:
    """What stands below one heading of the second level. It depends on no other section."""
    title: str
    steps: list[File | Command] = dataclasses.field(default_factory=list)

    @property
    def commands(self) -> list[Command]:
        return [step for step in self.steps if isinstance(step, Command)]


def comparable(lines: list[str]) -> list[str]:
    return [" ".join(VARYING.sub("<varies>", line).split()) for line in lines if line.strip()]


def read_transcript(block: list[str], first_line: int) -> list[Command]:
    commands: list[Command] = []
    for number, line in enumerate(block, first_line):
        if commands and commands[-1].text.endswith("\\"):
            commands[-1].text += f"\n{line}"
        elif line.startswith(PROMPT):
            commands.append(Command(number, line.removeprefix(PROMPT)))
        elif not commands:
            raise PageError(f"{number}: a transcript must begin with '{PROMPT}'")
        elif line == INTERRUPT:
            commands[-1].interrupted = True
        else:
            commands[-1].output.append(line)
    return commands


def read_sections(page: str) -> list[Section]:
    """Returns the sections that have commands."""
    sections = [Section("")]
    lines = page.splitlines()
    text_above = ""
    at = 0
    while at < len(lines):
        line = lines[at]
        at += 1
        if line.startswith("## "):
            sections.append(Section(line.removeprefix("## ")))
        if not line.startswith(FENCE):
            text_above = line or text_above
            continue
        if FENCE not in lines[at:]:
            raise PageError(f"{at}: this block does not end")
        block = lines[at:lines.index(FENCE, at)]
        if line == f"{FENCE}console":
            sections[-1].steps += read_transcript(block, at + 1)
        elif name := FILE_NAME.search(text_above):
            sections[-1].steps.append(File(name[1], "\n".join([*block, ""])))
        text_above = ""
        at += len(block) + 1
    return [section for section in sections if section.commands]
