"""The benchmarks of docs/measurements.md. The commands tools/bench* run them."""
