package rabbitmqstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/containers"
	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
)

func ctl(t testing.TB, c *containers.Container, args ...string) string {
	t.Helper()
	out, err := c.Exec(t.Context(), append([]string{"rabbitmqctl", "-q"}, args...)...)
	if err != nil {
		testerr.Fatal(t, err)
	}
	return out
}

// mustRefuse fails the test unless Configure returns an error of the given class that contains the
// words.
func mustRefuse(t *testing.T, o options, class error, words ...string) {
	t.Helper()
	b, _, err := configure(t, o)
	if err == nil {
		b.Close(context.Background())
		t.Fatalf("%v was accepted", o)
	}
	wantError(t, err, class, words, "s3cret")
}

// When the broker rejects the start, the error includes a remedy.
func TestBadStarts(t *testing.T) {
	c := broker(t)
	url := urlOf(c)
	o := fresh(t, url)
	closed := port.RefusingAddr(t)

	t.Run("connection", func(t *testing.T) {
		mustRefuse(t, o.with("url", "amqp://no..such.host"), store.ErrNotApplied, "resolver") // an empty label fails without a DNS query
		mustRefuse(t, o.with("url", "amqp://"+closed), store.ErrNotApplied, "nothing listens there")
		mustRefuse(t, o.with("url", "amqps://"+c.Addr()), store.ErrNotApplied, "TLS")
	})

	t.Run("user", func(t *testing.T) {
		mustRefuse(t, o.with("url", "amqp://guest:s3cret@"+c.Addr()), store.ErrNotApplied, "guest", "password", "loopback_users")
		mustRefuse(t, o.with("vhost", "nowhere"), store.ErrNotApplied, `no vhost "nowhere"`, "add_vhost")

		user, otherVhost := unique("u"), unique("crowded")
		ctl(t, c, "add_vhost", otherVhost)
		ctl(t, c, "set_permissions", "-p", otherVhost, "guest", ".*", ".*", ".*")
		ctl(t, c, "set_vhost_limits", "-p", otherVhost, `{"max-connections": 0}`)
		mustRefuse(t, o.with("vhost", otherVhost), store.ErrUnavailable, "connection limit (0) is reached", "set_vhost_limits")

		// The three patterns of set_permissions allow configuring, writing and reading.
		ctl(t, c, "add_user", user, "s3cret")
		as := o.with("username", user).with("password", "s3cret")
		mustRefuse(t, as, store.ErrNotApplied, "set_permissions", user)
		ctl(t, c, "set_permissions", user, "", ".*", ".*")
		mustRefuse(t, as, store.ErrNotApplied, "configure", LogName(o["namespace"].(string)))
		ctl(t, c, "set_permissions", user, ".*", "^anarchon", ".*")
		mustRefuse(t, as, store.ErrNotApplied, "write", "amq.default")
		ctl(t, c, "set_permissions", user, ".*", ".*", "")
		mustRefuse(t, as, store.ErrNotApplied, "read", LogName(o["namespace"].(string)))

		// The permissions that the errors suggest are sufficient.
		ctl(t, c, "set_permissions", user, `^anarchon\.`, `^(anarchon\.|amq\.default$)`, `^anarchon\.`)
		mustClaim(t, open(t, as), claimOf("j", 1), store.VerdictWon)

		// The user cannot connect to another team's vhost, and its claim is not in the log there.
		ctl(t, c, "clear_vhost_limits", "-p", otherVhost)
		mustClaim(t, open(t, o.with("vhost", otherVhost)), claimOf("j", 1), store.VerdictWon)
		mustRefuse(t, as.with("vhost", otherVhost).with("create", false), store.ErrNotApplied, "set_permissions", otherVhost)
	})

	t.Run("foreign queue", func(t *testing.T) {
		o := fresh(t, url)
		ch := driver(t, url)
		name := LogName(o["namespace"].(string))
		if _, err := ch.QueueDeclare(name, true, false, false, false, amqp.Table{"x-queue-type": "classic"}); err != nil {
			testerr.Fatal(t, err)
		}
		mustRefuse(t, o, store.ErrNotApplied, "not a stream", name, "namespace")

		if _, err := ch.QueueDelete(name, false, false, false); err != nil {
			testerr.Fatal(t, err)
		}
		if _, err := ch.QueueDeclare(name, true, false, false, false, amqp.Table{"x-queue-type": "stream", "x-max-length-bytes": int64(1000)}); err != nil {
			testerr.Fatal(t, err)
		}
		mustRefuse(t, o, store.ErrNotApplied, "different arguments", name)
	})

	t.Run("policy", func(t *testing.T) {
		// A policy deletes only whole segments, so declare this log with small ones.
		o := fresh(t, url)
		ch := driver(t, url)
		name := LogName(o["namespace"].(string))
		const policy = `{"max-length-bytes":100000,"stream-max-segment-size-bytes":50000}`
		ctl(t, c, "set_policy", "short", "^"+regexp.QuoteMeta(name)+"$", policy, "--apply-to", "streams")
		defer ctl(t, c, "clear_policy", "short")

		b := open(t, o)
		filler := strings.Repeat("x", store.MaxErrorLength)
		for i := range 200 {
			q := claimOf("j", int64(i))
			mustClaim(t, b, q, store.VerdictWon)
			f := finishOf(q, store.OutcomeFailed)
			f.Error = filler
			mustFinish(t, b, f, true)
		}

		await.Until(t, "the start to be refused", func() bool {
			// The broker applies retention when it starts a new segment.
			mark := (&record{Format: storeFormat, Writer: "w", SentAt: time.Now().UnixMilli(), Entries: []entry{{Kind: "filler", Error: filler}}}).encode()
			for range 10 {
				if err := ch.Publish("", name, false, false, amqp.Publishing{Body: mark}); err != nil {
					t.Fatal(err)
				}
			}

			b, _, err := configure(t, o)
			if err == nil {
				b.Close(context.Background())
				return false
			}
			if !strings.Contains(err.Error(), "reaches back only") {
				t.Log(err) // the broker disconnects a reader whose segment is deleted
				return false
			}
			wantError(t, err, store.ErrNotApplied, []string{"policy", "max-length-bytes"})
			return true
		})

		// The running instance warns about the truncation too.
		await.Until(t, "a warning", func() bool {
			b.link.mu.Lock()
			s := b.link.session
			b.link.mu.Unlock()
			if s != nil {
				b.link.warnIfTruncated(s)
			}

			b.link.mu.Lock()
			defer b.link.mu.Unlock()
			return slices.ContainsFunc(b.link.warnings, func(w string) bool { return strings.Contains(w, "covers less than slotTtl") })
		})

		if a, err := b.Claim(t.Context(), claimOf("j", 0)); err == nil && a.Verdict == store.VerdictWon {
			t.Error("a slot that the log lost is granted again")
		}
	})

	t.Run("vhost of quorum queues", func(t *testing.T) {
		vhost := unique("q")
		ctl(t, c, "add_vhost", vhost, "--default-queue-type", "quorum")
		ctl(t, c, "set_permissions", "-p", vhost, "guest", ".*", ".*", ".*")
		mustClaim(t, open(t, o.with("vhost", vhost)), claimOf("j", 1), store.VerdictWon)
		if out := ctl(t, c, "list_queues", "-p", vhost, "type"); !strings.Contains(out, "stream") {
			t.Errorf("queue types are %q", out)
		}
	})
}

