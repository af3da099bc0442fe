"""Runs the packaged programs as the commands mqadmin, mqstandalone and rmq-sim."""

import os
import signal
import sys
from pathlib import Path

PROGRAMS = Path(__file__).parent / "programs"


def main() -> None:
    name = Path(sys.argv[0]).name
    # The programs of the archive are one file, which runs the program whose name it was called by.
    file = PROGRAMS / name if (PROGRAMS / name).exists() else PROGRAMS / "mqstandalone"
    signal.signal(signal.SIGPIPE, signal.SIG_DFL)  # Python ignores it, and a program inherits that.
    os.execv(file, [name, *sys.argv[1:]])
