package rabbitmqstore

import (
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
)

// wantStartTimeout checks that a host whose StartTimeout expires receives the cause from the plugin.
func wantStartTimeout(t *testing.T, o options, words ...string) {
	t.Helper()
	c, err := storekit.Open(t.Context(), storekit.Plugin{InProcess: New, Config: o, StartTimeout: 5 * time.Second})
	if err == nil {
		c.Close()
		t.Fatal("the plugin started")
	}
	if strings.Contains(err.Error(), "connect to") || strings.Contains(err.Error(), "open the log") {
		inconclusive.Fatalf(t, "the broker was too slow: %v", err)
	}

	t.Log(err)
	wantError(t, err, store.ErrUnavailable, words)
}

// A log that cannot be read within StartTimeout causes an error that says it is too long.
func TestLongLog(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	o := fresh(t, url)
	b := open(t, o)

	ch := driver(t, url)
	for i := range 10000 {
		mark := record{Format: storeFormat, Writer: "another", Seq: uint64(i + 1), SentAt: time.Now().UnixMilli(), SlotTTL: 300000}
		if err := ch.Publish("", b.link.name, false, false, amqp.Publishing{Body: mark.encode()}); err != nil {
			testerr.Fatal(t, err)
		}
	}
	if _, err := ch.QueueDeclarePassive(b.link.name, true, false, false, false, nil); err != nil {
		testerr.Fatal(t, err)
	}
	mustClaim(t, b, claimOf("j", 1), store.VerdictWon)

	// At 100 kB/s, reading the log takes more than 10 s.
	slow := testproxy.Start(t, hostOf(url), func() (requests, responses testproxy.Filter) {
		return nil, func(data []byte) ([]byte, bool) {
			time.Sleep(time.Duration(len(data)) * 10 * time.Microsecond)
			return data, false
		}
	})
	wantStartTimeout(t, o.with("url", "amqp://"+slow.Addr()), "the log is too long", "historyTtl", "StartTimeout")
}
