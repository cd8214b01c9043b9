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
	"github.com/anarchon-go/anarchon/internal/await"
	"github.com/anarchon-go/anarchon/internal/inconclusive"
)

// mute is an address where somebody takes connections and says nothing.
func mute(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// mustNotApply fails unless an error says that a call was surely not applied, and why.
func mustNotApply(t *testing.T, err error, words ...string) {
	t.Helper()
	if !errors.Is(err, store.ErrNotApplied) {
		t.Fatalf("%v; want it surely not applied", err)
	}
	wantWords(t, err.Error(), words, testSecret)
}

// What a server refuses while a connection is set up was no claim, and the reason is told.
func TestRefusedConnections(t *testing.T) {
	p := startServer(t, "--requirepass", testSecret, "--busy-reply-threshold", "1")
	c := driver(t, "redis://:"+testSecret+"@"+p.addr())
	b := open(t, options{"addrs": p.addr(), "password": testSecret, "db": 1})
	busy := make(chan error)
	go func() { busy <- c.Do(bg, "eval", "while true do end", 0).Err() }()
	other := driver(t, "redis://:"+testSecret+"@"+p.addr())
	await.Until(t, "the server is busy", func() bool { return redis.HasErrorPrefix(other.Do(bg, "get", "x").Err(), "BUSY") })
	// The first finish opens a connection: those of claims are others.
	_, err := b.Finish(bg, store.FinishRequest{Job: "j", Slot: noon, Token: 1, Outcome: store.OutcomeSuccess, ID: store.NewClaimID()})
	mustNotApply(t, err, "BUSY", "SCRIPT KILL")
	if err := other.Do(bg, "script", "kill").Err(); err != nil {
		t.Fatal(err)
	}
	<-busy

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

// Nodes and Sentinels that are silent don't keep an instance from starting: that is the
// moment a failover is for.
func TestSilentAddresses(t *testing.T) {
	c := startCluster(t)
	primary := startServer(t)
	sentinel := startServer(t, housed(t, fmt.Sprintf("sentinel monitor main %s %d 1\n", primary.host(), primary.port)), "--sentinel")
	for name, o := range map[string]options{
		"cluster":  {"addrs": []string{mute(t), mute(t), c.nodes[0].addr(), mute(t)}, "cluster": true},
		"sentinel": {"addrs": []string{mute(t), mute(t), sentinel.addr(), mute(t)}, "sentinelMaster": "main"},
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
