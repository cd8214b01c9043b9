package natsstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/storekit"
	records "github.com/anarchon-go/anarchon/storekit/record"
)

// withLease returns a copy of o in which strategy defaults to lease.
func withLease(o map[string]any) map[string]any {
	l := map[string]any{"strategy": strategyLease}
	maps.Copy(l, o)
	return l
}

// openAny opens the backend of the strategy that the options select, as the plugin does.
func openAny(t testing.TB, o map[string]any) storekit.Backend {
	t.Helper()
	b, err := tryAny(t, o)
	if err != nil {
		t.Fatal(err)
	}
	return b
}

func tryAny(t testing.TB, o map[string]any) (storekit.Backend, error) {
	t.Helper()
	b := New(testEnv(t))
	if err := b.Configure(t.Context(), config(t, o)); err != nil {
		return nil, err
	}
	t.Cleanup(func() { b.Close(context.Background()) })
	return b, nil
}

// dueClaim returns a claim of a slot at the current time, as a store with a clock requires.
func dueClaim(job, instance string) store.ClaimRequest {
	q := claimOf(job, time.Now().UnixMilli())
	q.Instance = instance
	return q
}

func mustClaimAny(t testing.TB, b store.Store, q store.ClaimRequest, want store.Verdict) store.ClaimAnswer {
	t.Helper()
	a, err := b.Claim(t.Context(), q)
	if err != nil || a.Verdict != want {
		t.Fatalf("claim of %q: %+v, %v; want %v", q.Job, a, err, want)
	}
	return a
}

func refusedAnyWith(t testing.TB, o map[string]any, class error, words ...string) {
	t.Helper()
	_, err := tryAny(t, o)
	if !errors.Is(err, class) {
		t.Fatalf("open: %v; want %v", err, class)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("open: %v; want an error that contains %q", err, w)
		}
	}
}

// TestStrategiesCannotShareNamespace checks that an instance with the other strategy is refused, in
// both directions, and that the running instance is unaffected.
func TestStrategiesCannotShareNamespace(t *testing.T) {
	for _, first := range strategies {
		t.Run(first, func(t *testing.T) {
			o, second := options(t), options(t)
			o["strategy"] = first
			b := openAny(t, o)
			mustClaimAny(t, b, dueClaim("j", "a"), store.VerdictWon)

			for _, other := range strategies {
				second["namespace"], second["strategy"] = o["namespace"], other
				if other != first {
					inUse := fmt.Sprintf("%q is used with the strategy %s", o["namespace"], first)
					refusedAnyWith(t, second, store.ErrNotApplied, inUse, "configured for "+other, moveAdvice)
				}

				// A read-only tool need not know the strategy.
				second["create"] = false
				tool := openAny(t, second)
				h, err := tool.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 9})
				if err != nil || len(h.Attempts) != 1 {
					t.Errorf("read-only history with strategy %s: %+v, %v; want one run", other, h, err)
				}

				// The status page would show such a warning for a healthy service.
				d, err := tool.Describe(t.Context())
				if err != nil {
					t.Fatal(err)
				}
				if warnings := strings.Join(d.Warnings, "\n"); strings.Contains(warnings, inspection.CannotStart) {
					t.Errorf("a tool with strategy %s is warned that no instance can start:\n%s", other, warnings)
				}
				delete(second, "create")
			}
			mustClaimAny(t, b, dueClaim("k", "a"), store.VerdictWon)

			if err := New(testEnv(t)).(storekit.Remover).Remove(t.Context(), config(t, second)); err != nil {
				testerr.Fatal(t, err)
			}
			openAny(t, second)
		})
	}
}

