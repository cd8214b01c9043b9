package subject

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
)

// withPlainServer returns a plugin whose container can neither set its clock nor stall its disk.
func withPlainServer(t *testing.T, dir, variant string) *Plugin {
	t.Helper()
	settings, err := ReadSettings(filepath.Join(dir, SettingsFile))
	if err != nil {
		t.Fatal(err)
	}

	return &Plugin{
		dir:     dir,
		variant: settings.Variants[variant],
		about:   kit.About{Variant: variant},
		specs:   settings.Containers,
		named:   []*containers.Container{{}},
	}
}

func TestSkipNamesTheVariantThatCoversTheCheck(t *testing.T) {
	redis := withPlainServer(t, "../../../plugins/redis", "default")
	const want = "not covered: runs with -variant skewed, on the image redis-8.8-clock"
	for _, need := range []kit.Needs{kit.NeedClock, kit.NeedSkew} {
		if got := redis.Lacks(need); got != want {
			t.Errorf("Lacks(%v) = %q, want %q", need, got, want)
		}
	}

	nats := withPlainServer(t, "../../../plugins/nats", "lease")
	if got := nats.LacksDisk(); !strings.Contains(got, "-variant lease-skewed,") {
		t.Errorf("LacksDisk() = %q, want the variant lease-skewed", got)
	}
}

func TestSkipNamesNoVariantThatTestsSomethingElse(t *testing.T) {
	usersServer := withPlainServer(t, "../../../plugins/redis", "default")
	usersServer.named = nil

	for name, p := range map[string]*Plugin{
		"another strategy":  withPlainServer(t, "../../../plugins/redis", "script"),
		"a cluster":         withPlainServer(t, "../../../plugins/redis", "cluster"),
		"another storage":   withPlainServer(t, "../../../plugins/nats", "memory"),
		"the user's server": usersServer,
	} {
		if got := p.Lacks(kit.NeedClock) + p.Lacks(kit.NeedSkew); strings.Contains(got, "-variant") {
			t.Errorf("%s: the reasons are %q, want no variant", name, got)
		}
	}
}

// A clock command does not show that the server's clock is shifted when the run starts.
func TestSkipDoesNotAssumeAShiftedClock(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, SettingsFile, `
containers:
  plain: {image: "db:1", port: 1}
  settable: {image: "db:1", port: 1, clock: [set]}
variants:
  default: {config: {url: "${plain}"}}
  other: {config: {url: "${settable}"}}`)

	p := withPlainServer(t, dir, "default")
	if got := p.Lacks(kit.NeedClock); !strings.Contains(got, "-variant other,") {
		t.Errorf("Lacks(NeedClock) = %q, want the variant other", got)
	}
	if got := p.Lacks(kit.NeedSkew); got != "" {
		t.Errorf("Lacks(NeedSkew) = %q, want it left to the suite's measurement", got)
	}
}
