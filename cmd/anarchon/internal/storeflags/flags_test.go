package storeflags

import (
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestSameStoreFlagsOmitSecrets(t *testing.T) {
	for _, c := range []struct {
		flags Flags
		want  string
	}{
		{Flags{plugin: "nats", config: cli.Config{"url": "nats://a"}, namespace: "my shop"}, "-plugin nats -config url=nats://a -namespace='my shop'"},
		{Flags{plugin: "nats", config: cli.Config{"url": "nats://token@a"}}, ""},
		{Flags{plugin: "nats", config: cli.Config{"url": "nats://a", "password": "word"}}, ""},
		{Flags{plugin: "nats", config: cli.Config{"url": "nats://a"}, env: []string{"KEY=word"}}, ""},
		{Flags{plugin: "other", config: cli.Config{"url": "https://a/word"}}, ""},
	} {
		var p Plugin
		p.Info.Name = c.flags.plugin
		p.Info.Options = []storekit.Option{{Name: "url", Secret: true}, {Name: "password", Secret: true}}
		if got := c.flags.SameStoreFlags(p); got != c.want {
			t.Errorf("%v: got %q, want %q", c.flags.config, got, c.want)
		}
	}
}
