package postgresstore

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// A history page has a token for the next page, and the first release's token format is accepted
// too.
func TestPages(t *testing.T) {
	b := open(t, testSettings(t))
	slot := time.Now().UnixMilli()
	for i := range int64(3) {
		mustClaim(t, b, raceClaim("j", slot+i), store.VerdictWon)
	}

	page := ""
	for i := int64(2); i >= 0; i-- {
		a, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1, Page: page})
		if err != nil || len(a.Attempts) != 1 {
			t.Fatalf("after page %q: %+v, %v; want one attempt", page, a, err)
		}
		if got := a.Attempts[0].Slot; got != slot+i {
			t.Fatalf("after page %q: Slot = %d, want %d", page, got, slot+i)
		}
		if isLast := i == 0; (a.Next == "") != isLast {
			t.Fatalf("after page %q: Next = %q; want it empty: %v", page, a.Next, isLast)
		}

		page = a.Next
		if i == 2 { // Only the first token gets the first release's format.
			page = strings.Replace(page, "/", ".", 1)
		}
	}
}
