package redisstore

import (
	"errors"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// A user that has lost its permissions keeps its connections, so the backend must replace them.
func TestNewUserAfterNOPERM(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	allow := func(user string) { mustDo(t, admin, "acl", "setuser", user, "on", ">"+testSecret, "~*", "+@all") }
	urlOf := func(user string) string { return "redis://" + user + ":" + testSecret + "@" + p.addr() }

	allow("a")
	file := backendtest.NewSecret(t, urlOf("a"))
	b := open(t, options{"url": file.Option(), "callTimeout": "20s"})

	// replace revokes a user, and checks that only the first call after that fails.
	replace := func(revoked, next string) {
		t.Helper()
		allow(next)
		file.Change(urlOf(next))
		mustDo(t, admin, "acl", "setuser", revoked, "reset")

		q := claimNow(store.NewClaimID().String())
		_, err := b.Claim(bg, q)
		requireClass(t, err, store.ErrNotApplied, "NOPERM")
		mustClaim(t, b, q, store.VerdictWon)
	}
	replace("a", "b")

	// The backend reconnects as "a" without a NOPERM, and then the file returns to "b".
	allow("a")
	file.Change(urlOf("a"))
	hangUp(t, admin)
	await.Until(t, "the backend reconnects", func() bool {
		_, err := b.Claim(bg, claimNow("reconnected"))
		return err == nil
	})
	replace("a", "b")
}

// A permission that the configured user really lacks is no reason to reconnect.
func TestDeniedUserKeepsItsConnections(t *testing.T) {
	p := startServer(t)
	admin := driver(t, p.url())
	mustDo(t, admin, "acl", "setuser", "app", "on", ">"+testSecret, "~*", "+@all", "-scan")
	file := backendtest.NewSecret(t, "redis://app:"+testSecret+"@"+p.addr())
	client := newServiceClient(t, redis.Options{Addr: p.addr(), Username: "app", Password: testSecret})
	backends := map[string]*redisBackend{
		"url":        open(t, options{"url": file.Option(), "callTimeout": "20s"}),
		"FromClient": openOnClient(t, client, nil),
	}
	connections := func() string { return parseInfo(admin.Info(bg, "stats").Val())["total_connections_received"] }

	for name, b := range backends {
		runOnce(t, b, name)
		before := connections()

		_, err := b.GetControl(bg, store.GetControlRequest{Limit: 1})
		if !errors.Is(err, store.ErrUnsupported) {
			t.Errorf("%s: a listing without SCAN: error = %v, want ErrUnsupported", name, err)
		}
		mustClaim(t, b, claimNow(name+"-after"), store.VerdictWon)

		if after := connections(); after != before {
			t.Errorf("%s: the server has received %s connections, want still %s", name, after, before)
		}
	}
}
