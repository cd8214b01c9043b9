package redisstore

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
)

// unresponsiveAddr returns the address of a listener that accepts connections and never responds.
func unresponsiveAddr(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// mustNotApply fails the test unless err matches store.ErrNotApplied and contains the words.
func mustNotApply(t *testing.T, err error, words ...string) {
	t.Helper()
	if !errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("%v; want ErrNotApplied", err)
	}
	wantWords(t, err.Error(), words, testSecret)
}

// An error during the handshake means that the call was not applied, and includes the server's
// reason.
func TestRefusedConnections(t *testing.T) {
	p := startServer(t, "--requirepass", testSecret, "--busy-reply-threshold", "1")
	c := driver(t, "redis://:"+testSecret+"@"+p.addr())
	b := open(t, options{"addrs": p.addr(), "password": testSecret, "db": 1})

	busy := make(chan error)
	go func() { busy <- c.Do(bg, "eval", "while true do end", 0).Err() }()
	other := driver(t, "redis://:"+testSecret+"@"+p.addr())
	await.Until(t, "the server is busy", func() bool { return redis.HasErrorPrefix(other.Do(bg, "get", "x").Err(), "BUSY") })

	// The first finish opens a new connection, because claims use a different pool.
	_, err := b.Finish(bg, store.FinishRequest{Job: "j", Slot: noon, Token: 1, Outcome: store.OutcomeSuccess, ID: store.NewClaimID()})
	mustNotApply(t, err, "BUSY", "SCRIPT KILL")
	if err := other.Do(bg, "script", "kill").Err(); err != nil {
		t.Fatal(err)
	}
	<-busy

	// A changed password is reported when the backend reconnects.
	if err := c.ConfigSet(bg, "requirepass", testSecret+"2").Err(); err != nil {
		t.Fatal(err)
	}
	if err := c.Do(bg, "client", "kill", "type", "normal", "skipme", "yes").Err(); err != nil {
		t.Fatal(err)
	}

	await.Until(t, "claims need a new connection", func() bool {
		_, err = b.Claim(bg, claimNow("j"))
		return err != nil && !strings.Contains(err.Error(), "closed the connection")
	})
	mustNotApply(t, err, "WRONGPASS", "password")
}

// An instance must be able to start while some Cluster nodes or Sentinels are unresponsive, as they
// are during a failover.
func TestStartWithUnresponsiveAddresses(t *testing.T) {
	c := startCluster(t)
	primary := startServer(t)
	sentinel := startServer(t, writeContainerFile(t, fmt.Sprintf("sentinel monitor main %s %d 1\n", primary.host(), primary.port)), "--sentinel")

	for name, o := range map[string]options{
		"cluster":  {"addrs": []string{unresponsiveAddr(t), unresponsiveAddr(t), c.nodes[0].addr(), unresponsiveAddr(t)}, "cluster": true},
		"sentinel": {"addrs": []string{unresponsiveAddr(t), unresponsiveAddr(t), sentinel.addr(), unresponsiveAddr(t)}, "sentinelMaster": "main"},
	} {
		t.Run(name, func(t *testing.T) {
			begin := time.Now()
			b := open(t, o)
			q := claimNow("j")
			a := mustClaim(t, b, q, store.VerdictWon)
			mustFinish(t, b, finishOf(q, a, store.OutcomeSuccess), true)
			if took := time.Since(begin); took > 2*time.Second {
				inconclusive.Errorf(t, "it took %v: silent addresses were waited for", took)
			}
		})
	}
}
