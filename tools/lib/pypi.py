"""The tools that come from PyPI, in a virtual environment of the checkout."""

import subprocess
import sys
import sysconfig

from lib import servers

VENV = servers.ROOT / "build" / "venv"
REQUIREMENTS = servers.ROOT / "tools" / "dev" / "requirements.txt"


def install() -> None:
    """Installs the packages if they are missing, outdated, or built for another Python."""
    installed = VENV / REQUIREMENTS.name
    wanted = f"# Python {sysconfig.get_python_version()}\n{REQUIREMENTS.read_text()}"
    if not installed.exists() or installed.read_text() != wanted:
        subprocess.run([sys.executable, "-m", "venv", "--clear", VENV], check=True)
        subprocess.run([VENV / "bin" / "pip", "install", "--quiet", "--disable-pip-version-check",
                        "--requirement", REQUIREMENTS], check=True)
        installed.write_text(wanted)


def program(name: str) -> str:
    """Returns the path of an installed program."""
    install()
    return str(VENV / "bin" / name)


def make_importable() -> None:
    """Lets this process import the installed packages."""
    install()
    sys.path.insert(1, sysconfig.get_path("platlib", "venv", {"platbase": str(VENV)}))
