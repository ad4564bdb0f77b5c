# SPDX-License-Identifier: Apache-2.0
name: release

on:
  push:
    tags: ['v[0-9]*']

permissions:
  contents: read

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  build:
    strategy:
      matrix:
        runner: [ubuntu-24.04, ubuntu-24.04-arm]
    runs-on: ${{ matrix.runner }}
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
          persist-credentials: false
      - run: sudo apt-get update && sudo apt-get install -y binutils podman
      - run: sudo examples/release.sh --tag "$GITHUB_REF_NAME" build-releases/files
      - uses: actions/upload-artifact@v6
        with:
          name: files-${{ matrix.runner }}
          path: build-releases/files
          if-no-files-found: error
      - uses: actions/upload-artifact@v6
        if: failure()
        with:
          name: log-${{ matrix.runner }}
          path: build-releases/files.log

  # Only a draft, which a maintainer publishes. So nobody sees a release that lacks a file.
  draft:
    needs: [test, build]
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v7
        with:
          pattern: files-*
          merge-multiple: true
      - run: sha256sum --check SHA256SUMS-x86-64 SHA256SUMS-arm64
      - run: gh release create "$GITHUB_REF_NAME" --draft --verify-tag --title "topicfs ${GITHUB_REF_NAME#v}" --notes-file INSTALL.md ./*
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
