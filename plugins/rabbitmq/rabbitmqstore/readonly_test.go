package rabbitmqstore

import (
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
	"github.com/anarchon-go/anarchon/storekit"
)

// messages counts the messages in a log by appending a marker and reading up to it.
func messages(t *testing.T, ch *amqp.Channel, log string) int {
	t.Helper()
	end := fmt.Sprintf(`{"format":1,"writer":%q}`, store.NewClaimID())
	if err := ch.Publish("", log, false, false, amqp.Publishing{Body: []byte(end)}); err != nil {
		t.Fatal(err)
	}

	if err := ch.Qos(100, 0, false); err != nil {
		t.Fatal(err)
	}
	in, err := ch.Consume(log, "count", false, false, false, false, amqp.Table{"x-stream-offset": "first"})
	if err != nil {
		t.Fatal(err)
	}
	defer ch.Cancel("count", false)

	for n := 0; ; n++ {
		select {
		case d := <-in:
			if string(d.Body) == end {
				return n
			}
			_ = d.Ack(false)
		case <-time.After(30 * time.Second):
			t.Fatal("the end marker was not delivered")
		}
	}
}

// With create=false nothing is created or written, and an existing log can be read even if the
// options do not match it.
func TestReadOnly(t *testing.T) {
	t.Parallel()
	url := brokerURL(t)
	o := fresh(t, url).with("historyTtl", "1s").with("slotTtl", "2m")
	readOnly := o.with("create", false)
	name := LogName(o["namespace"].(string))
	mustRefuse(t, readOnly, store.ErrNotApplied, "create=false", name)
	if _, err := driver(t, url).QueueDeclarePassive(name, true, false, false, false, nil); replyOf(err).Code != amqp.NotFound {
		t.Fatalf("a read-only backend created a queue: %v", err)
	}

	b := open(t, o)
	q := claimOf("j", 1)
	mustClaim(t, b, q, store.VerdictWon)
	ch := driver(t, url)
	before := messages(t, ch, name)

	reader := open(t, readOnly.with("slotTtl", "3m"))
	list := func() []store.Attempt {
		t.Helper()
		a, err := reader.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 10})
		if err != nil {
			testerr.Fatal(t, err)
		}
		return a.Attempts
	}

	if h := list(); len(h) != 1 || h[0].Slot != 1 {
		t.Errorf("history = %+v, want one run of slot 1", h)
	}

	d, err := reader.Describe(t.Context())
	if err != nil {
		t.Fatalf("Describe: %v", err)
	}
	if d.Memory.Window != 2*time.Minute {
		t.Errorf("Window = %v, want that of the log, 2m", d.Memory.Window)
	}
	if !strings.Contains(fmt.Sprint(d.Warnings), "can't start here") {
		t.Errorf("Warnings = %q, want one that a service can't start here", d.Warnings)
	}
	if after := messages(t, ch, name); after != before+1 { // plus the marker of the previous count
		t.Errorf("the log held %d messages, and %d after read-only use", before, after-1)
	}

	mustFinish(t, b, finishOf(q, store.OutcomeSuccess), true)
	await.Until(t, "what others write", func() bool { return list()[0].Status == store.StatusSuccess })

	// A service that runs jobs may also set create=false.
	mustClaim(t, reader, claimOf("j", 2), store.VerdictWon)
	mustClaim(t, b, claimOf("j", 2), store.VerdictFinished)
}

// A read-only user can read the log, and is warned that it may be unable to run jobs.
func TestReadOnlyUser(t *testing.T) {
	c := broker(t)
	o := fresh(t, urlOf(c))
	mustClaim(t, open(t, o), claimOf("j", 1), store.VerdictWon)

	user := unique("looks")
	ctl(t, c, "add_user", user, "s3cret")
	ctl(t, c, "set_permissions", user, "^$", "^$", `^anarchon\.`)
	as := o.with("username", user).with("password", "s3cret")
	mustRefuse(t, as, store.ErrNotApplied, "configure")

	b := open(t, as.with("create", false))
	if a, err := b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 10}); err != nil || len(a.Attempts) != 1 {
		t.Errorf("History = %+v, %v; want one run", a, err)
	}
	if d, _ := b.Describe(t.Context()); !strings.Contains(fmt.Sprint(d.Warnings), "may be unable to run jobs") {
		t.Errorf("Warnings = %q, want one that the user may be unable to run jobs", d.Warnings)
	}
}

// A rotated password is read from its file for the next connection, so running jobs continue.
func TestPasswordIsChanged(t *testing.T) {
	c := broker(t)
	user := unique("changes")
	ctl(t, c, "add_user", user, "one")
	ctl(t, c, "set_permissions", user, ".*", ".*", ".*")

	secret := backendtest.NewSecret(t, "one")
	o := fresh(t, urlOf(c)).with("username", user).with("password", secret.Option())
	cfg, err := storekit.ReadConfig(Info().Options, o)
	if err != nil {
		t.Fatal(err)
	}

	b := New(storekit.Env{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))}).(*rabbitBackend)
	if err := b.Configure(t.Context(), cfg); err != nil {
		testerr.Fatal(t, err)
	}
	defer b.Close(t.Context())

	backendtest.NoSlotIsLost(t, b, func() {
		b.link.mu.Lock()
		s := b.link.session
		b.link.mu.Unlock()

		ctl(t, c, "change_password", user, "two")
		ctl(t, c, "close_all_user_connections", user, "the password was changed")
		<-s.life.Done()
		secret.Change("two")
	})
}
