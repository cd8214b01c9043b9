package postgresstore

import (
	"errors"
	"net"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// silentHost returns an address that accepts connections but never responds.
func silentHost(t *testing.T) string {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l.Addr().String()
}

// Each host has its own connect timeout, so startup gets past a dead host.
func TestDeadHostFirst(t *testing.T) {
	set := testSettings(t)
	dead := silentHost(t)
	set.connectTimeout = 3 * time.Second // enough for the live one on a busy machine
	if err := tryOpen(t, set.withURL(t, func(u *url.URL) { u.Host = dead + "," + u.Host })); err != nil {
		t.Errorf("with a dead host before the live one: %v", err)
	}
	set.connectTimeout = 100 * time.Millisecond
	err := tryOpen(t, set.withURL(t, func(u *url.URL) { u.Host = dead + "," + silentHost(t) }))
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "no host responded in time") {
		t.Errorf("with dead hosts only: %v", err)
	}
}
