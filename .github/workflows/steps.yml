# Runs steps of .ci/run for the workflows ci.yml and full.yml. CONTRIBUTING.md describes the steps.
name: Steps

on:
  workflow_call:
    inputs:
      steps:
        description: The arguments of .ci/run. Without any, it runs the gate.
        type: string
        default: ''

permissions:
  contents: read

jobs:
  run:
    runs-on: ubuntu-24.04
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Keep the caches of the compiler, the linters and Maven
        uses: actions/cache@v6
        with:
          path: ~/caches
          key: ci-(${{ inputs.steps }})-${{ github.sha }}
          restore-keys: |
            ci-(${{ inputs.steps }})-
            ci-()-
      - run: docker build --tag tools - < .github/Dockerfile
      # The system tests create network and mount namespaces, and the runtime's tests use io_uring.
      # Docker allows neither by default. --init reaps the servers that the tests kill.
      - name: Run .ci/run
        env:
          STEPS: ${{ inputs.steps }}
        run: |
          read -r -a steps <<< "$STEPS"
          sudo install -d ~/caches/cache ~/caches/maven
          sudo chown -R root: ~/caches
          docker run --rm --privileged --init --volume "$PWD:/src" \
            --volume ~/caches/cache:/root/.cache --volume ~/caches/maven:/root/.m2 tools .ci/run "${steps[@]}"
          sudo chown -R "$USER:" ~/caches
