package natsstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// checkRecords checks that the winners have different tokens, and match the stored records.
func checkRecords(t *testing.T, b *Backend, winners map[int64]backendtest.Winner) {
	t.Helper()
	tokens := map[store.Token]bool{}
	for slot, w := range winners {
		tokens[w.Token] = true
		subject := b.settings.layout.slotSubject(eraOf(b), backendtest.ContestedJob, slot)
		f := b.api.lastMessages(t.Context(), []lookup{{b.settings.layout.claims, subject}})[0]
		if f.err != nil || f.storedRecord == nil {
			t.Fatalf("slot %d was won by %+v; the stored record is %+v, %v", slot, w, f.storedRecord, f.err)
		}
		if f.Instance != w.Instance {
			t.Fatalf("slot %d: stored instance = %q, want the winner, %q", slot, f.Instance, w.Instance)
		}
		if f.tok != w.Token {
			t.Fatalf("slot %d: stored token = %v, want the winner's, %v", slot, f.tok, w.Token)
		}
	}

	if len(tokens) != len(winners) {
		t.Errorf("%d different tokens for %d slots", len(tokens), len(winners))
	}
}
