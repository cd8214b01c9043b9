package sqlitestore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/sqlite/internal/driver"
)

func TestWarnsWhereTwoLibrariesAreUnguarded(t *testing.T) {
	for _, c := range []struct {
		goos, used string
		want       int
	}{{"darwin", driver.Modernc, 1}, {"darwin", driver.Mattn, 0}, {"linux", driver.Modernc, 0}, {"windows", driver.Modernc, 0}} {
		if got := unguardedWarnings(c.goos, driver.Mattn, c.used); len(got) != c.want {
			t.Errorf("%s with driver %s: warnings %q; want %d", c.goos, c.used, got, c.want)
		}
	}
}
