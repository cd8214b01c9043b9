package cli

import (
	"slices"
	"testing"
)

func TestLongFlagsMayHaveOneDash(t *testing.T) {
	got := LongFlags([]string{"demo", "-for", "30s", "--plain", "-n", "5", "-config", "path=-x", "--", "-for"})
	want := []string{"demo", "--for", "30s", "--plain", "-n", "5", "--config", "path=-x", "--", "-for"}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
