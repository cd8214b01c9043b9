package version

import (
	"os"
	"runtime/debug"
	"testing"
)

func TestFromBuildInfo(t *testing.T) {
	for _, test := range []struct {
		info debug.BuildInfo
		want string
	}{
		{debug.BuildInfo{Main: debug.Module{Path: Module, Version: "v1.2.3"}}, "v1.2.3"},
		{debug.BuildInfo{Main: debug.Module{Path: Module, Version: "(devel)"}}, devel},
		{debug.BuildInfo{
			Main: debug.Module{Path: "example.com/service", Version: "v9.9.9"},
			Deps: []*debug.Module{{Path: Module, Version: "v1.2.3"}},
		}, "v1.2.3"},
		{debug.BuildInfo{Main: debug.Module{Path: "example.com/other", Version: "v9.9.9"}}, devel},
	} {
		if got := fromBuildInfo(&test.info); got != test.want {
			t.Errorf("%+v: %s, want %s", test.info, got, test.want)
		}
	}
}

// TestFits checks that a file without a version is accepted.
func TestFits(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	for _, file := range []string{self, "version_test.go"} {
		if theirs, ok := Fits(file); !ok {
			t.Errorf("%s, of version %s, does not fit", file, theirs)
		}
	}
}
