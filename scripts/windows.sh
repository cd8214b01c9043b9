#!/usr/bin/env bash
# Builds the programs for Windows, and runs the smoke test in tests/windowstest on them. On
# Windows, the test runs directly. Elsewhere it runs under Wine, in a container without a network.
#
#   scripts/windows.sh [FLAG …]     flags for the test, such as -test.run=TestDemo
set -euo pipefail
cd "$(dirname "$0")/.."

if [ "$(go env GOHOSTARCH)" != amd64 ]; then
  echo "windows: skipped, because the programs need an amd64 processor"
  exit
fi

programs=$(mktemp -d)
trap 'rm -rf "$programs"' EXIT

# go_windows runs a go command with the flags of make portable, so that both share compiled packages.
go_windows() {
  GOOS=windows GOARCH=amd64 CGO_ENABLED=0 go "$1" -gcflags='all=-N -l -dwarf=false' "${@:2}"
}

# The programs have the same names as in a release archive.
go_windows build -o "$programs/" ./cmd/anarchon ./conformance/cmd/anarchon-kit ./plugins/sqlite ./examples/quickstart
mv "$programs/sqlite.exe" "$programs/anarchon-plugin-sqlite.exe"
go_windows test -c -vet=off -o "$programs/" ./conformance
go_windows test -c -vet=off -o "$programs/smoke.exe" ./tests/windowstest

smoke_test=(./smoke.exe -programs=. -test.v -test.timeout=10m "$@")
if [ "$(go env GOHOSTOS)" = windows ]; then
  (cd "$programs" && "${smoke_test[@]}")
  exit
fi

scripts/images.sh wine
DOCKER_HOST=$(go run ./scripts/engine)
export DOCKER_HOST
engine=docker
command -v docker >/dev/null || engine=podman

tar -C "$programs" -c . | "$engine" run --rm -i --init --network none \
  "${ANARCHON_IMAGE_WINE:-anarchon/wine:local}" \
  bash -ec 'mkdir "my programs"; cd "my programs"; tar -x; wine "$@"' bash "${smoke_test[@]}"
