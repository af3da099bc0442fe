"""What the commands, system tests and benchmarks share: servers, clients and requests."""
