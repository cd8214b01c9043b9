package tier

import (
	"flag"
	"testing"
)

// skipRecorder records that a test was skipped, and lets it continue.
type skipRecorder struct {
	testing.TB
	isSkipped bool
}

func (r *skipRecorder) Skip(...any)          { r.isSkipped = true }
func (r *skipRecorder) Skipf(string, ...any) { r.isSkipped = true }

// runs reports whether a test continues after it calls mark.
func runs(t *testing.T, mark func(testing.TB, string)) bool {
	r := &skipRecorder{TB: t}
	mark(r, "a reason")
	return !r.isSkipped
}

// setFlag sets a flag of go test until the end of the test.
func setFlag(t *testing.T, name, value string) {
	t.Helper()
	f := flag.Lookup(name).Value
	old := f.String()
	t.Cleanup(func() { _ = f.Set(old) })

	if err := f.Set(value); err != nil {
		t.Fatal(err)
	}
}

func TestCommandSelectsTheTests(t *testing.T) {
	for _, tt := range []struct {
		name, variable, run                string
		wantReduced, wantSlow, wantNightly bool
	}{
		{name: "plain go test", wantReduced: true},
		{name: "go test -run", run: "TestMutants", wantSlow: true, wantNightly: true},
		{name: "make check", variable: Merge, wantSlow: true},
		{name: "make check with -run", variable: Merge, run: "TestMutants", wantSlow: true},
		{name: "make check-all", variable: All, wantSlow: true, wantNightly: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Setenv(Variable, tt.variable)
			setFlag(t, "test.run", tt.run)
			setFlag(t, "test.short", "false")

			if got := IsReduced(); got != tt.wantReduced {
				t.Errorf("IsReduced() = %t, want %t", got, tt.wantReduced)
			}
			if got := runs(t, Slow); got != tt.wantSlow {
				t.Errorf("a slow test runs = %t, want %t", got, tt.wantSlow)
			}
			if got := runs(t, Nightly); got != tt.wantNightly {
				t.Errorf("a nightly test runs = %t, want %t", got, tt.wantNightly)
			}
		})
	}
}
