"""The linters and the test runner from PyPI, in a virtual environment of the checkout."""

import subprocess
import sys

from lib import servers

VENV = servers.ROOT / "build" / "venv"
REQUIREMENTS = servers.ROOT / "tools" / "dev" / "requirements.txt"


def program(name: str) -> str:
    """Returns its path. Installs the packages first if they are missing or outdated."""
    installed = VENV / REQUIREMENTS.name
    if not installed.exists() or installed.read_bytes() != REQUIREMENTS.read_bytes():
        subprocess.run([sys.executable, "-m", "venv", "--clear", VENV], check=True)
        subprocess.run([VENV / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check",
                        "--requirement", REQUIREMENTS], check=True)
        installed.write_bytes(REQUIREMENTS.read_bytes())
    return str(VENV / "bin" / name)
