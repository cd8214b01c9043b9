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
	"github.com/anarchon-go/anarchon/internal/await"
)

// The permission to hear answers is taken, and comes back, by reloads of the
// server. Meanwhile nothing is sent; then claims are answered again without a
// restart of ours.
func TestHearsAgain(t *testing.T) {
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
		o.Host, o.Port, o.NoLog, o.NoSigs, o.StoreDir = first.Host, first.Port, first.NoLog, first.NoSigs, first.StoreDir
		if err := s.ReloadOptions(o); err != nil {
			t.Fatal(err)
		}
	}
	o := map[string]any{"url": s.ClientURL(), "user": "u", "password": "p", "namespace": "n"}
	b := open(t, o)
	o["user"] = "other"
	beside := open(t, o)
	for round := range int64(3) {
		mustClaim(t, b, claimOf("j", noon+10*round), store.VerdictWon)
		allow("nothing")
		var deaf store.ClaimRequest
		await.Within(t, "the loss of the permission", 10*time.Second, func() bool {
			deaf = claimOf("deaf", noon+time.Now().UnixNano()%1_000_000)
			_, err := b.Claim(t.Context(), deaf)
			return err != nil && strings.Contains(err.Error(), "may not subscribe") && !store.IsUnknown(err)
		})
		// What is said not to be applied is not.
		mustClaim(t, beside, claimOf("deaf", deaf.Slot), store.VerdictWon)
		allow("_INBOX.>")
		await.Within(t, "answers again", 30*time.Second, func() bool {
			_, err := b.Claim(t.Context(), claimOf("j", noon+10*round+1))
			return err == nil
		})
		mustClaim(t, b, claimOf("j", noon+10*round), store.VerdictFinished)
	}
}
