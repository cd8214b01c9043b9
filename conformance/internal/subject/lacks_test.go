package subject

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// The skip reason distinguishes a missing tamper program from a missing "damage: true".
func TestLacksDamage(t *testing.T) {
	for _, tc := range []struct {
		variant Variant
		want    string // substring of the reason; empty if nothing is missing
	}{
		{Variant{}, "name no program"},
		{Variant{Tamper: []string{"./tamper"}}, `set "damage: true"`},
		{Variant{Tamper: []string{"./tamper"}, Damage: true}, ""},
	} {
		p := &Plugin{variant: tc.variant}
		if got := p.Lacks(kit.NeedDamage); !strings.Contains(got, tc.want) || (got == "") != (tc.want == "") {
			t.Errorf("%+v: %q; want it to contain %q", tc.variant, got, tc.want)
		}
	}
}

// The clock checks are not applicable to a store without a server, like the checks that restart it.
func TestLacksSkew(t *testing.T) {
	file := &Plugin{config: map[string]any{"path": "jobs.db"}}
	if got := file.Lacks(kit.NeedSkew); !strings.HasPrefix(got, "not applicable") {
		t.Errorf("a store in a file: %q; want not applicable", got)
	}

	server := &Plugin{config: map[string]any{"url": "redis://db.example:6379"}}
	if got := server.Lacks(kit.NeedSkew); got != "" {
		t.Errorf("a store with a server: %q; want no reason, because the suite measures the skew", got)
	}
}

func TestMissingSetUpIsNotCovered(t *testing.T) {
	file := &Plugin{config: map[string]any{"path": "jobs.db"}}
	if got := file.Lacks(kit.NeedSpace); !strings.HasPrefix(got, "not covered") {
		t.Errorf("a full disk, for a store in a file: %q; want not covered", got)
	}
	if got := new(Plugin).Lacks(kit.NeedCrash); !strings.HasPrefix(got, "not covered") {
		t.Errorf("a crash, for a plugin that may use a default address: %q; want not covered", got)
	}
}

func TestInapplicableFaults(t *testing.T) {
	s, err := ParseSettings([]byte("variants: {v: {inapplicable: {clock: no clock, disk: no disk}}}"))
	if err != nil {
		t.Fatal(err)
	}

	p := &Plugin{variant: s.Variants["v"]}
	for _, need := range []kit.Needs{kit.NeedSkew, kit.NeedClock} {
		if got := p.Lacks(need); got != kit.DeclaredInapplicable+"no clock" {
			t.Errorf("%v: %q; want the declared reason", need, got)
		}
	}
	if got := p.LacksDisk(); got != kit.DeclaredInapplicable+"no disk" {
		t.Errorf("disk: %q; want the declared reason", got)
	}

	for variant, want := range map[string]string{
		"{inapplicable: {kill: why}}":                    `inapplicable: unknown key "kill"`,
		`{inapplicable: {clock: ""}}`:                    "must be the reason",
		"{inapplicable: {clock: a}, faults: {clock: b}}": "both faults and inapplicable",
	} {
		if _, err := ParseSettings([]byte("variants: {v: " + variant + "}")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v; want %q", variant, err, want)
		}
	}
}

func TestLacksShortageNamesTheKey(t *testing.T) {
	p := withPlainServer(t, "../../../plugins/redis", "default")
	for need, key := range map[kit.Needs]string{kit.NeedSpace: `add "space:"`, kit.NeedConnections: `add "connections:"`} {
		if got := p.Lacks(need); !strings.Contains(got, key) {
			t.Errorf("Lacks(%v) = %q, want it to contain %s", need, got, key)
		}
	}
}
