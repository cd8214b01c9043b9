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
		if err != nil || len(a.Attempts) != 1 || a.Attempts[0].Slot != slot+i || (a.Next == "") != (i == 0) {
			t.Fatalf("after page %q: %+v, %v; want slot %d", page, a, err, slot+i)
		}
		page = strings.Replace(a.Next, "/", ".", int(i)-1) // the first one only
	}
}