// TestLeaseRejectsIncompatibleStreams checks that a stream with the wrong owner, limits or format
// is refused and left unchanged.
func TestLeaseRejectsIncompatibleStreams(t *testing.T) {
	js := admin(t, shared.URL(t))
	for name, c := range map[string]struct {
		change func(*jetstream.StreamConfig)
		want   []string
	}{
		"another program's": {func(c *jetstream.StreamConfig) { c.Metadata = nil }, []string{"another program", "streamPrefix"}},
		"one that forgets":  {func(c *jetstream.StreamConfig) { c.MaxAge = time.Hour }, []string{"max_age is 1h", "nats stream edit"}},
		"by count":          {func(c *jetstream.StreamConfig) { c.MaxMsgs = 1000 }, []string{"max_msgs"}},
		"several a record":  {func(c *jetstream.StreamConfig) { c.MaxMsgsPerSubject = 5 }, []string{"max_msgs_per_subject"}},
		"a newer version's": {func(c *jetstream.StreamConfig) { c.Metadata[metaFormat] = "2" }, []string{"format 2", "upgrade"}},
	} {
		t.Run(name, func(t *testing.T) {
			o := withLease(options(t))
			set, err := readSettings(config(t, o))
			if err != nil {
				t.Fatal(err)
			}
			made := set.leaseConfig()
			c.change(made)
			if _, err := js.CreateStream(t.Context(), *made); err != nil {
				testerr.Fatal(t, err)
			}

			before := streamState(t, js, made.Name)
			class := store.ErrNotApplied
			if strings.HasPrefix(name, "a newer") {
				class = store.ErrStoreFormat
			}
			refusedAnyWith(t, o, class, c.want...)
			if after := streamState(t, js, made.Name); after != before {
				t.Errorf("it was changed from\n%s\nto\n%s", before, after)
			}
		})
	}

	t.Run("in memory", func(t *testing.T) {
		o := withLease(options(t))
		o["storage"] = storageMemory
		refusedAnyWith(t, o, store.ErrInvalid, "storage", "permanently")
	})
}

// TestLongErrors checks that the record of a job that keeps failing with long errors stays within
// minMessageSize.
func TestLongErrors(t *testing.T) {
	o := withLease(options(t))
	b := openAny(t, o)
	stream := fmt.Sprintf("anarchon_%s_lease", o["namespace"])
	editStream(t, admin(t, shared.URL(t)), stream, func(c *jetstream.StreamConfig) { c.MaxMsgSize = minMessageSize })

	for n := range int64(40) {
		q := dueClaim("j", "a")
		q.Slot += n
		f := finishOf(q, mustClaimAny(t, b, q, store.VerdictWon).Token, store.OutcomeFailed)
		f.Error = strings.Repeat("🙂", 2000)
		if r, err := b.Finish(t.Context(), f); err != nil || !r.Recorded {
			t.Fatalf("run %d: %+v, %v", n, r, err)
		}
	}
}

// TestSmallPayload checks that a server whose max_payload is too small for a job's record is
// refused at startup.
func TestSmallPayload(t *testing.T) {
	s := ownServer(t, "jetstream: enabled, max_payload: 4096")
	refusedAnyWith(t, withLease(map[string]any{"url": s.url}), store.ErrNotApplied, "max_payload is 4096")
}

// TestCheckLeaseServer checks which server versions the lease strategy refuses.
func TestCheckLeaseServer(t *testing.T) {
	for version, want := range map[string][2]bool{ // refused alone, in a cluster
		"2.9.25": {true, true}, "2.10.22": {true, true}, "2.10.23": {false, true}, "2.10.27": {false, true},
		versionUnreported: {false, true}, versionUnknown: {},
		"2.11.0": {}, "2.15.3": {}, "3.0.0": {}, "dev": {},
	} {
		for i, replicas := range []int{1, 3} {
			err := checkLeaseServer(version, replicas)
			if (err != nil) != want[i] {
				t.Errorf("%s with %d replicas: %v; want an error %v", version, replicas, err, want[i])
			}
			if err != nil && (!strings.Contains(err.Error(), version) || !strings.Contains(err.Error(), "upgrade")) {
				t.Errorf("%s with %d replicas: %v; want the version and the advice to upgrade", version, replicas, err)
			}
		}
	}
}

