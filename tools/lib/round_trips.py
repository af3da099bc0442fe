"""Apache's Java clients send and receive: short runs of two suites, against running servers."""

import os
import subprocess
import time

from lib import servers, suites

CLIENTS = ("java55", "grpcjava")  # for the mark `clients`
GRPC_CASES = ("normal", "fifo", "largest_body", "push_tags", "simple_tags")


def passed_cases(suite: str, namesrv: str, **environment: str) -> list[str]:
    """Raises if a case fails."""
    # A broadcasting consumer keeps its offsets in a file, so each run needs new names.
    prefix = f"{suite}_{time.time_ns():x}"
    done = subprocess.run(
        [*suites.SUITES[suite].command(), "--namesrv", namesrv, "--topic-prefix", prefix,
         "--count", "100", "--deadline", "120"],
        env=os.environ | environment, cwd=suites.BUILD / "home", stdin=subprocess.DEVNULL,
        capture_output=True, text=True, errors="replace", timeout=500, check=False)
    if done.returncode != 0:
        raise servers.Trouble(f"{suite} has failed:\n{done.stdout[-3000:]}{done.stderr[-1000:]}")
    return [line.split()[1].rstrip(":") for line in done.stdout.splitlines()
            if line.startswith("PASS ")]


def expect_remoting(namesrv: str) -> None:
    if not passed_cases("java55", namesrv):
        raise servers.Trouble("java55 has run no case")


def expect_grpc(namesrv: str, proxy: str) -> None:
    """The client uses TLS."""
    passed = passed_cases("grpcjava", namesrv, INTEROP_GRPC=proxy,
                          INTEROP_CASES=f"^({'|'.join(GRPC_CASES)})$")
    if not set(passed) >= set(GRPC_CASES):
        raise servers.Trouble(f"of {GRPC_CASES}, these have passed: {passed}")
