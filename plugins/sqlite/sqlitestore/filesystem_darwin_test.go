package sqlitestore

import "testing"

func TestClassifyMount(t *testing.T) {
	for _, test := range []struct {
		name    string
		isLocal bool
		want    fitness
	}{
		{name: "apfs", isLocal: true, want: fitGood},
		{name: "tmpfs", isLocal: true, want: fitVolatile},
		{name: "nfs", want: fitSuspect},
		{name: "smbfs", want: fitSuspect},
		{name: "macfuse", isLocal: true, want: fitSuspect},
		{name: "AppleVirtIOFS", isLocal: true, want: fitSuspect},
	} {
		if got := classifyMount(test.name, test.isLocal); got != test.want {
			t.Errorf("fitness of %s = %d, want %d", test.name, got, test.want)
		}
	}
}

func TestLocalDiskHasNoWarning(t *testing.T) {
	warnings := open(t, testSettings(t)).description.Warnings
	if len(warnings) != 0 {
		t.Errorf("warnings = %q, want none", warnings)
	}
}
