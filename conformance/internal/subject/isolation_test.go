package subject

import (
	"context"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
)

func TestCreatesStores(t *testing.T) {
	for _, tc := range []struct {
		fresh map[string]any
		want  bool
	}{
		{nil, false},
		{map[string]any{"namespace": "${fresh}"}, false},
		{map[string]any{"table": "test"}, false},
		{map[string]any{"namespace": "${fresh}", "path": "${tmp}/jobs.db"}, false},
		{map[string]any{"table": "${fresh}"}, true},
		{map[string]any{"namespace": "${fresh}", "path": "${tmp}/${fresh}.db"}, true},
	} {
		if got := (Variant{Fresh: tc.fresh}).createsStores(); got != tc.want {
			t.Errorf("fresh %v: createsStores returned %t; want %t", tc.fresh, got, tc.want)
		}
	}
}

// The suite neither modifies nor drops a user's store unless the "fresh" options select a new one.
func TestTamperNeedsIsolation(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil || testing.Short() {
		t.Skip("the test builds a plugin and needs a shell")
	}

	dir := t.TempDir()
	binary, err := Build(t.Context(), "../../../examples/mybackend", dir)
	if err != nil {
		t.Fatal(err)
	}

	// The scripts are tamper programs, named for what their dump shows.
	const (
		wholeStore   = `"$plugin" tamper "$1"`
		oneNamespace = `[ "$1" != dump ] || echo "format, dumped by process $$"` // the text varies
	)
	for name, tc := range map[string]struct {
		fresh   string // the variant's "fresh" options
		script  string
		covered bool // the checks that tamper are not skipped
		tampers bool // Tamper modifies the store
		drops   bool // the cleanup drops a whole store
		nightly bool
	}{
		"no fresh":        {fresh: `{}`, script: wholeStore},
		"fresh namespace": {fresh: `{namespace: "${fresh}"}`, script: wholeStore},
		"constant fresh":  {fresh: `{namespace: test}`, script: wholeStore, nightly: true},
		"fresh file":      {fresh: `{path: "${tmp}/${fresh}.db"}`, script: wholeStore, covered: true, tampers: true, drops: true, nightly: true},
		"narrow program":  {fresh: `{}`, script: oneNamespace, covered: true, tampers: true},
		"failing dump":    {fresh: `{}`, script: `[ "$1" != dump ]`, covered: true, nightly: true}, // the check reports the error
	} {
		t.Run(name, func(t *testing.T) {
			if tc.nightly {
				tier.Nightly(t, "each case starts several plugin processes")
			}

			log := write(t, t.TempDir(), "operations", "")
			t.Setenv("plugin", binary)
			t.Setenv("log", log)
			write(t, dir, "tamper.sh", `echo "$1" >>"$log"; `+tc.script)
			write(t, dir, SettingsFile, "variants: {default: {tamper: [sh, tamper.sh], clear: true, fresh: "+tc.fresh+"}}")

			p, err := Load(t.Context(), Options{Path: binary, Config: map[string]string{"path": filepath.Join(t.TempDir(), "jobs.db")}})
			if err != nil {
				t.Fatal(err)
			}
			defer p.Close()

			if why := p.Lacks(kit.NeedTamper); (why == "") != tc.covered {
				t.Errorf("Lacks returned %q; want covered: %t", why, tc.covered)
			}

			if err := p.claimIn(t.Context(), "name"); err != nil {
				t.Fatal(err)
			}
			_, err = p.Tamper(t.Context(), "name", kit.Newer)
			if (err == nil) != tc.tampers {
				t.Errorf("Tamper returned %v; want success: %t", err, tc.tampers)
			}
			if wantShared := !tc.covered; errors.Is(err, errSharedStore) != wantShared {
				t.Errorf("Tamper returned %v; want errSharedStore: %t", err, wantShared)
			}

			p.clearOpened()
			text, err := os.ReadFile(log)
			if err != nil {
				t.Fatal(err)
			}
			if got := string(text); strings.Contains(got, "newer") != tc.tampers || strings.Contains(got, "drop") != tc.drops {
				t.Errorf("the program ran %q; want newer: %t, drop: %t", got, tc.tampers, tc.drops)
			}
		})
	}
}

// noFutureSlots is a store that refuses every future slot, regardless of MaxEarly.
type noFutureSlots struct{ store.Store }

func (s noFutureSlots) Claim(ctx context.Context, req store.ClaimRequest) (store.ClaimAnswer, error) {
	req.MaxEarly = 0
	return s.Store.Claim(ctx, req)
}

func TestIsolationProbeFollowsStoreClock(t *testing.T) {
	behind := model.New(model.Options{Now: func() time.Time { return time.Now().Add(-12 * time.Hour) }})
	if err := claimCurrentSlot(t.Context(), noFutureSlots{Store: behind}, "job"); err != nil {
		t.Errorf("claimCurrentSlot returned %v, want nil", err)
	}
}
