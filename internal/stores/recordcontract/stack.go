package recordcontract

import (
	"runtime"
	"slices"
	"strings"
)

// maxDump limits the size of a dump of all goroutines, in bytes.
const maxDump = 16 << 20

// goroutineHeader returns the words with which a dump introduces the calling goroutine, such as
// "goroutine 7 ".
func goroutineHeader() string {
	buf := make([]byte, 64)
	n := runtime.Stack(buf, false)
	id := strings.Fields(string(buf[:n]))[1]
	return "goroutine " + id + " "
}

// backendStack returns the frames of the goroutine with the given header, from the backend's method
// down to the innermost call. It returns nil if the goroutine is not in a method of the backend.
func backendStack(header string) []string {
	buf := make([]byte, maxDump)
	n := runtime.Stack(buf, true)

	for trace := range strings.SplitSeq(string(buf[:n]), "\n\n") {
		if !strings.HasPrefix(trace, header) {
			continue
		}

		frames := parseFrames(trace)
		if first := slices.IndexFunc(frames, isBackendFrame); first >= 0 {
			return frames[first:]
		}
	}
	return nil
}

// parseFrames returns the frames of one goroutine's trace, outermost first. The two lines
//
//	main.database.Read({0xc000012345}, ...)
//		/src/main.go:42 +0x1d
//
// become the frame "main.database.Read (/src/main.go:42)".
func parseFrames(trace string) (frames []string) {
	trace, _, _ = strings.Cut(trace, "\ncreated by ")

	function := ""
	for line := range strings.SplitSeq(trace, "\n") {
		if location, isLocation := strings.CutPrefix(line, "\t"); isLocation {
			location, _, _ = strings.Cut(location, " +0x")
			frames = append(frames, function+" ("+location+")")
		} else if name, _, isCall := strings.CutLast(line, "("); isCall {
			function = name
		}
	}

	slices.Reverse(frames)
	return frames
}

// isBackendFrame reports whether a frame can be the backend's method, as opposed to the code that
// calls the method or sleeps between retries.
func isBackendFrame(frame string) bool {
	const module = "github.com/anarchon-go/anarchon"
	callers := []string{module + "/internal/stores/recordcontract.", module + "/storekit/record.", "time.Sleep ", "runtime."}
	return !slices.ContainsFunc(callers, func(prefix string) bool { return strings.HasPrefix(frame, prefix) })
}
