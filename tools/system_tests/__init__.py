"""Tests with real processes. README.md says how to run and write them."""