// The publish permissions that docs/stores/nats.md lists for the lease strategy: leaseReadSubjects for
// reading, and additionally leaseWriteSubjects for running jobs.
var (
	leaseReadSubjects  = []string{"$JS.API.STREAM.INFO.anarchon_default_lease", "$JS.API.STREAM.MSG.GET.anarchon_default_lease"}
	leaseWriteSubjects = []string{"anarchon.default.>", "$JS.API.STREAM.PURGE.anarchon_default_lease"}
)

func TestLeasePermissions(t *testing.T) {
	list := func(subjects ...string) string { return `"` + strings.Join(subjects, `", "`) + `"` }
	s := ownServer(t, fmt.Sprintf(`jetstream: enabled, authorization: {users: [
		{user: makes, password: p}, {user: looks, password: p, permissions: {publish: [%s], subscribe: "_INBOX.>"}},
		{user: runs, password: p, permissions: {publish: [%s], subscribe: "_INBOX.>"}}]}`,
		list(leaseReadSubjects...), list(append(leaseWriteSubjects, leaseReadSubjects...)...)))
	as := func(user string) map[string]any {
		return withLease(map[string]any{"url": s.url, "user": user, "password": "p"})
	}
	openAny(t, as("makes"))
	b := openAny(t, as("runs"))

	for range 20 { // enough runs that some move out of the job's record
		q := dueClaim("j", "a")
		q.Overlap = store.OverlapAllow
		a := mustClaimAny(t, b, q, store.VerdictWon)
		if r, err := b.Finish(t.Context(), finishOf(q, a.Token, store.OutcomeSuccess)); err != nil || !r.Recorded {
			t.Fatalf("Finish = %+v, %v; want recorded", r, err)
		}
		time.Sleep(time.Until(time.UnixMilli(q.Slot + 1))) // each slot is later than the one before
	}

	refusedAnyWith(t, as("looks"), store.ErrNotApplied, "may not publish", "anarchon.default.")
	o := as("looks")
	o["create"] = false
	look := openAny(t, o)
	if h, err := look.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 100}); err != nil || len(h.Attempts) != 20 {
		t.Errorf("%d runs, %v; want 20", len(h.Attempts), err)
	}
	if d, err := look.Describe(t.Context()); err != nil || !strings.Contains(strings.Join(d.Warnings, "\n"), "read-only access and cannot run jobs") {
		t.Errorf("Warnings = %q, %v; want one about read-only access", d.Warnings, err)
	}
}

