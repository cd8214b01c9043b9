package natsstore

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// TestPruneLeavesNoMessage checks that pruning leaves no delete marker, and that sequence numbers,
// which are the revisions, do not start again.
func TestPruneLeavesNoMessage(t *testing.T) {
	o := withLease(options(t))
	b, c := openAny(t, o), openCells(t, o)
	state := func() jetstream.StreamState {
		s, err := admin(t, o["url"].(string)).Stream(t.Context(), c.stream)
		if err != nil {
			testerr.Fatal(t, err)
		}
		return s.CachedInfo().State
	}
	empty := state()

	var q store.PruneRequest
	for job, runs := range map[string]int{"buffered": 1, "flushed": 20} {
		claim := dueClaim(job, "a")
		for range runs {
			claim.Slot++
			claim.ID = store.NewClaimID()
			token := mustClaimAny(t, b, claim, store.VerdictWon).Token
			if _, err := b.Finish(t.Context(), finishOf(claim, token, store.OutcomeSuccess)); err != nil {
				testerr.Fatal(t, err)
			}
			q.Before = max(q.Before, claim.Slot+1, int64(token)+1)
		}

		if _, err := store.PutControl(t.Context(), b, putOf(job)); err != nil {
			testerr.Fatal(t, err)
		}
		q.Jobs = append(q.Jobs, store.PruneJob{Job: job, Record: store.ControlRecord{Key: job, Version: 1, Value: "{}"}})
	}
	full := state()

	await.Until(t, "the server's clock to pass the runs", func() bool {
		now, err := c.Now(t.Context())
		return err == nil && now >= q.Before
	})

	if a, err := store.Prune(t.Context(), b, q); err != nil || slices.Max(a.Kept) != 0 {
		t.Fatalf("%+v, %v; want all jobs pruned", a, err)
	}
	if s := state(); s.Msgs != empty.Msgs || s.Bytes != empty.Bytes || s.LastSeq != full.LastSeq {
		t.Errorf("%d messages, %d bytes, last sequence %d; want %d, %d and %d", s.Msgs, s.Bytes, s.LastSeq, empty.Msgs, empty.Bytes, full.LastSeq)
	}
}

func TestPruneNamesMissingPermission(t *testing.T) {
	allowed := strings.Join(append([]string{"anarchon.default.>"}, leaseReadSubjects...), `", "`)
	s := ownServer(t, `jetstream: enabled, authorization: {users: [{user: admin, password: p},
		{user: limited, password: p, permissions: {publish: ["`+allowed+`"], subscribe: "_INBOX.>"}}]}`)
	o := withLease(map[string]any{"url": s.url, "user": "admin", "password": "p", "callTimeout": "30s"})
	if _, err := store.PutControl(t.Context(), openAny(t, o), putOf("j")); err != nil {
		testerr.Fatal(t, err)
	}

	o["user"], o["create"] = "limited", false
	job := store.PruneJob{Job: "j", Record: store.ControlRecord{Key: "j", Version: 1, Value: "{}"}}
	_, err := store.Prune(t.Context(), openAny(t, o), store.PruneRequest{Before: 1, Jobs: []store.PruneJob{job}})
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "STREAM.PURGE.anarchon_default_lease") {
		t.Errorf("%v; want ErrNotApplied and the subject to allow", err)
	}
}

func TestJoinPagesMissesNoSubjectBesideDeletions(t *testing.T) {
	const pageSize, subjects = 20, 100
	for deleted := range 2 * pageSize {
		var list []string
		for i := range subjects {
			list = append(list, fmt.Sprintf("%03d", i))
		}
		want := slices.Clone(list[deleted:])

		got, err := joinPages(func(offset int) ([]string, int, error) {
			page := list[min(offset, len(list)):min(offset+pageSize, len(list))]
			total := len(list)
			list = want // the deletions happen after the first page
			return page, total, nil
		})
		if err != nil || len(got) < len(want) || !slices.Equal(got[len(got)-len(want):], want) {
			t.Errorf("with %d subjects deleted after the first page: %q, %v; want it to end in %q", deleted, got, err, want)
		}
	}
}
