#!/usr/bin/env bash
# Builds the command and every plugin into dist/, one archive for each system, with
# SHA256SUMS. The same commit and Go version give the same bytes.
#
#   scripts/release.sh [SYSTEM/ARCH …]     default: Linux, macOS and Windows on amd64 and arm64
#
# None needs a C compiler, and those for Linux run on any, also in an image with nothing in it.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  printf 'release: %s\n' "$@" >&2
  exit 1
}

version=$(git describe --tags --always --dirty)
stamp=$(git log -1 --format=%ct)
[ $# -gt 0 ] || set -- {linux,darwin,windows}/{amd64,arm64}
command -v zip >/dev/null || fail "the archives for Windows need zip; make setup installs it"

plugins=(plugins/*/main.go)
plugins=("${plugins[@]%/main.go}")
rm -rf dist
mkdir -p dist
for target in "$@"; do
  name=anarchon-$version-${target/\//-}
  dir=dist/$name
  mkdir -p "$dir"
  echo "release: $name"
  CGO_ENABLED=0 GOOS=${target%/*} GOARCH=${target#*/} go build -buildvcs=true -trimpath -ldflags "-s -w -buildid=" \
    -o "$dir/" ./cmd/anarchon ./cmd/anarchon/anarchon-kit "${plugins[@]/#/./}"
  for plugin in "${plugins[@]##*/}"; do
    for file in "$dir/$plugin"{,.exe}; do
      [ ! -e "$file" ] || mv "$file" "$dir/anarchon-plugin-${file##*/}"
    done
  done
  cp -r LICENSE README.md CHANGELOG.md docs "$dir/" # messages name pages of docs
  if [ "${target%/*}" = windows ]; then
    find "$dir" -exec touch -d "@$stamp" {} +
    (cd dist && find "$name" | LC_ALL=C sort | TZ=UTC zip -qX -@ "$name.zip")
  else
    tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$stamp" -C dist -c "$name" | gzip -n >"dist/$name.tar.gz"
  fi
  rm -rf "$dir"
done

# Unpacked in an empty folder and with an empty environment, it does its main job.
name=anarchon-$version-linux-$(go env GOHOSTARCH)
if [ -e "dist/$name.tar.gz" ]; then
  empty=$(mktemp -d)
  trap 'rm -rf "$empty"' EXIT
  tar -C "$empty" -xzf "dist/$name.tar.gz"
  cd "$empty"
  env -i "$name/anarchon" demo -for 10s >said 2>&1 && grep -q 'each by one instance only' said &&
    env -i "$name/anarchon" conform "$name/anarchon-plugin-sqlite" -config path=jobs.db -run '^claim/one-winner$' >said 2>&1 ||
    { cat said >&2; fail "$name does not work where there is nothing else"; }
  cd "$OLDPWD"
  echo "release: $name runs the demo and the suite where there is nothing else"
fi
(cd dist && sha256sum -- anarchon-* >SHA256SUMS && cat SHA256SUMS)
