package overview_test

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/jobs/overview"
)

func TestMatch(t *testing.T) {
	names := strings.Fields("invoices invoices/daily invoices/eu/daily a* aba a[b]")
	for pattern, want := range map[string]string{
		"invoices": "invoices", "invoices/*": "invoices/daily invoices/eu/daily", "*/eu/*": "invoices/eu/daily",
		"a*": "a*", "a*a": "aba", "ab*ba": "", "a[*": "a[b]", "*x*y": "", "invoice": "",
	} {
		if got := strings.Join(overview.Match(pattern, names), " "); got != want {
			t.Errorf("Match(%q) = %q, want %q", pattern, got, want)
		}
	}
}
