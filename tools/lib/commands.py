"""How a command that starts servers ends."""

import pathlib
import signal
import sys
from collections.abc import Callable

from lib import servers


def run(main: Callable[[], None]) -> None:
    """SIGTERM unwinds `main`, so that it stops its servers. Trouble is reported without a stack."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("terminated"))
    try:
        main()
    except servers.Trouble as trouble:
        sys.exit(f"{pathlib.Path(sys.argv[0]).name}: {trouble}")
