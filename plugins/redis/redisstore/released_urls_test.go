package redisstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

func TestReleasedURLsAreAccepted(t *testing.T) {
	for _, c := range []struct{ option, value, want string }{
		{"url", "redis://h:7/2?", "h:7"},
		{"addrs", "[fe80::1%eth0]:7", "[fe80::1%eth0]:7"},
		{"addrs", "[fe80::1%25eth0]:7", "[fe80::1%eth0]:7"},
	} {
		cfg, err := storekit.ReadConfig(Info().Options, map[string]any{c.option: c.value})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readTarget(cfg); err != nil || got.String() != c.want {
			t.Errorf("%s %q: target = %q, %v; want %q", c.option, c.value, got.String(), err, c.want)
		}
	}
}
