package redisstore

import (
	"testing"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// A backend that was closed, or failed to start, leaks no goroutines or connections.
func TestNoLeaks(t *testing.T) {
	o := fresh(t)
	c := driver(t, o["url"].(string))
	use := func() {
		b, _, err := configure(t, o)
		if err != nil {
			t.Fatal(err)
		}
		mustClaim(t, b, claimNow("j"+store.NewClaimID().String()), store.VerdictWon)
		if err := b.Close(bg); err != nil {
			t.Fatal(err)
		}

		if _, _, err := configure(t, o.with(options{"strategy": "script"})); err == nil {
			t.Fatal("Configure accepted a different strategy for the namespace")
		}
	}
	connections := func() int {
		t.Helper()
		text, err := c.Info(t.Context(), "clients").Result()
		if err != nil {
			testerr.Fatal(t, err)
		}
		d := decoder{words: []string{parseInfo(text)["connected_clients"]}}
		return d.count()
	}

	use() // start the driver's permanent goroutines before counting
	before := connections()
	ignore := goleak.IgnoreCurrent()
	for range 5 {
		use()
	}

	goleak.VerifyNone(t, ignore)
	await.Until(t, "the connections are closed", func() bool { return connections() <= before })
}
