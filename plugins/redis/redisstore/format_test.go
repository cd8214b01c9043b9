package redisstore

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// dump returns the contents of every key of a namespace.
func dump(t testing.TB, c *redis.Client, keys keyspace) map[string]string {
	t.Helper()
	ctx := context.Background()
	all := map[string]string{}
	names := c.Scan(ctx, 0, string(keys)+"*", 1000).Iterator()
	for name := range names.Vals(ctx) {
		content, err := c.Dump(ctx, name).Result()
		if err != nil {
			testerr.Fatal(t, err)
		}
		all[name] = content
	}
	if err := names.Err(); err != nil {
		t.Fatal(err)
	}
	return all
}

// A newer format is rejected with an error that names both versions, and the store is not modified.
func TestNewerFormat(t *testing.T) {
	o := fresh(t)
	c := driver(t, o["url"].(string))
	b := open(t, o)
	mustClaim(t, b, claimNow("j"), store.VerdictWon)

	if err := c.HSet(t.Context(), b.keys.meta(), "format", "2", "strategy", "other", "more", "x").Err(); err != nil {
		testerr.Fatal(t, err)
	}

	before := dump(t, c, b.keys)
	mustRefuse(t, o, store.ErrStoreFormat, "format 2", "knows 1 to 1", "upgrade")
	if after := dump(t, c, b.keys); !maps.Equal(before, after) {
		t.Errorf("the store was modified: keys %q, then %q", slices.Sorted(maps.Keys(before)), slices.Sorted(maps.Keys(after)))
	}
}

// A meta key that holds another program's data is not overwritten.
func TestForeignKeys(t *testing.T) {
	o := fresh(t)
	c := driver(t, o["url"].(string))
	meta := newKeyspace(o["namespace"].(string)).meta()
	if err := c.Set(t.Context(), meta, "mine", 0).Err(); err != nil {
		testerr.Fatal(t, err)
	}

	mustRefuse(t, o, store.ErrNotApplied, "WRONGTYPE", "another namespace")
	if v := c.Get(t.Context(), meta).Val(); v != "mine" {
		t.Errorf("the key now holds %q", v)
	}
}

// An operation that finds a key of the wrong type changes nothing and returns ErrNotApplied.
func TestForeignKeyChangesNothing(t *testing.T) {
	for _, strategy := range []string{strategyLease, strategyStreamID, strategyScript} {
		for i := range 3 {
			t.Run(fmt.Sprintf("%s/key %d", strategy, i+1), func(t *testing.T) {
				o := fresh(t).with(options{"strategy": strategy})
				c := driver(t, o["url"].(string))
				b := open(t, o)
				ctx := t.Context()
				q := claimNow("j")
				a := mustClaim(t, b, q, store.VerdictWon)
				next := q
				next.Slot++
				next.ID = store.NewClaimID()

				key := b.strategy.keys("j")[i]
				if err := c.Set(ctx, key, "mine", 0).Err(); err != nil {
					testerr.Fatal(t, err)
				}

				verbs := 0
				for verb, call := range map[string]func() error{
					"finish":  func() error { return second(b.Finish(ctx, finishOf(q, a, store.OutcomeSuccess))) },
					"release": func() error { return second(b.Finish(ctx, finishOf(q, a, store.OutcomeReleased))) },
					"claim":   func() error { return second(b.Claim(ctx, next)) },
					"again":   func() error { return second(b.Claim(ctx, q)) },
					"recall":  func() error { return second(b.Unfinished(ctx, store.UnfinishedRequest{Jobs: []string{"j"}})) },
					"heartbeat": func() error {
						_, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: a.Token, Lease: time.Hour})
						return err
					},
				} {
					before := dump(t, c, b.keys)
					err := call()
					if err == nil || errors.Is(err, store.ErrUnsupported) {
						continue // it does not need the key
					}

					verbs++
					if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "WRONGTYPE") {
						t.Errorf("%s: error = %v, want ErrNotApplied with WRONGTYPE", verb, err)
					}
					if after := dump(t, c, b.keys); !maps.Equal(before, after) {
						t.Fatalf("%s returned %v, and changed the store", verb, err)
					}
				}
				if verbs == 0 {
					t.Error("no operation returned an error for the foreign key")
				}
			})
		}
	}
}

