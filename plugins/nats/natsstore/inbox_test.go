package natsstore

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// TestInboxPermissionRestored revokes and restores the permission to subscribe to the inbox by
// reloading the server. Nothing may be sent in between, and claims must then succeed without a
// restart of the backend.
func TestInboxPermissionRestored(t *testing.T) {
	const conf = `jetstream: enabled
		authorization: {users: [{user: u, password: p, permissions: {publish: ">", subscribe: %q}}, {user: other, password: p}]}`
	s := ownServer(t, fmt.Sprintf(conf, "_INBOX.>"))

	o := map[string]any{"url": s.url, "user": "u", "password": "p", "namespace": "n"}
	b := open(t, o)
	o["user"] = "other"
	unaffected := open(t, o)

	for round := range int64(3) {
		mustClaim(t, b, claimOf("j", noon+10*round), store.VerdictWon)

		s.reload(t, fmt.Sprintf(conf, "nothing"))
		var unsent store.ClaimRequest
		await.Within(t, "the loss of the permission", 10*time.Second, func() bool {
			unsent = claimOf("deaf", noon+time.Now().UnixNano()%1_000_000)
			_, err := b.Claim(t.Context(), unsent)
			return err != nil && strings.Contains(err.Error(), "may not subscribe") && !store.IsUnknown(err)
		})

		// The claim that was reported as not applied must have left the slot free.
		mustClaim(t, unaffected, claimOf("deaf", unsent.Slot), store.VerdictWon)

		s.reload(t, fmt.Sprintf(conf, "_INBOX.>"))
		await.Within(t, "answers again", 30*time.Second, func() bool {
			_, err := b.Claim(t.Context(), claimOf("j", noon+10*round+1))
			return err == nil
		})
		mustClaim(t, b, claimOf("j", noon+10*round), store.VerdictFinished)
	}
}
