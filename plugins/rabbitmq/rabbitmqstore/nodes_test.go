package rabbitmqstore

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
)

// The backend switches to another node when one is unresponsive or down. If all fail, the error
// names each of them.
func TestNextNode(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	nodes := []*proxy{newProxy(t, hostOf(url)), newProxy(t, hostOf(url))}
	o := fresh(t, url).with("callTimeout", "2s")
	b := open(t, o.with("url", fmt.Sprintf("amqp://%v,%v", nodes[0].Addr(), nodes[1].Addr())))
	used, other := nodes[0], nodes[1]
	if used.Accepted() == 0 {
		used, other = other, used
	}

	q := claimOf("j", 1)
	used.swallows.Store(true)
	if _, err := b.Claim(t.Context(), q); !errors.Is(err, store.ErrUnknown) {
		t.Fatalf("a claim through an unresponsive node = %v, want ErrUnknown", err)
	}
	if a := await.Answer(t, b.Claim, q); a.Verdict != store.VerdictWon {
		t.Fatalf("the retry = %+v, want won", a)
	}
	if other.Accepted() == 0 {
		t.Fatal("the other node has no connection; want the retry to use it")
	}

	used.Stop()
	other.Stop()
	var err error
	await.Until(t, "the loss of both", func() bool {
		_, err = b.Claim(t.Context(), claimOf("j", 2))
		return errors.Is(err, store.ErrNotApplied) && strings.Contains(err.Error(), "all 2 nodes failed")
	})
	for _, node := range nodes {
		if !strings.Contains(err.Error(), node.Addr()) {
			t.Errorf("%v does not name %v", err, node.Addr())
		}
	}
}

// Startup uses the first node that works, whichever it tries first. It does not try other nodes
// after an error that concerns the log itself.
func TestFirstNodes(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	closed := port.RefusingAddr(t)
	o := fresh(t, url)
	both := o.with("url", url+","+closed)

	for range 4 {
		d, err := open(t, both).Describe(t.Context())
		if err != nil || !strings.Contains(fmt.Sprint(d.Settings), closed) {
			t.Errorf("%+v, %v; want both addresses", d.Settings, err)
		}
	}

	// The log keeps records for the default of 24h, which is less than twice this slotTtl.
	mustRefuse(t, both.with("slotTtl", "13h"), store.ErrInvalid, "slotTtl 13h ")
}