// A newer format is rejected before anything is written, even if it appears while the plugin runs.
// Unknown fields are ignored.
func TestFormats(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	o := fresh(t, url)
	ch := driver(t, url)
	name := LogName(o["namespace"].(string))
	publish := func(body string) {
		t.Helper()
		if err := ch.Publish("", name, false, false, amqp.Publishing{Body: []byte(body)}); err != nil {
			t.Fatal(err)
		}
	}

	b, l, err := configure(t, o)
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close(context.Background())
	q := claimOf("j", 1)
	mustClaim(t, b, q, store.VerdictWon)

	// A foreign message causes only a warning, and a record with unknown fields is applied.
	publish("hello")
	publish(fmt.Sprintf(`{"format":1,"writer":"w","seq":1,"mood":"new","entries":[{"kind":"claim","job":"j","slot":2,"id":%q,"instance":"n","reason":"scheduled","historySize":9,"extra":{}}]}`, store.NewClaimID()))
	await.Until(t, "the record of another version", func() bool {
		a, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 10})
		return err == nil && len(a.Attempts) == 2
	})
	if !strings.Contains(l.String(), "another program") {
		t.Error("no warning about an unrelated message in the log")
	}

	// Publish without waiting, so that the broker stores the messages in one chunk.
	for range 20 {
		publish(`{"format":1,"writer":"w"}`)
	}
	publish(`{"format":2,"writer":"w"}`)

	await.Until(t, "the plugin that runs to stop", func() bool {
		b.link.mu.Lock()
		defer b.link.mu.Unlock()
		return errors.Is(b.link.why, store.ErrStoreFormat)
	})
	if _, err := b.Claim(t.Context(), claimOf("j", 3)); !errors.Is(err, store.ErrStoreFormat) || !strings.Contains(err.Error(), "format 2") {
		t.Errorf("a claim on a log of a newer format: %v", err)
	}
	mustRefuse(t, o, store.ErrStoreFormat, "format 2", "format 1")

	// The running plugin keeps reconnecting, but writes nothing to the newer log.
	awaitAttempts := func(n int) {
		t.Helper()
		for range n {
			b.link.mu.Lock()
			changed := b.link.changed
			b.link.mu.Unlock()
			select {
			case <-changed:
			case <-time.After(await.Timeout):
				inconclusive.Fatalf(t, "the running plugin does not try to reconnect")
			}
		}
	}
	awaitAttempts(2)
	publish("the end")
	for i, body := range bodies(t, ch, name, "the end") {
		if i > 0 && body != "the end" {
			t.Errorf("a plugin wrote after the record of format 2: %q", body)
		}
	}

	if _, err := driver(t, url).QueueDelete(name, false, false, false); err != nil {
		testerr.Fatal(t, err)
	}
	requireUsable(t, "after the newer log was deleted", b, o)
}

