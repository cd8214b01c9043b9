package sqlitestore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

func TestWarnsWhereTwoLibrariesAreUnguarded(t *testing.T) {
	for _, c := range []struct {
		goos string
		used string // the backend's driver, in a build that links mattn
		want int    // the number of warnings
	}{
		{goos: "darwin", used: driver.Modernc, want: 1},
		{goos: "darwin", used: driver.Mattn, want: 0},
		{goos: "linux", used: driver.Modernc, want: 0},
		{goos: "windows", used: driver.Modernc, want: 0},
	} {
		if got := unguardedWarnings(c.goos, driver.Mattn, c.used); len(got) != c.want {
			t.Errorf("%s with driver %s: warnings %q; want %d", c.goos, c.used, got, c.want)
		}
	}
}
