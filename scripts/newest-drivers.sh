#!/usr/bin/env bash
# Runs a command in a copy of the working tree whose drivers are the newest that this Go builds:
#
#   scripts/newest-drivers.sh make test-servers
#
# A driver is a direct requirement that an embedded plugin or package telemetry links into a service,
# which includes gRPC and OpenTelemetry. The copy is kept if the command fails. -modfile in GOFLAGS
# cannot replace the copy, because it would also apply to the nested modules and the earlier releases
# that the tests build.
set -euo pipefail
cd "$(dirname "$0")/.."

# Stay with the Go that go.mod selects now, so that go get refuses a release that needs a newer Go.
PATH=$(go env GOROOT)/bin:$PATH
export GOTOOLCHAIN=local GOWORK=off

# copy_tree DIR copies the repository with its uncommitted changes.
copy_tree() {
  git -c advice.detachedHead=false clone -q --shared . "$1"
  git diff-index --binary HEAD | git -C "$1" apply --allow-empty --whitespace=nowarn
  git ls-files -z --others --exclude-standard | tar -cf - --null -T - | tar -xf - -C "$1"
}

# list_drivers prints their module paths. SQLite's driver depends on cgo. A service brings its own
# OpenTelemetry SDK, which only the tests of package telemetry import.
list_drivers() {
  local format='{{with .Module}}{{if not (or .Main .Indirect)}}{{.Path}}{{end}}{{end}}'
  for cgo in 0 1; do
    CGO_ENABLED=$cgo go list -deps -f "$format" ./plugins/*/embed || exit
    CGO_ENABLED=$cgo go list -deps -test -f "$format" ./telemetry | grep opentelemetry || exit
  done | sort -u
}

# raise MODULE requires the module's newest release that this Go builds.
raise() {
  local module=$1 current version output
  current=$(go list -m -f '{{.Version}}' "$module")
  version=$(go list -m -f '{{.Version}}' "$module@upgrade")

  while [ "$version" != "$current" ]; do
    if output=$(go get "$module@$version" 2>&1); then
      echo "$module $version, raised from $current"
      return
    fi
    if [[ $output != *"requires go >="* ]]; then
      echo "$output" >&2
      return 1
    fi

    echo "$module $version is skipped, because it needs a newer Go"
    version=$(go list -m -f '{{.Version}}' "$module@<$version")
  done
  echo "$module $current"
}

copy=$(mktemp -d)
trap 'echo "newest-drivers: failed; the copy is kept in $copy" >&2' EXIT
copy_tree "$copy"
cd "$copy"

drivers=$(list_drivers)
for driver in $drivers; do
  raise "$driver"
done
make --no-print-directory tidy

"$@"
trap 'rm -rf "$copy"' EXIT