// bodies returns the messages of a log from the first with format 2 up to last.
func bodies(t *testing.T, ch *amqp.Channel, log, last string) (all []string) {
	t.Helper()
	if err := ch.Qos(100, 0, false); err != nil {
		t.Fatal(err)
	}
	in, err := ch.Consume(log, "", false, false, false, false, amqp.Table{"x-stream-offset": "first"})
	if err != nil {
		t.Fatal(err)
	}

	for {
		select {
		case d := <-in:
			body := string(d.Body)
			if len(all) > 0 || strings.HasPrefix(body, `{"format":2`) {
				all = append(all, body)
			}
			if body == last {
				return all
			}
		case <-time.After(30 * time.Second):
			t.Fatalf("the log %s does not end with %q", log, last)
		}
	}
}

// With a different slotTtl or historyTtl, an existing log is used with a warning if its retention
// covers the memory window, and rejected otherwise.
func TestRetentionMismatchOnBroker(t *testing.T) {
	t.Parallel()
	o := fresh(t, brokerURL(t)).with("historyTtl", "1s").with("slotTtl", "2m") // kept for 5 min
	mustClaim(t, open(t, o), claimOf("j", 1), store.VerdictWon)
	mustRefuse(t, o.with("slotTtl", "3m"), store.ErrInvalid, "slotTtl 3m ", "5m,", "7m ")

	b := open(t, o.with("historyTtl", "1h"))
	mustClaim(t, b, claimOf("j", 1), store.VerdictFinished)

	d, err := b.Describe(t.Context())
	if err != nil {
		t.Fatalf("Describe: %v", err)
	}
	if !strings.Contains(fmt.Sprint(d.Warnings), "was created with a retention of 5m,") {
		t.Errorf("Warnings = %q, want one about the retention of 5m", d.Warnings)
	}
	if !slices.Contains(d.Settings, store.Setting{Name: "x-max-age", Value: "5m"}) {
		t.Errorf("Settings = %v, want an x-max-age of 5m", d.Settings)
	}
}

