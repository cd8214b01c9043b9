#!/usr/bin/env bash
# Fails unless a release's tag names the version that the bundled plugins report, and the
# changelog has a section with that number.
#
#   scripts/check-tag.sh TAG
set -euo pipefail
cd "$(dirname "$0")/.."

tag=${1:?usage: scripts/check-tag.sh TAG}
number=$(sed -n 's/^const Number = "\(.*\)"$/\1/p' internal/base/version/version.go)

if [ "$tag" != "v$number" ]; then
  echo "the tag is $tag, but Number in internal/base/version is $number; use the tag v$number, or change Number" >&2
  exit 1
fi

if ! grep -qxF "## $number" CHANGELOG.md; then
  echo "CHANGELOG.md has no section $number; rename its section Unreleased" >&2
  exit 1
fi
