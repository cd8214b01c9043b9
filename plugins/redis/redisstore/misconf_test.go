package redisstore

import (
	"errors"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// While a failed snapshot stops writes, a start is unavailable, and an inspection reports why.
func TestFailedSnapshot(t *testing.T) {
	p := startServer(t, "--save", "3600 1")
	admin := driver(t, p.url())
	o := options{"url": p.url(), "callTimeout": "20s"}
	open(t, o)

	// A snapshot cannot replace a directory.
	if out, err := runInContainer("mkdir " + p.dir() + "/dump.rdb"); err != nil {
		t.Fatalf("mkdir: %v\n%s", err, out)
	}
	mustDo(t, admin, "bgsave")
	await.Until(t, "the snapshot to fail", func() bool {
		return strings.Contains(admin.Info(t.Context(), "persistence").Val(), "rdb_last_bgsave_status:err")
	})

	cannotStart := func() bool {
		warnings := open(t, o.with(options{"create": false})).description.Warnings
		return strings.Contains(strings.Join(warnings, "\n"), inspection.CannotStart+"rdb_last_bgsave_status")
	}
	if _, _, err := configure(t, o); !errors.Is(err, store.ErrUnavailable) || !strings.Contains(err.Error(), "MISCONF") {
		t.Errorf("start: %v; want ErrUnavailable with MISCONF", err)
	}
	if !cannotStart() {
		t.Error("no warning reports that writes have stopped")
	}

	mustDo(t, admin, "config", "set", "stop-writes-on-bgsave-error", "no")
	if _, _, err := configure(t, o); err != nil {
		testerr.Error(t, err)
	}
	if cannotStart() {
		t.Error("a warning reports that writes have stopped, although the server accepts them")
	}
}
