// Package version reports the version of this module in the running program.
package version

import (
	"debug/buildinfo"
	"runtime/debug"
)

// Module is the path of this module.
const Module = "github.com/anarchon-go/anarchon"

// Number is the version that the bundled plugins report. It is that of the next release, so raise it
// after each release; Plugin.MinVersion can then tell the releases apart.
const Number = "0.20.0"

// String returns the module's version, or "devel" if the build information has none.
func String() string {
	if info, ok := debug.ReadBuildInfo(); ok {
		return fromBuildInfo(info)
	}
	return devel
}

// Fits returns the version of the executable file and reports whether it matches the running
// program. An unknown version on either side counts as a match.
func Fits(file string) (theirs string, ok bool) {
	info, err := buildinfo.ReadFile(file)
	if err != nil {
		return devel, true
	}

	ours := String()
	theirs = fromBuildInfo(info)
	return theirs, ours == theirs || ours == devel || theirs == devel
}

const devel = "devel"

func fromBuildInfo(info *debug.BuildInfo) string {
	if info.Main.Path == Module && info.Main.Version != "" && info.Main.Version != "(devel)" {
		return info.Main.Version
	}
	for _, d := range info.Deps {
		if d.Path == Module && d.Version != "" {
			return d.Version
		}
	}
	return devel
}

// Installed returns the module version if the running program was built by go install from the
// module cache, or "" if it was built from a checkout.
func Installed() string {
	info, ok := debug.ReadBuildInfo()
	if !ok || info.Main.Path != Module || info.Main.Sum == "" { // only what comes from the module cache has a sum
		return ""
	}
	return info.Main.Version
}
