//go:build !race

package machine

// raceDetector reports whether the race detector is enabled, which makes tests several times
// slower.
const raceDetector = false
