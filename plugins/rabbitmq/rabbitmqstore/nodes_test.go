package rabbitmqstore

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/await"
)

// TestNextNode: when a node answers nothing more, or is gone, another one is taken, and
// an error names all that were tried.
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
		t.Fatalf("a claim through a node that answers nothing: %v", err)
	}
	if a := await.Answer(t, b.Claim, q); a.Verdict != store.VerdictWon || other.Accepted() == 0 {
		t.Fatalf("asked again: %+v, and %d connections to the other node", a, other.Accepted())
	}
	used.Stop()
	other.Stop()
	var err error
	await.Until(t, "the loss of both", func() bool {
		_, err = b.Claim(t.Context(), claimOf("j", 2))
		return errors.Is(err, store.ErrNotApplied) && strings.Contains(err.Error(), "none of 2 nodes serves")
	})
	for _, node := range nodes {
		if !strings.Contains(err.Error(), node.Addr()) {
			t.Errorf("%v does not name %v", err, node.Addr())
		}
	}
}

// TestFirstNodes: a start takes the first node that serves, wherever it begins, and does
// not ask another one what is true of the log.
func TestFirstNodes(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	closed, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	closed.Close()
	o := fresh(t, url)
	both := o.with("url", url+","+closed.Addr().String())
	for range 4 {
		d, err := open(t, both).Describe(t.Context())
		if err != nil || !strings.Contains(fmt.Sprint(d.Settings), closed.Addr().String()) {
			t.Errorf("%+v, %v; want both addresses", d.Settings, err)
		}
	}
	refuse(t, both.with("slotTtl", "13h"), store.ErrInvalid, "slotTtl 13h ")
}
