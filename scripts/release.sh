#!/usr/bin/env bash
# Builds the command and every plugin into dist/, one archive for each system, with
# SHA256SUMS. The same commit and Go version give the same bytes.
#
# The certificates that "make certificates" saved get an archive of their own, because they need
# real servers and differ from run to run.
#
#   scripts/release.sh [SYSTEM/ARCH …]     default: Linux, macOS and Windows on amd64 and arm64
#
# If IMAGE_BASE names a Debian image, such as debian:stable-slim, the script also builds the image
# anarchon-cron:VERSION for this machine's architecture, and saves it in dist/ for "docker load".
#
# No C compiler is needed. The Linux binaries are static and also run in a scratch image.
set -euo pipefail
cd "$(dirname "$0")/.."

fail() {
  printf 'release: %s\n' "$@" >&2
  exit 1
}

# smoke_test_cron checks that the program $1 runs a crontab line on SQLite and exits cleanly. It
# writes to the current directory.
smoke_test_cron() {
  local pid try
  echo '@every 1s echo "$ANARCHON_SLOT" >>slots' >crontab
  env -i "$1" cron -check crontab >output 2>&1 || return
  env -i HOME="$PWD" "$1" cron crontab >output 2>&1 &
  pid=$!
  for ((try = 0; try < 60; try++)); do
    [ ! -s slots ] && kill -0 "$pid" || break
    sleep 1
  done
  kill "$pid" && wait "$pid" && [ -s slots ]
}

# link_to_repository changes the links in the Markdown files under $1 that lead to a file which $1
# lacks, such as source code, into links to that file in the repository at this commit.
link_to_repository() {
  local base page text target path
  base=https://github.com/anarchon-go/anarchon/blob/$(git rev-parse HEAD)
  while IFS= read -r page; do
    text=$(<"$1/$page")
    while IFS= read -r target; do
      path=$(realpath -ms --relative-to=. -- "$(dirname "$page")/$target")
      [ -e "$path" ] && [ ! -e "$1/$path" ] || continue
      text=${text//"]($target)"/"]($base/$path)"}
      text=${text//"]($target#"/"]($base/$path#"}
    done < <(grep -oE '\]\([^)#: ]+[)#]' "$1/$page" | sed -E 's/^..(.*).$/\1/' | sort -u)
    printf '%s\n' "$text" >"$1/$page"
  done < <(cd "$1" && find . -name '*.md')
}

# pack writes the directory dist/$1 to a reproducible dist/$1.tar.gz.
pack() {
  tar --sort=name --owner=0 --group=0 --numeric-owner --mtime="@$stamp" -C dist -c "$1" | gzip -n >"dist/$1.tar.gz"
}

# build_image builds examples/cron/Dockerfile from the archive dist/$1.tar.gz, and saves the image.
build_image() {
  local image=anarchon-cron:$version
  tar -c -C "$PWD/dist" "$1.tar.gz" -C "$PWD/examples/cron" Dockerfile crontab |
    docker build -q --build-arg "BASE=$IMAGE_BASE" -t "$image" -
  docker run --rm --network none "$image" --version
  docker run --rm --network none --entrypoint test "$image" -s /usr/share/doc/anarchon/LICENSE-THIRD-PARTY.txt ||
    fail "$image lacks the licenses of the linked modules"
  docker save "$image" | gzip -n >"dist/${1/anarchon/anarchon-cron-image}.docker.gz"
}

version=$(git describe --tags --always --dirty)
stamp=$(git log -1 --format=%ct)
[ $# -gt 0 ] || set -- {linux,darwin,windows}/{amd64,arm64}
[[ $* != *windows/* ]] || command -v zip >/dev/null || fail "the archives for Windows need zip; make setup installs it"

plugins=(plugins/*/main.go)
plugins=("${plugins[@]%/main.go}")
programs=(./cmd/anarchon ./conformance/cmd/anarchon-kit "${plugins[@]/#/./}")
rm -rf dist
mkdir -p dist
for target in "$@"; do
  name=anarchon-$version-${target/\//-}
  dir=dist/$name
  mkdir -p "$dir"
  echo "release: $name"
  CGO_ENABLED=0 GOOS=${target%/*} GOARCH=${target#*/} go build -buildvcs=true -trimpath -ldflags "-s -w -buildid=" \
    -o "$dir/" "${programs[@]}"
  for plugin in "${plugins[@]##*/}"; do
    for file in "$dir/$plugin"{,.exe}; do
      [ ! -e "$file" ] || mv "$file" "$dir/anarchon-plugin-${file##*/}"
    done
  done
  go run ./tools/notices "$target" "${programs[@]}" >"$dir/LICENSE-THIRD-PARTY.txt"
  cp -r LICENSE README.md CHANGELOG.md docs "$dir/" # error messages refer to pages in docs
  go run ./conformance/tools/matrix "$dir/docs/internals/conformance-matrix.md"
  git ls-files -z examples/cron | xargs -0 cp --parents -t "$dir"
  link_to_repository "$dir"
  chmod -R u=rwX,go=rX "$dir" # the builder's umask must not reach the archive
  if [ "${target%/*}" = windows ]; then
    find "$dir" -exec touch -d "@$stamp" {} +
    (cd dist && find "$name" | LC_ALL=C sort | TZ=UTC zip -qX -@ "$name.zip")
  else
    pack "$name"
  fi
  rm -rf "$dir"
done

# Certificates describe the code on which the suite ran. Only documents may have changed since.
if [ -f report/certificates/COMMIT ] && git diff --quiet "$(cat report/certificates/COMMIT)" HEAD -- ':!docs' ':!*.md'; then
  name=anarchon-$version-certificates
  echo "release: $name"
  cp -r report/certificates "dist/$name"
  chmod -R u=rwX,go=rX "dist/$name"
  pack "$name"
  rm -rf "dist/$name"
else
  echo "release: no certificates for this code; to publish a release, run make certificates first"
fi

# Smoke test: unpack the archive in an empty directory and run it with an empty environment.
name=anarchon-$version-linux-$(go env GOHOSTARCH)
if [ -e "dist/$name.tar.gz" ]; then
  empty=$(mktemp -d)
  trap 'rm -rf "$empty"' EXIT
  tar -C "$empty" -xzf "dist/$name.tar.gz"
  cd "$empty"
  env -i "$name/anarchon" demo -for 10s >output 2>&1 && grep -q 'each by one instance only' output &&
    env -i "$name/anarchon" conform "$name/anarchon-plugin-sqlite" -config path=jobs.db -run '^claim/one-winner$' >output 2>&1 ||
    { cat output >&2; fail "$name failed the smoke test in an empty environment"; }
  smoke_test_cron "$name/anarchon" || { cat output >&2; fail "$name failed the smoke test of anarchon cron"; }
  cd "$OLDPWD"
  echo "release: $name passed the smoke test in an empty environment"
fi
[ -z "${IMAGE_BASE:-}" ] || build_image "$name"
(cd dist && sha256sum -- anarchon-* >SHA256SUMS && cat SHA256SUMS)
