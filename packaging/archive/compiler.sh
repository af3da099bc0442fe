# shellcheck shell=bash

# tool_prefix_for x86_64|aarch64: prints what stands before g++, gcc, ar and strip for that architecture.
# The machine's own has no prefix, because Debian's x86_64-linux-gnu-g++ is older than the g++ on the PATH.
tool_prefix_for() { [[ $1 == "$(uname -m)" ]] || echo "$1-linux-gnu-"; }