// openExact opens a backend whose retention is exactly twice slotTtl, without the extra minute.
func openExact(t *testing.T, o options) *rabbitBackend {
	t.Helper()
	raw, err := json.Marshal(o)
	if err != nil {
		t.Fatal(err)
	}
	cfg, err := storekit.ParseConfig(Info().Options, raw)
	if err != nil {
		t.Fatal(err)
	}
	set, err := readSettings(cfg)
	if err != nil {
		t.Fatal(err)
	}
	set.retentionMargin = 0

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	l, err := openLink(ctx, set, slog.New(slog.DiscardHandler))
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(l.close)
	return &rabbitBackend{log: l.log, link: l}
}

// A new instance with a short slotTtl remembers the slots that were granted to an instance with a
// longer one.
func TestStartReadsWholeRetention(t *testing.T) {
	t.Parallel()
	o := fresh(t, brokerURL(t)).with("historyTtl", "1s")
	long := openExact(t, o.with("slotTtl", "1m"))
	mustClaim(t, long, claimOf("j", 1), store.VerdictWon)
	time.Sleep(3 * time.Second) // longer than the second instance's own retention
	mustClaim(t, long, claimOf("j", 2), store.VerdictWon)
	mustClaim(t, openExact(t, o.with("slotTtl", "1s")), claimOf("j", 1), store.VerdictFinished)
}

// A log that was idle for longer than its retention can be reopened, and later claims have one
// winner.
func TestIdleLog(t *testing.T) {
	t.Parallel()
	o := fresh(t, brokerURL(t)).with("slotTtl", "1s").with("historyTtl", "1s")
	const kept = 2 * time.Second
	first := openExact(t, o)
	mustClaim(t, first, claimOf("j", 1), store.VerdictWon)
	first.link.close()

	time.Sleep(kept + time.Second) // let the broker's clock advance without any writes
	second := openExact(t, o)
	if len(second.link.state.jobs) != 0 {
		t.Error("the log was read from before its interval: the test's precondition does not hold")
	}

	q := claimOf("j", 2)
	mustClaim(t, second, q, store.VerdictWon)
	mustClaim(t, openExact(t, o), claimOf("j", 2), store.VerdictFinished)
}

func TestDescribe(t *testing.T) {
	b := open(t, fresh(t, brokerURL(t)).with("slotTtl", "7m"))
	d, err := b.Describe(t.Context())
	if err != nil {
		testerr.Fatal(t, err)
	}

	if d.Kind != store.KindClaimOnly {
		t.Errorf("Kind = %v, want claim-only", d.Kind)
	}
	if want := (store.Memory{Window: 7 * time.Minute}); d.Memory != want {
		t.Errorf("Memory = %+v, want %+v", d.Memory, want)
	}
	if d.Clock != store.ClockNone {
		t.Errorf("Clock = %v, want none", d.Clock)
	}
	if d.Fenced {
		t.Error("Fenced = true, want false")
	}
	if !d.History {
		t.Error("History = false, want true")
	}
	if d.Format != storeFormat {
		t.Errorf("Format = %d, want %d", d.Format, storeFormat)
	}
	if !strings.HasPrefix(d.Product, "RabbitMQ 4.") {
		t.Errorf("product %q", d.Product)
	}

	// A job that needs a longer memory window is rejected, and the error names the option to raise.
	_, _, err = core.CheckTiming(core.Timing{MaxLate: 7 * time.Minute}, time.Hour, d)
	if err == nil || !strings.Contains(err.Error(), "(slotTtl)") {
		t.Errorf("CheckTiming = %v, want an error that names slotTtl", err)
	}
}
