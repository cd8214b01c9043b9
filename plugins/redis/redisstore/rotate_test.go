package redisstore

import (
	"fmt"
	"strings"
	"testing"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// hangUp closes all connections of a server but the caller's.
func hangUp(t testing.TB, c *redis.Client) {
	t.Helper()
	if err := c.Do(bg, "client", "kill", "type", "normal", "skipme", "yes").Err(); err != nil {
		t.Fatal(err)
	}
}

// Rotating the password while jobs run loses no slot, because each new connection rereads it.
func TestPasswordChangesUnderRunningJobs(t *testing.T) {
	for _, option := range []string{"password", "url"} {
		t.Run(option, func(t *testing.T) {
			t.Parallel()
			p := startServer(t, "--requirepass", "old")
			c := driver(t, "redis://:old@"+p.addr())
			optionValue := func(password string) string { return password }
			o := options{"addrs": p.addr()}
			if option == "url" {
				o = options{}
				optionValue = func(password string) string { return "redis://:" + password + "@" + p.addr() }
			}
			file := backendtest.NewSecret(t, optionValue("old"))
			o[option] = file.Option()

			backendtest.NoSlotIsLost(t, openPlugin(t, o), func() {
				mustDo(t, c, "config", "set", "requirepass", "new")
				file.Change(optionValue("new"))
				hangUp(t, c)
			})
		})
	}
}

// The Sentinels' separate password can be rotated too.
func TestSentinelPasswordChanges(t *testing.T) {
	primary := startServer(t, "--requirepass", "server")
	conf := fmt.Sprintf("sentinel monitor main %s %d 1\nsentinel auth-pass main server\nrequirepass old\n", primary.host(), primary.port)
	sentinel := startServer(t, writeContainerFile(t, conf), "--sentinel")

	file := backendtest.NewSecret(t, "old")
	o := options{"addrs": sentinel.addr(), "sentinelMaster": "main", "password": "server", "sentinelPassword": file.Option()}
	b := open(t, o)
	mustClaim(t, b, claimNow("before"), store.VerdictWon)
	mustRefuse(t, o.with(options{"sentinelPassword": testSecret}), store.ErrNotApplied, "WRONGPASS", "sentinelPassword")

	s := driver(t, "redis://:old@"+sentinel.addr())
	if err := s.Do(bg, "acl", "setuser", "default", "resetpass", ">new").Err(); err != nil {
		t.Fatal(err)
	}
	file.Change("new")
	hangUp(t, s)
	hangUp(t, driver(t, "redis://:server@"+primary.addr()))

	// Claims need no Sentinel, so only a new login shows that the file was read again.
	mustDo(t, s, "client", "kill", "type", "pubsub")
	await.Until(t, "claims continue, and the backend subscribes again", func() bool {
		_, err := b.Claim(bg, claimNow("after"))
		return err == nil && strings.Contains(s.ClientList(bg).Val(), "flags=P")
	})
}
