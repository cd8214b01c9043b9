package redisstore

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/inconclusive"
)

// secretFile is a secret that is passed to the backend as a file. put changes it.
type secretFile struct {
	t    testing.TB
	path string
}

func newSecretFile(t testing.TB, text string) secretFile {
	f := secretFile{t, filepath.Join(t.TempDir(), "secret")}
	f.put(text)
	return f
}

func (f secretFile) put(text string) {
	f.t.Helper()
	if err := os.WriteFile(f.path, []byte(text+"\n"), 0o600); err != nil {
		f.t.Fatal(err)
	}
}

func (f secretFile) option() string { return "@" + f.path }

// hangUp closes all connections of a server but the caller's.
func hangUp(t testing.TB, c *redis.Client) {
	t.Helper()
	if err := c.Do(bg, "client", "kill", "type", "normal", "skipme", "yes").Err(); err != nil {
		t.Fatal(err)
	}
}

// Rotating the password while jobs run loses no slot, because each new connection rereads it.
func TestPasswordChangesUnderRunningJobs(t *testing.T) {
	const every = 2 * time.Second // a rejected claim is retried until the next slot
	for _, in := range []string{"password", "url"} {
		t.Run(in, func(t *testing.T) {
			t.Parallel()
			p := startServer(t, "--requirepass", "old")
			c := driver(t, "redis://:old@"+p.addr())
			write := func(password string) string { return password }
			o := options{"addrs": p.addr()}
			if in == "url" {
				o, write = options{}, func(password string) string { return "redis://:" + password + "@" + p.addr() }
			}
			file := newSecretFile(t, write("old"))
			o[in] = file.option()

			s, err := core.New(openPlugin(t, o), core.Options{Logger: discard()})
			if err != nil {
				t.Fatal(err)
			}
			ran := make(chan int64, 100)
			if err := s.Add(core.Job{Name: "j", Schedule: core.Every(every), Handler: func(_ context.Context, r core.Run) error {
				ran <- r.Slot
				return nil
			}}); err != nil {
				t.Fatal(err)
			}
			ctx, stop := context.WithCancel(t.Context())
			ended := make(chan error, 1)
			go func() { ended <- s.Run(ctx) }()
			last := <-ran
			next := func() {
				t.Helper()
				select {
				case slot := <-ran:
					if slot != last+every.Milliseconds() {
						t.Errorf("after slot %d came %d: %d were lost", last, slot, (slot-last)/every.Milliseconds()-1)
					}
					last = slot
				case <-time.After(waitLimit):
					inconclusive.Fatalf(t, "the job runs no more")
				}
			}
			next()
			if err := c.ConfigSet(bg, "requirepass", "new").Err(); err != nil {
				t.Fatal(err)
			}
			file.put(write("new"))
			hangUp(t, c)
			for range 2 {
				next()
			}
			stop()
			if err := <-ended; err != nil {
				t.Error(err)
			}
		})
	}
}

// The Sentinels' separate password can be rotated too.
func TestSentinelPasswordChanges(t *testing.T) {
	primary := startServer(t, "--requirepass", "server")
	sentinel := startServer(t, writeContainerFile(t, fmt.Sprintf("sentinel monitor main %s %d 1\nsentinel auth-pass main server\nrequirepass old\n", primary.host(), primary.port)), "--sentinel")
	file := newSecretFile(t, "old")
	b := open(t, options{"addrs": sentinel.addr(), "sentinelMaster": "main", "password": "server", "sentinelPassword": file.option()})
	mustClaim(t, b, claimNow("before"), store.VerdictWon)
	mustRefuse(t, options{"addrs": sentinel.addr(), "sentinelMaster": "main", "password": "server", "sentinelPassword": testSecret}, store.ErrNotApplied, "WRONGPASS", "sentinelPassword")

	s := driver(t, "redis://:old@"+sentinel.addr())
	if err := s.Do(bg, "acl", "setuser", "default", "resetpass", ">new").Err(); err != nil {
		t.Fatal(err)
	}
	file.put("new")
	hangUp(t, s)
	hangUp(t, driver(t, "redis://:server@"+primary.addr()))
	await.Until(t, "claims go on", func() bool {
		_, err := b.Claim(bg, claimNow("after"))
		return err == nil
	})
}
