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

// The plugin chooses the writable host in any position, without target_session_attrs in the url.
func TestStandbyFirst(t *testing.T) {
	set := testSettings(t)
	standby := privateServer(t, "postgres-18", "-c", "default_transaction_read_only=on").Addr()
	both := set.withURL(t, func(u *url.URL) { u.Host = standby + "," + u.Host })
	mustClaim(t, open(t, both), claimOf("j", time.Now().UnixMilli()), store.VerdictWon)
	err := tryOpen(t, set.withURL(t, func(u *url.URL) { u.Host = standby + "," + strings.Replace(standby, "127.0.0.1", "localhost", 1) }))
	if err == nil || !strings.Contains(err.Error(), "name the primary") {
		t.Errorf("with standbys only: %v; want a remedy", err)
	}
}
