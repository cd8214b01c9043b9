#!/usr/bin/env bash
# Checks prerequisites, and says how to get the first one that is missing. It installs nothing.
#
#   scripts/require.sh [go] [cc] [engine] [python]
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  printf '%s\n' "$*" >&2
  exit 1
}

require_go() {
  local need have
  need=$(sed -n 's/^go //p' go.mod)
  # Inside the module, an older Go downloads the version that go.mod names, if it is allowed to.
  have=$(go env GOVERSION 2>/dev/null) || fail "Go $need or newer is required; see https://go.dev/doc/install"
  have=${have#go}
  [ "$(printf '%s\n' "$need" "${have%% *}" | sort -V | head -n 1)" = "$need" ] ||
    fail "Go $need or newer is required, but this is $have; see https://go.dev/doc/install"
}

# The program includes a header and is linked, because a compiler without the development files
# of libc is not enough.
require_cc() {
  printf '#include <stdlib.h>\nint main(void) { return EXIT_SUCCESS; }\n' | $(go env CC) -x c -o /dev/null - >/dev/null 2>&1 ||
    fail "no working C compiler ($(go env CC)); on Debian run make setup as root, elsewhere install gcc and the headers of libc"
  [ "$(go env CGO_ENABLED)" = 1 ] || fail "CGO_ENABLED is 0, but the race detector needs cgo; set CGO_ENABLED=1"
}

require_engine() {
  local reason
  reason=$(go run ./scripts/engine 2>&1 >/dev/null) ||
    fail "${reason%$'\n'exit status*}; on Debian run make setup as root, elsewhere start Docker" \
      "or Podman's socket (systemctl --user start podman.socket), or set DOCKER_HOST"
}

# Debian's packages belong to /usr/bin/python3, whichever Python is first in PATH.
require_python() {
  /usr/bin/python3 -c 'import grpc.aio, google.protobuf.internal.builder, sqlite3' 2>/dev/null ||
    fail "the Python example plugin needs grpcio and protobuf for /usr/bin/python3; on Debian run make setup as root"
}

for prerequisite in "$@"; do
  "require_$prerequisite"
done
