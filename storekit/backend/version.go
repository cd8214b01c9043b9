package backend

import (
	"regexp"

	"golang.org/x/mod/semver"
)

var versionPrefix = regexp.MustCompile(`^v?(\d+(\.\d+){0,2})`)

// Older reports whether version is older than than. It compares only the first three numbers:
// "8.0.36-0ubuntu0.22.04.1" is 8.0.36, and "8.0-rc1" is 8.0. If either version does not begin with
// a number, both results are false.
func Older(version, than string) (older, known bool) {
	v := versionPrefix.FindStringSubmatch(version)
	w := versionPrefix.FindStringSubmatch(than)
	if v == nil || w == nil || !semver.IsValid("v"+v[1]) {
		return false, false
	}
	return semver.Compare("v"+v[1], "v"+w[1]) < 0, true
}
