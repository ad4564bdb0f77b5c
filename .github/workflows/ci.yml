# SPDX-License-Identifier: Apache-2.0
name: ci

on:
  push:
    branches: [main]
  pull_request:
  workflow_call:

permissions:
  contents: read

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: 120
    # The tests need Debian and root. They use /dev/fuse and loop devices, make namespaces and run containers.
    container:
      image: debian:12
      options: --privileged --init --cgroupns=host
      volumes:
        - /dev:/dev
        # The tests' own overlay mounts cannot lie on the container's overlay.
        - /tmp:/tmp
    steps:
      # Without git, the next step would download the files without their history.
      - name: Install git
        run: |
          apt-get update
          apt-get install -y --no-install-recommends bzip2 ca-certificates curl git zstd
          git config --system --add safe.directory '*'
      # The tests of upgrades build earlier releases from the history.
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      # Some tests install programs from conda-forge, and CI counts a skipped test as failed.
      - uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      # Debian's own are older than the tests' clients are written for.
      - uses: actions/setup-go@v6
        with:
          go-version-file: tests/clients/traffic/go.mod
          cache: false
      - uses: actions/setup-java@v5
        with:
          distribution: temurin
          java-version: 25
      - uses: actions/setup-node@v6
        with:
          node-version: 26
      - uses: actions/cache@v5
        with:
          path: |
            ~/.cache/ccache
            ~/.cache/topicfs-tests
          key: debian-12-${{ github.sha }}
          restore-keys: debian-12-
      - run: .ci/run
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: logs
          path: build-logs/*.log
