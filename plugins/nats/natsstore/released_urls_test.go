package natsstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// TestReleasedURLsAreAccepted checks the server list that the client gets for the url forms
// of both releases.
func TestReleasedURLsAreAccepted(t *testing.T) {
	for text, want := range map[string]string{
		"nats://u:p@a:4222,u:p@b:4222": "nats://u:p@a:4222,nats://u:p@b:4222",
		"u:p@a, v:q@b":                 "nats://u:p@a:4222,nats://v:q@b:4222",
		"a,token@b":                    "nats://a:4222,nats://token@b:4222",
		"tls://u:p@a,v:q@b":            "tls://u:p@a:4222,tls://v:q@b:4222",
		",a,,b,":                       "nats://a:4222,nats://b:4222",
		"nats://a/,b/":                 "nats://a:4222,nats://b:4222",
		"nats://a?":                    "nats://a:4222",
		" WS://a/nats,ws://b/nats":     "ws://a:80/nats,ws://b:80/nats",
		"nats://u:p@a,b":               "nats://u:p@a:4222,nats://u:p@b:4222",
		"wss://a,b/x@y":                "wss://a:443/x@y,wss://b:443/x@y",
		"nats://u:p%2Cq@a":             "nats://u:p%2Cq@a:4222",
	} {
		cfg, err := storekit.ReadConfig(Info().Options, map[string]any{"url": text})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := readTarget(cfg); err != nil || got.servers != want {
			t.Errorf("url %q: servers = %q, %v; want %q", text, got.servers, err, want)
		}
	}
}