// Every operation preserves the hash fields and record words that a later version adds.
func TestUnknownIsKept(t *testing.T) {
	for _, strategy := range []string{strategyLease, strategyStreamID, strategyScript} {
		t.Run(strategy, func(t *testing.T) {
			o := fresh(t).with(options{"strategy": strategy})
			c := driver(t, o["url"].(string))
			b := open(t, o)
			ctx := t.Context()
			must := func(err error) {
				t.Helper()
				if err != nil {
					t.Fatal(err)
				}
			}

			q := claimNow("j")
			a := mustClaim(t, b, q, store.VerdictWon)
			slot := fmt.Sprint(q.Slot)

			// Add fields to each hash, and words to the run's record, as a later version might.
			keys := b.strategy.keys("j")
			hashes := []string{b.keys.meta(), keys[jobKeyIndex]}
			record, field := keys[jobKeyIndex], "runs"
			if strategy == strategyLease {
				hashes = append(hashes, b.keys.open())
			} else {
				hashes = append(hashes, keys[runsKeyIndex])
				record, field = keys[runsKeyIndex], slot
			}

			for _, key := range hashes {
				must(c.HSet(ctx, key, "later", "kept", "run-later", "kept").Err())
			}

			// The extra words must stay at the end of the line, however the run ends.
			line := strings.TrimRight(c.HGet(ctx, record, field).Val(), "\n")
			end := c.HGet(ctx, record, field).Val()[len(line):]
			must(c.HSet(ctx, record, field, line+" later=words kept"+end).Err())
			must(c.HSet(ctx, keys[jobKeyIndex], "state", c.HGet(ctx, keys[jobKeyIndex], "state").Val()+" later=state").Err())

			// Run the operations that rewrite those hashes and records.
			open(t, o)
			mustClaim(t, b, q, store.VerdictWon)
			last := finishOf(q, a, store.OutcomeFailed)
			if strategy == strategyLease {
				_, err := b.Heartbeat(ctx, store.HeartbeatRequest{Job: "j", Slot: q.Slot, Token: a.Token, Lease: time.Hour})
				must(err)
				mustFinish(t, b, finishOf(q, a, store.OutcomeReleased), true)
				next := q
				next.ID = store.NewClaimID()
				next.After = 1
				next.Instance = "b"
				last = finishOf(next, mustClaim(t, b, next, store.VerdictWon), store.OutcomeFailed)
				u, err := b.Unfinished(ctx, store.UnfinishedRequest{})
				must(err)
				if len(u.Runs) != 1 || u.Runs[0].Job != "j" {
					t.Errorf("recall among unknown fields: %+v", u)
				}
			}

			last.Error = "no luck"
			mustFinish(t, b, last, true)

			newer := q
			newer.Slot++
			newer.ID = store.NewClaimID()
			newer.HistorySize = 2
			mustClaim(t, b, newer, store.VerdictWon)

			want := 2
			if strategy == strategyLease {
				want = 3 // with the attempt that was released
			}
			if h := history(t, b, "j"); len(h) != want {
				t.Errorf("the history has %d attempts; want %d: %+v", len(h), want, h)
			}

			for _, key := range hashes {
				for _, f := range []string{"later", "run-later"} {
					if v := c.HGet(ctx, key, f).Val(); v != "kept" {
						t.Errorf("field %s of key %s is %q", f, key, v)
					}
				}
			}
			if state := c.HGet(ctx, keys[jobKeyIndex], "state").Val(); !strings.HasSuffix(state, " later=state") {
				t.Errorf("the job's state lost the fields of a later version: %q", state)
			}

			kept := c.HGet(ctx, record, field).Val()
			if strategy == strategyLease {
				kept = strings.Join(c.ZRange(ctx, keys[historyKeyIndex], 0, -1).Val(), "\n")
			}
			if !strings.Contains(kept, " later=words kept") {
				t.Errorf("the record lost the fields of a later version: %q", kept)
			}
		})
	}
}

// A damaged record causes an error that names it, and nothing is written.
func TestDamagedRecords(t *testing.T) {
	for _, strategy := range []string{strategyLease, strategyScript} {
		o := fresh(t).with(options{"strategy": strategy})
		c := driver(t, o["url"].(string))
		b := open(t, o)
		q := claimNow("j")
		a := mustClaim(t, b, q, store.VerdictWon)

		keys := b.strategy.keys("j")
		record, field := keys[jobKeyIndex], "runs"
		if strategy != strategyLease {
			record, field = keys[runsKeyIndex], fmt.Sprint(q.Slot)
		}
		if err := c.HSet(t.Context(), record, field, "nonsense").Err(); err != nil {
			testerr.Fatal(t, err)
		}

		before := dump(t, c, b.keys)
		for verb, err := range map[string]error{
			"claim":   second(b.Claim(t.Context(), q)),
			"finish":  second(b.Finish(t.Context(), finishOf(q, a, store.OutcomeSuccess))),
			"history": second(b.History(t.Context(), store.HistoryRequest{Job: "j", Limit: 1})),
		} {
			if !errors.Is(err, store.ErrNotApplied) {
				t.Errorf("%s: %s of a damaged record: %v; want ErrNotApplied", strategy, verb, err)
				continue
			}
			wantWords(t, err.Error(), []string{record, field, "DAMAGED", "backup"})
		}

		if after := dump(t, c, b.keys); !maps.Equal(before, after) {
			t.Errorf("%s: a damaged record was changed", strategy)
		}
	}
}

// second returns the error of a call that has two results.
func second[A any](_ A, err error) error { return err }
