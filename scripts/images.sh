#!/usr/bin/env bash
# Provides the images of the servers under test: those named, or all. With --remove, it removes
# them. The source of an image is, in order of preference:
#   - an environment variable, such as ANARCHON_IMAGE_REDIS_8_6=myregistry/redis:8.6.1
#   - anarchon/NAME:local, if it already exists
#   - the official image, if a registry is reachable
#   - a build of conformance/images/NAME/Dockerfile from Debian packages; a server that
#     Debian lacks comes from conda-forge, which needs micromamba
# The script prints a line for each image that is ready. If an image is unavailable, it
# continues with the others and fails at the end.
set -euo pipefail
cd "$(dirname "$0")/.."
dir=conformance/images

fail() {
  printf 'images: %s\n' "$@" >&2
  exit 1
}

header() { sed -n "s/^# $2: //p" "$dir/$1/Dockerfile"; }
variable() { printf 'ANARCHON_IMAGE_%s' "$(printf '%s' "$1" | tr 'a-z.-' 'A-Z__')"; }
have() { "$engine" image inspect "$1" >/dev/null 2>&1; }

# The registry is probed only once, before the first missing image. Otherwise every pull
# would wait for a timeout when no registry is reachable.
registry=
registry_reachable() { [ "$registry" = yes ]; }
probe_registry() {
  [ -z "$registry" ] || return 0
  registry=no
  if timeout 20 "$engine" pull -q hello-world >/dev/null 2>&1; then registry=yes; fi
}

# base SUITE pulls a minimal Debian image, or bootstraps one if no registry is reachable. It
# accepts expired Release files, because the mirror may be a snapshot. Like Debian's own images, it
# keeps no translations and no cache of apt, which would add over 100 MB to every image.
base() {
  local suite=$1 tar
  have "anarchon/debian:$suite" && return
  if registry_reachable && "$engine" pull -q "debian:$suite-slim" >/dev/null; then
    "$engine" tag "debian:$suite-slim" "anarchon/debian:$suite"
    return
  fi
  command -v mmdebstrap >/dev/null ||
    fail "no registry is reachable, and building images from Debian packages needs mmdebstrap; make setup installs it"
  echo "images: Debian $suite"
  tar=$(mktemp --suffix=.tar)
  if ! mmdebstrap --quiet --variant=minbase --aptopt='Acquire::Check-Valid-Until "false"' \
    --aptopt='Acquire::Languages "none"' --aptopt='Dir::Cache::srcpkgcache ""' \
    --dpkgopt=force-unsafe-io --include=ca-certificates "$suite" "$tar" 2>"$tar.log"; then
    cat "$tar.log" >&2
    fail "cannot create the base image for Debian $suite"
  fi
  "$engine" import "$tar" "anarchon/debian:$suite" >/dev/null
  rm -f "$tar" "$tar.log"
}

image() {
  local name=$1 official suite override log packages like context
  [ -f "$dir/$name/Dockerfile" ] || fail "unknown image $name; available images: $(cd "$dir" && echo *)"
  override=$(variable "$name")
  if [ -n "${!override:-}" ]; then
    have "${!override}" || "$engine" pull -q "${!override}" >/dev/null || fail "$override is ${!override}, which can't be pulled"
    return
  fi
  have "anarchon/$name:local" && return
  official=$(header "$name" official)
  if [ -n "$official" ] && registry_reachable && "$engine" pull -q "$official" >/dev/null; then
    "$engine" tag "$official" "anarchon/$name:local"
    return
  fi
  packages=$(header "$name" conda)
  [ -z "$packages" ] || command -v micromamba >/dev/null ||
    fail "$name: no registry is reachable, and building from conda-forge needs micromamba; install it, or set ${override}=IMAGE"
  suite=$(header "$name" base)
  like=$(header "$name" like)
  base "$suite"
  echo "images: $name from Debian $suite${packages:+ and conda-forge}"
  log=$(mktemp)
  context=$(mktemp -d)
  if ! build "$dir/$name" "$context" >"$log" 2>&1; then
    cat "$log" >&2
    rm -rf "$context"
    fail "$name can't be built"
  fi
  rm -rf "$log" "$context"
}

# build DIR CONTEXT builds an image in the temporary directory CONTEXT. Files missing from DIR
# come from the image named in the Dockerfile's "like" header. Packages from conda-forge are
# relocated to /opt/SERVER, such as /opt/mysql.
build() {
  { [ -z "$like" ] || cp -R "$dir/$like/." "$2"; } && cp -R "$1/." "$2" &&
    { [ -z "$packages" ] || micromamba create -q -y -p "$2/conda" --relocate-prefix "/opt/${name%%-*}" --override-channels -c conda-forge $packages; } &&
    DOCKER_BUILDKIT=0 "$engine" build -q --build-arg "BASE=anarchon/debian:$suite" -t "anarchon/$name:local" "$2"
}

scripts/require.sh engine
DOCKER_HOST=$(go run ./scripts/engine)
export DOCKER_HOST
engine=docker
command -v docker >/dev/null || engine=podman
if [ "${1-}" = --remove ]; then
  "$engine" images --format '{{.Repository}}:{{.Tag}}' | { grep -E '(^|/)anarchon/(debian:.*|.*:local)$' || true; } | xargs -r "$engine" rmi
  exit
fi
if [ $# -eq 0 ]; then
  for d in "$dir"/*/; do set -- "$@" "$(basename "$d")"; done
fi
bad=0
for name in "$@"; do
  have "anarchon/$name:local" || probe_registry
  if (image "$name"); then echo "images: $name is ready"; else bad=1; fi
done
exit "$bad"
