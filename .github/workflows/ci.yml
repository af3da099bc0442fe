# Runs .ci/run, which every change must pass. CONTRIBUTING.md describes its steps.
name: CI

on:
  push:
    branches: [main]
  pull_request:
  workflow_dispatch:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  ci:
    runs-on: ubuntu-24.04
    timeout-minutes: 180
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Keep the caches of the compiler, the linters and Maven
        uses: actions/cache@v6
        with:
          path: ~/caches
          key: ci-${{ github.sha }}
          restore-keys: ci-
      - run: docker build --tag tools - < .github/Dockerfile
      # The system tests create network and mount namespaces, and the runtime's tests use io_uring.
      # Docker allows neither by default. --init reaps the servers that the tests kill.
      - name: Run .ci/run
        run: |
          sudo install -d ~/caches/cache ~/caches/maven
          sudo chown -R root: ~/caches
          docker run --rm --privileged --init --volume "$PWD:/src" \
            --volume ~/caches/cache:/root/.cache --volume ~/caches/maven:/root/.m2 tools .ci/run
          sudo chown -R "$USER:" ~/caches
