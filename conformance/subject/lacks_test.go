package subject

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/kit"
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

// The warning about leftover test data makes the same distinction for "clear: true".
func TestCannotClearReason(t *testing.T) {
	for _, tc := range []struct {
		variant Variant
		want    string
	}{
		{Variant{}, "name no program"},
		{Variant{Tamper: []string{"./tamper"}}, `set \"clear: true\"`},
	} {
		var log strings.Builder
		p := &Plugin{variant: tc.variant, userSupplied: true, logger: slog.New(slog.NewTextHandler(&log, nil))}
		p.trackForCleanup(map[string]any{namespaceOption: "n"})
		if complaints := p.clearOpened(); len(complaints) != 0 || !strings.Contains(log.String(), tc.want) {
			t.Errorf("%+v: %q, and the log has %q; want it to contain %q", tc.variant, complaints, log.String(), tc.want)
		}
	}
}
