# Runs both tiers of the checks. The tests of a change use fixed seeds, so this workflow searches for
# bugs with new ones.
name: Nightly

on:
  schedule:
    - cron: "17 3 * * *"
  workflow_dispatch:

permissions:
  contents: read

jobs:
  check-all:
    runs-on: ubuntu-latest
    timeout-minutes: 240
    steps:
      - uses: actions/checkout@v5
        with:
          fetch-depth: 0
      - uses: actions/setup-go@v6
        with:
          go-version-file: go.mod
      # The script installs packages, so it runs as root.
      - run: sudo env "PATH=$PATH" ANARCHON_TEST_SEED=0 bash .ci/run check-all
