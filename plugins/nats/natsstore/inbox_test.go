package natsstore

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// TestInboxPermissionRestored revokes and restores the permission to subscribe to the inbox by
// reloading the server. Nothing may be sent in between, and claims must then succeed without a
// restart of the backend.
func TestInboxPermissionRestored(t *testing.T) {
	file := filepath.Join(t.TempDir(), "nats.conf")
	parse := func(subscribe string) *server.Options {
		t.Helper()
		text := fmt.Sprintf(`jetstream: enabled
authorization: {users: [{user: u, password: p, permissions: {publish: ">", subscribe: %q}}, {user: other, password: p}]}`, subscribe)
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		o, err := server.ProcessConfigFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return o
	}

	first := parse("_INBOX.>")
	s := ownServer(t, first)
	allow := func(subscribe string) {
		t.Helper()
		o := parse(subscribe)
		o.Host = first.Host
		o.Port = first.Port
		o.NoLog = first.NoLog
		o.NoSigs = first.NoSigs
		o.StoreDir = first.StoreDir
		if err := s.ReloadOptions(o); err != nil {
			t.Fatal(err)
		}
	}

	o := map[string]any{"url": s.ClientURL(), "user": "u", "password": "p", "namespace": "n"}
	b := open(t, o)
	o["user"] = "other"
	unaffected := open(t, o)

	for round := range int64(3) {
		mustClaim(t, b, claimOf("j", noon+10*round), store.VerdictWon)

		allow("nothing")
		var unsent store.ClaimRequest
		await.Within(t, "the loss of the permission", 10*time.Second, func() bool {
			unsent = claimOf("deaf", noon+time.Now().UnixNano()%1_000_000)
			_, err := b.Claim(t.Context(), unsent)
			return err != nil && strings.Contains(err.Error(), "may not subscribe") && !store.IsUnknown(err)
		})

		// The claim that was reported as not applied must have left the slot free.
		mustClaim(t, unaffected, claimOf("deaf", unsent.Slot), store.VerdictWon)

		allow("_INBOX.>")
		await.Within(t, "answers again", 30*time.Second, func() bool {
			_, err := b.Claim(t.Context(), claimOf("j", noon+10*round+1))
			return err == nil
		})
		mustClaim(t, b, claimOf("j", noon+10*round), store.VerdictFinished)
	}
}
