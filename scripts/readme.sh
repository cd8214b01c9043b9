#!/usr/bin/env bash
# Runs the commands under "Try it" in README.md as a new user would: in an unprivileged Debian 13
# container, as an ordinary user without a C compiler, in a shallow clone whose path has a space.
# The clone has the last commit, without uncommitted changes. Then the user runs go test ./..., which
# must pass without a container engine. Last, root runs the first command in that user's clone, as it
# would in a container with a mounted checkout.
#
# The container has no network. It uses this machine's Go, which must therefore be for Linux, and
# downloads the modules from this machine's module cache.
set -euo pipefail
cd "$(dirname "$0")/.."

if [ "$(go env GOHOSTOS)" != linux ]; then
  echo "readme: skipped, because the container needs this machine's Go to be for Linux"
  exit
fi

scripts/images.sh debian-13
DOCKER_HOST=$(go run ./scripts/engine)
export DOCKER_HOST
engine=docker
command -v docker >/dev/null || engine=podman

temporary=$(mktemp -d)
trap 'rm -rf "$temporary"' EXIT
clone="$temporary/my projects/anarchon"
git -c advice.detachedHead=false clone -q --depth=1 --no-local . "$clone"
go -C "$clone" mod download
go -C "$clone/tools/pinned" mod download

commands=$(sed -n '/^## Try it$/,/^```$/p' "$clone/README.md" | sed '1,/^```sh$/d; $d')
if [ -z "$commands" ]; then
  echo 'readme: README.md has no commands under "Try it"' >&2
  exit 1
fi

container=$("$engine" run --rm -d --init --network none \
  -v "$(go env GOROOT):/usr/local/go:ro" -e PATH=/usr/local/go/bin:/usr/bin:/bin \
  -v "$(go env GOMODCACHE)/cache/download:/modules:ro" -e GOPROXY=file:///modules \
  "${ANARCHON_IMAGE_DEBIAN_13:-anarchon/debian-13:local}" sleep 2h)
trap 'rm -rf "$temporary"; "$engine" rm -f "$container" >/dev/null' EXIT

tar -C "$temporary" -c . | "$engine" exec -i "$container" bash -exc "tar -x; cd 'my projects/anarchon'; $commands"
"$engine" exec "$container" bash -exc "cd 'my projects/anarchon'; time go test ./..."

# Root uses the user's caches of Go, to save a second compilation.
"$engine" exec -u root -e GOCACHE=/home/reader/.cache/go-build -e GOPATH=/home/reader/go "$container" \
  bash -exc "cd 'my projects/anarchon'; ${commands%%$'\n'*}"
echo "readme: passed"
