# Builds the archives, the container images, the packages for tests and the Debian packages for a tag
# such as v0.5.0, and attaches them to a draft release, which a maintainer then publishes.
name: Release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  build:
    name: ${{ matrix.name }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 180
    strategy:
      fail-fast: false
      matrix:
        include:
          # --image builds the archive first, and --testing uses it again. All go to build/packages.
          - { name: linux-x86_64, runner: ubuntu-24.04, kinds: --image --testing }
          - { name: linux-aarch64, runner: ubuntu-24.04-arm, kinds: --image --testing }
          - { name: debian13, runner: ubuntu-24.04, kinds: optimized }
    steps:
      - uses: actions/checkout@v7
        with:
          persist-credentials: false
      - name: Check that the tag names the version of the source
        run: |
          version=${GITHUB_REF_NAME#v}
          if ! grep -qF "kVersion = \"$version\"" src/base/version.h; then
            echo "::error file=src/base/version.h::The tag is $GITHUB_REF_NAME, but kVersion is not $version."
            exit 1
          fi
          echo "RMQ_VERSION=$version" >> "$GITHUB_ENV"
      - run: docker build --tag tools - < .github/Dockerfile
      - name: Build the packages
        run: |
          docker run --rm --env RMQ_VERSION --volume "$PWD:/src" tools \
            sh -ec 'tools/setup; for kind in ${{ matrix.kinds }}; do tools/package "$kind"; done'
      - uses: actions/upload-artifact@v7
        with:
          name: ${{ matrix.name }}
          path: build/packages/*
          if-no-files-found: error

  draft:
    needs: build
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v8
        with:
          path: packages
          merge-multiple: true
      - name: Create the draft release
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
        run: |
          changelog=$GITHUB_SERVER_URL/$GITHUB_REPOSITORY/blob/$GITHUB_REF_NAME/CHANGELOG.md
          gh release create "$GITHUB_REF_NAME" packages/* --draft --verify-tag \
            --title "${GITHUB_REF_NAME#v}" --notes "Read [the changelog]($changelog) before you upgrade."
