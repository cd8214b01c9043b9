name: Test

on:
  push:
    branches: [main]
  pull_request:

permissions:
  contents: read

jobs:
  # Uses the newest Go release, so that a new major version is tested before go.mod requires it.
  quick:
    runs-on: ubuntu-24.04
    timeout-minutes: 20
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: stable
          check-latest: true
      - run: make test

  # Uses the oldest Go release that go.mod allows.
  parts:
    strategy:
      fail-fast: false
      matrix:
        part: [lint, race, packages, backends, servers, conformance, releases]
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v7
        with:
          go-version: 1.27.x
          check-latest: true
      # The script installs packages, so it runs as root.
      - run: sudo env "PATH=$PATH" bash .ci/run check ${{ matrix.part }}

  # Passes only if every part did. It always runs, because GitHub counts a skipped job as passed.
  full:
    needs: parts
    if: always()
    runs-on: ubuntu-24.04
    timeout-minutes: 5
    steps:
      - run: test "$RESULT" = success
        env:
          RESULT: ${{ needs.parts.result }}
