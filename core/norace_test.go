//go:build !race

package core

// RaceDetector reports whether the race detector is enabled, which makes tests several times
// slower.
const RaceDetector = false
