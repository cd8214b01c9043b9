package natsstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// checkRecords checks that the winners have different tokens, and match the stored records.
func checkRecords(t *testing.T, b *claimOnlyBackend, winners map[int64]backendtest.Winner) {
	t.Helper()
	tokens := map[store.Token]bool{}
	for slot, winner := range winners {
		tokens[winner.Token] = true
		subject := b.settings.layout.slotSubject(eraOf(b), backendtest.ContestedJob, slot)
		stored := b.api.lastMessages(t.Context(), []lookup{{b.settings.layout.claims, subject}})[0]
		if stored.err != nil || stored.storedRecord == nil {
			t.Fatalf("slot %d was won by %+v; the stored record is %+v, %v", slot, winner, stored.storedRecord, stored.err)
		}
		if stored.Instance != winner.Instance {
			t.Fatalf("slot %d: stored instance = %q, want the winner, %q", slot, stored.Instance, winner.Instance)
		}
		if stored.tok != winner.Token {
			t.Fatalf("slot %d: stored token = %v, want the winner's, %v", slot, stored.tok, winner.Token)
		}
	}

	if len(tokens) != len(winners) {
		t.Errorf("%d different tokens for %d slots", len(tokens), len(winners))
	}
}
