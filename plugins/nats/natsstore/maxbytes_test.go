package natsstore

import (
	"errors"
	"fmt"
	"maps"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/inspection"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// limitedAccount returns the URL of an account that requires a size limit of at most 4 MiB,
// and has 6 MiB in all.
func limitedAccount(t *testing.T) string {
	s := ownServer(t, `
		jetstream: enabled
		accounts: {A: {jetstream: {max_bytes_required: true, disk_max_stream_bytes: 4194304, max_file: 6291456}, users: [{user: a, password: p}]}}`)
	return strings.Replace(s.url, "://", "://a:p@", 1)
}

// Inspecting an empty account predicts whether a service can start on it.
func TestAccountRequiresLimit(t *testing.T) {
	url := limitedAccount(t)
	for _, c := range []struct {
		options map[string]any
		words   []string // nil if the service starts
	}{
		{map[string]any{}, []string{"max_bytes_required", "strategy set to lease"}},
		{map[string]any{"strategy": "lease"}, []string{"set maxBytes"}},
		{map[string]any{"strategy": "lease", "maxBytes": 5 << 20}, []string{"lower maxBytes"}},
		{map[string]any{"strategy": "lease", "maxBytes": 4 << 20}, nil},
		// The stream of the previous case has left 2 of the 6 MiB.
		{map[string]any{"strategy": "lease", "maxBytes": 3 << 20, "namespace": "second"}, []string{"maxBytes"}},
		{map[string]any{"strategy": "lease", "maxBytes": 2 << 20, "namespace": "second"}, nil},
	} {
		o := map[string]any{"url": url, "create": false}
		maps.Copy(o, c.options)
		_, err := tryAny(t, o)
		empty, ok := errors.AsType[*inspection.EmptyError](err)
		if !ok {
			t.Fatalf("%v: %v; want the description of an empty store", o, err)
		}
		_, predicted, refused := strings.Cut(strings.Join(empty.Description.Warnings, "\n"), inspection.CannotStart)

		o["create"] = true
		_, err = tryAny(t, o)
		if refused != (c.words != nil) || refused != (err != nil) {
			t.Fatalf("%v: predicted %q, and the start returned %v", o, predicted, err)
		}
		backendtest.WantWords(t, predicted, c.words)
		backendtest.WantWords(t, fmt.Sprint(err), c.words)
	}

	refusedWith(t, map[string]any{"url": url, "maxBytes": 1 << 20}, store.ErrInvalid, "set strategy to lease")
}

func TestTieredAccountRequiresLimit(t *testing.T) {
	account := jetstream.AccountInfo{Tiers: map[string]jetstream.Tier{"R1": {}, "R3": {Limits: jetstream.AccountLimits{MaxBytesRequired: true}}}}
	for replicas, want := range map[int]string{1: "", 3: limitRequired} {
		if got := accountRefusal(account, &jetstream.StreamConfig{Replicas: replicas, MaxBytes: noLimit}); got != want {
			t.Errorf("%d replicas: %q; want %q", replicas, got, want)
		}
	}
}

func TestLimitNeedsKnownVersion(t *testing.T) {
	for _, c := range []struct {
		version  string
		maxBytes int64
		ok       bool
	}{{"2.10.22", 1, false}, {"2.10.23", 1, true}, {versionUnreported, 1, false}, {versionUnreported, noLimit, true}} {
		err := errors.Join(checkLeaseServer(c.version, 1), checkLimitServer(c.version, &jetstream.StreamConfig{MaxBytes: c.maxBytes}))
		if (err == nil) != c.ok {
			t.Errorf("version %q, maxBytes %d: error = %v; want accepted: %v", c.version, c.maxBytes, err, c.ok)
		}
	}
}

// A lease stream warns before it is full, keeps its records when it is full, and grants slots again
// as soon as its limit is raised.
func TestFullLeaseStream(t *testing.T) {
	const stream, advice = "anarchon_default_lease", "nats stream edit anarchon_default_lease --max-bytes"
	url := limitedAccount(t)
	b := openAny(t, withLease(map[string]any{"url": url, "maxBytes": 1 << 20, "callTimeout": "10s"}))
	js := admin(t, url)
	warnings := func(o map[string]any) string {
		o["url"] = url
		d, _ := openAny(t, o).Describe(t.Context())
		return strings.Join(d.Warnings, "\n")
	}

	if got := warnings(withLease(map[string]any{"create": false})); strings.Contains(got, advice) || strings.Contains(got, inspection.CannotStart) {
		t.Errorf("an empty stream has the warnings %q", got)
	}
	backendtest.WantWords(t, warnings(withLease(map[string]any{"maxBytes": 2 << 20})), []string{"limited to 1048576 bytes", advice + "=2097152"})

	// Lower the limit, and claim until the stream is full.
	editStream(t, js, stream, func(c *jetstream.StreamConfig) { c.MaxBytes = 16 << 10 })
	var won []store.ClaimRequest
	var q store.ClaimRequest
	warned := false
	for {
		q = dueClaim(fmt.Sprint("job", len(won)), "a")
		q.Lease = 10 * time.Minute
		a, err := b.Claim(t.Context(), q)
		if errors.Is(err, store.ErrNotApplied) {
			backendtest.WantWords(t, err.Error(), []string{"is full", "nats stream edit " + stream + " --interactive"})
			break
		}

		won = append(won, q)
		if err != nil || a.Verdict != store.VerdictWon || len(won) > 1000 {
			t.Fatalf("claim %d: %+v, %v", len(won), a, err)
		}
		warned = warned || strings.Contains(warnings(map[string]any{"create": false}), advice)
	}

	if !warned {
		t.Error("there was no warning before the stream was full")
	}
	backendtest.WantWords(t, warnings(map[string]any{"create": false}), []string{"of its 16384 bytes", advice + "=32768"})

	// With a higher limit, the refused claim wins, and the earlier runs are still held.
	editStream(t, js, stream, func(c *jetstream.StreamConfig) { c.MaxBytes = 1 << 20 })
	mustClaim(t, b, q, store.VerdictWon)
	for _, q := range won {
		q.ID = store.NewClaimID()
		mustClaim(t, b, q, store.VerdictRunning)
	}
}
