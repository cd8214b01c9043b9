package conformance

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/link"
	"github.com/anarchon-go/anarchon/internal/base/version"
)

func TestLeakReportFindsOpenProxy(t *testing.T) {
	kitTest(t)
	// Other tests in this package start plugins concurrently, so match only the proxy's goroutines.
	defer func(all []string) { suitePackages = all }(suitePackages)
	suitePackages = []string{version.Module + "/conformance/internal/link."}

	p, err := link.New("127.0.0.1:1")
	if err != nil {
		t.Fatal(err)
	}

	report := ""
	for end := time.Now().Add(10 * time.Second); !strings.Contains(report, "accept") && time.Now().Before(end); {
		report = leakReport(0) // the proxy's goroutine may not have started yet
	}
	if !strings.Contains(report, "1 goroutines") || !strings.Contains(report, "accept") {
		t.Errorf("leak report for an open proxy = %q, want one goroutine in accept", report)
	}

	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	if report := leakReport(10 * time.Second); report != "" {
		t.Error(report)
	}
}

// suitePackages lists the packages whose goroutines must have exited after a run.
var suitePackages = []string{
	version.Module + "/storekit.",
	version.Module + "/conformance/internal/link.",
	version.Module + "/conformance/internal/kit.",
	version.Module + "/conformance/internal/subject.",
}

// leftGoroutines waits up to within for the goroutines of suitePackages to exit, and returns the
// stacks of those that remain.
func leftGoroutines(within time.Duration) []string {
	for end := time.Now().Add(within); ; time.Sleep(20 * time.Millisecond) {
		var left []string
		for _, stack := range stacks() {
			for _, p := range suitePackages {
				if strings.Contains(stack, p) {
					left = append(left, stack)
					break
				}
			}
		}

		if len(left) == 0 || time.Now().After(end) {
			return left
		}
	}
}

// stacks returns the stacks of all goroutines except the caller's.
func stacks() []string {
	for size := 1 << 20; ; size *= 2 {
		b := make([]byte, size)
		if n := runtime.Stack(b, true); n < size {
			return strings.Split(string(b[:n]), "\n\n")[1:]
		}
	}
}

// leakReport describes the goroutines that a run leaked. It returns "" if there are none.
func leakReport(within time.Duration) string {
	left := leftGoroutines(within)
	if len(left) == 0 {
		return ""
	}
	return fmt.Sprintf("%d goroutines of the suite still run after everything was closed; the first:\n%s", len(left), left[0])
}
