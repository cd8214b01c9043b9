package session_test

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

func TestConclusionKeepsTheErrorOfAFailedRestart(t *testing.T) {
	const engineError = "port is already allocated"
	s := open(t, store.KindLease)

	// The first try leaves the server stopped, which ends its retries and every later check.
	reason := engineError
	for _, id := range []string{"server/crashed", "claim/one-winner-takeover"} {
		c, _ := checks.Get(id)
		c.Do = func(r *kit.Run) {
			defer func() { reason = "connection refused" }()
			r.Inconclusive("%s", reason)
		}
		s.Run(t.Context(), c)
	}

	report, err := s.Close()
	if err != nil {
		t.Fatal(err)
	}
	got := report.Conclusion("", "", func(id string) string { return id })
	if !strings.Contains(got, engineError) {
		t.Errorf("conclusion = %q, want it to contain %q", got, engineError)
	}
}
