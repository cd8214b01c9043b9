package session

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/conformance/internal/checks"
	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/conformance/internal/mutants"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// recordSubject is a subject that knows whether it is built on package record.
type recordSubject struct {
	kit.Subject
	usesRecord bool
}

func (s recordSubject) UsesRecord(context.Context) bool { return s.usesRecord }

func TestRecordBackendGetsCausesInItsOwnMethods(t *testing.T) {
	fail := func(r *kit.Run) { r.Fatalf("a wrong result") }
	timeOut := func(r *kit.Run) { r.Inconclusive("no response") }
	blame := func(r *kit.Run) {
		r.Blame("the evidence")
		fail(r)
	}

	for _, test := range []struct {
		id         string
		do         func(*kit.Run)
		usesRecord bool
		want       string
	}{
		{"format/set-up-at-once", fail, true, "parent node"},
		{"kill/mid-claim", fail, true, "created empty and then set"},
		{"claim/running", fail, true, "a cache that is updated by watches"},
		{"recall/many", timeOut, true, "one query for each key"},
		{"server/full", fail, true, "evicted"},
		{"linear/shared", blame, true, "the evidence; in the backend's methods"},
		{"link/vanished", fail, true, "idle_in_transaction_session_timeout"},
		{"claim/running", fail, false, "the full lease length"},
	} {
		subject := recordSubject{
			Subject:    mutants.Model(store.KindLease, model.NoFault, mutants.Setting{}),
			usesRecord: test.usesRecord,
		}
		s, err := Open(t.Context(), &kit.Suite{Subject: subject}, 0)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { s.Close() })

		c, _ := checks.Get(test.id)
		c.Do = test.do
		c.Needs = 0
		if got := s.Run(t.Context(), c).LikelyCause(); !strings.Contains(got, test.want) {
			t.Errorf("%s, record backend %t: cause = %q, want it to contain %q", test.id, test.usesRecord, got, test.want)
		}
	}
}

func TestRecordCausesBelongToChecks(t *testing.T) {
	for name := range recordCauses {
		matches := func(c kit.Check) bool { return c.ID == name || c.Family() == name }
		if !slices.ContainsFunc(checks.All(), matches) {
			t.Errorf("%s is neither a check nor a family", name)
		}
	}
}
