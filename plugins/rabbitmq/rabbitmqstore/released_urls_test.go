package rabbitmqstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

func TestReleasedURLsAreAccepted(t *testing.T) {
	for _, c := range []struct {
		url, address string
		tls          bool
	}{
		{"amqp://u:p@h/v?", "h:5672", false},
		{"AMQPS://u:p@h/v", "h:5671", true},
	} {
		cfg, err := storekit.ReadConfig(Info().Options, map[string]any{"url": c.url})
		if err != nil {
			t.Fatal(err)
		}

		nodes, err := readTargets(cfg)
		if err != nil {
			t.Errorf("url %q: %v", c.url, err)
		} else if got := nodes[0]; got.String() != c.address || (got.tls != nil) != c.tls {
			t.Errorf("url %q: address %s, TLS %t; want %s, %t", c.url, got.String(), got.tls != nil, c.address, c.tls)
		}
	}
}