// TestDirectReads checks that an unreplicated stream is read directly if the user has the
// permission, and that direct reads stop when the stream disallows them.
func TestDirectReads(t *testing.T) {
	s := ownServer(t, `jetstream: enabled, authorization: {users: [{user: may, password: p},
		{user: not, password: p, permissions: {publish: {deny: "$JS.API.DIRECT.>"}}}]}`)
	cellsAs := func(user string) *cells {
		cfg := config(t, withLease(map[string]any{"url": s.url, "user": user, "password": "p"}))
		set, err := readSettings(cfg)
		if err != nil {
			t.Fatal(err)
		}

		b := &claimOnlyBackend{log: testEnv(t).Logger}
		if err := b.connect(t.Context(), set); err != nil {
			testerr.Fatal(t, err)
		}
		t.Cleanup(b.link.close)

		c := &cells{api: b.api, callTimeout: set.callTimeout, stream: set.layout.lease, root: set.layout.root}
		if _, err := b.setUpLease(t.Context(), c, b.link.conn.ConnectedServerVersion()); err != nil {
			testerr.Fatal(t, err)
		}
		return c
	}

	permitted, denied := cellsAs("may"), cellsAs("not")
	if !permitted.direct.Load() || denied.direct.Load() {
		t.Errorf("direct reads: %v with the permission, %v without; want true, false", permitted.direct.Load(), denied.direct.Load())
	}

	rev, err := permitted.Set(t.Context(), records.Record{Key: "a", Data: []byte("1")}, 0)
	if err != nil {
		testerr.Fatal(t, err)
	}
	wantRecord := func(c *cells) {
		t.Helper()
		found, err := c.Get(t.Context(), []string{"missing", "a"})
		if err != nil || len(found) != 1 {
			t.Fatalf("Get = %+v, %v; want one record", found, err)
		}

		got := found[0]
		if got.Rev != rev {
			t.Errorf("Rev = %v, want %v", got.Rev, rev)
		}
		if string(got.Data) != "1" {
			t.Errorf("Data = %q, want 1", got.Data)
		}
		if written := time.UnixMilli(got.Time); time.Since(written).Abs() > time.Minute {
			t.Errorf("Time = %v, want within a minute of now", written)
		}
	}
	wantRecord(permitted)
	wantRecord(denied)

	js := admin(t, strings.Replace(s.url, "://", "://may:p@", 1))
	stream, err := js.Stream(t.Context(), permitted.stream)
	if err != nil {
		testerr.Fatal(t, err)
	}
	changed := stream.CachedInfo().Config
	changed.AllowDirect = false
	if _, err := js.UpdateStream(t.Context(), changed); err != nil {
		testerr.Fatal(t, err)
	}

	wantRecord(permitted)
	if _, err := permitted.Now(t.Context()); err != nil || permitted.direct.Load() {
		t.Errorf("%v; want the change noticed", err)
	}
	wantRecord(permitted)
}

// TestMirror checks that runs keep succeeding when a lagging mirror serves direct reads.
func TestMirror(t *testing.T) {
	s := ownServer(t, "jetstream: enabled")
	b := openAny(t, withLease(map[string]any{"url": s.url}))
	js := admin(t, s.url)
	_, err := js.CreateStream(t.Context(), jetstream.StreamConfig{Name: "copy", Mirror: &jetstream.StreamSource{Name: "anarchon_default_lease"}})
	if err != nil {
		testerr.Fatal(t, err)
	}

	unknown := 0
	for n := range 300 {
		q := dueClaim(fmt.Sprint("j", n%10), "a")
		q.Slot += int64(n)
		q.Overlap = store.OverlapAllow
		a, err := b.Claim(t.Context(), q)
		if err == nil {
			_, err = b.Finish(t.Context(), finishOf(q, a.Token, store.OutcomeSuccess))
		}
		if err != nil {
			unknown++
			t.Log(err)
		}
	}

	if unknown > 3 { // until the mirror is noticed
		t.Errorf("%d of 300 runs had an error", unknown)
	}
}

// TestLeaseOutlivesItsServer checks that a lease survives a server restart.
func TestLeaseOutlivesItsServer(t *testing.T) {
	s := ownServer(t, "jetstream: enabled")
	o := withLease(map[string]any{"url": s.url})
	b := openAny(t, o)
	q := dueClaim("j", "a")
	won := mustClaimAny(t, b, q, store.VerdictWon)

	s.stop()
	if _, err := b.Claim(t.Context(), dueClaim("k", "a")); !errors.Is(err, store.ErrNotApplied) {
		t.Errorf("without a server: %v; want not applied", err)
	}

	s.start(t, "jetstream: enabled")
	await.Within(t, "the connection is back", 20*time.Second, func() bool {
		r, err := b.Heartbeat(t.Context(), store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: won.Token, Lease: time.Minute})
		if err == nil && !r.Renewed {
			t.Fatal("the run was forgotten")
		}
		return err == nil
	})

	other := q
	other.ID = store.NewClaimID()
	other.Instance = "b"
	mustClaimAny(t, b, other, store.VerdictRunning)
}
