# Each night, runs `.ci/run full` with fresh seeds, and builds and tries what a release ships.
name: Full run

on:
  schedule:
    - cron: '17 2 * * *'
  workflow_dispatch:

permissions:
  contents: read

jobs:
  plan:
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    outputs:
      parts: ${{ steps.list.outputs.parts }}
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - id: list
        run: |
          parts=$(.ci/run --parts | jq --raw-input --null-input --compact-output \
            '[inputs, "archive", "image", "debian13"]')
          echo "parts=$parts" >> "$GITHUB_OUTPUT"

  part:
    name: ${{ matrix.part }}
    needs: plan
    strategy:
      fail-fast: false
      matrix:
        part: ${{ fromJSON(needs.plan.outputs.parts) }}
    uses: ./.github/workflows/steps.yml
    with:
      steps: setup ${{ matrix.part }}
