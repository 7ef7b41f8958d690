# SPDX-License-Identifier: Apache-2.0
name: CI

on:
  push:
    branches: [main]
    tags: ["[0-9]+.[0-9]+.[0-9]+"]
  pull_request:

permissions:
  contents: read

jobs:
  test:
    runs-on: ubuntu-24.04
    container:
      image: swift:6.3-bookworm
      # The supervision tests need a process that reaps orphans.
      options: --init
    strategy:
      fail-fast: false
      matrix:
        target: [test, test-full]
    timeout-minutes: 300
    steps:
      - uses: actions/checkout@v4
      - run: apt-get update && apt-get install -y --no-install-recommends make procps tzdata
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      # The repositories of the dependencies; every run resolves their versions and builds them anew.
      - uses: actions/cache@v4
        with:
          path: ~/.cache/org.swift.swiftpm
          key: swiftpm-${{ hashFiles('Package.swift') }}
          restore-keys: swiftpm-
      - run: make ${{ matrix.target }}
      - if: github.ref_type == 'tag' && matrix.target == 'test'
        run: make dist TAG="$GITHUB_REF_NAME" REPOSITORY="$GITHUB_SERVER_URL/$GITHUB_REPOSITORY"
      - if: github.ref_type == 'tag' && matrix.target == 'test'
        uses: actions/upload-artifact@v4
        with:
          name: dist
          path: .build/dist
          include-hidden-files: true

  publish:
    if: github.ref_type == 'tag'
    needs: test
    runs-on: ubuntu-24.04
    permissions:
      contents: write
    steps:
      - uses: actions/download-artifact@v4
        with:
          name: dist
      - run: gh release create "$GITHUB_REF_NAME" ./* --verify-tag --notes "See CHANGELOG.md for the changes."
        env:
          GH_TOKEN: ${{ github.token }}
          GH_REPO: ${{ github.repository }}
