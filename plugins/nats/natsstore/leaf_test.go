package natsstore

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/testproxy"
	"github.com/anarchon-go/anarchon/storekit"
	records "github.com/anarchon-go/anarchon/storekit/record"
)

// startLeaf starts a hub with JetStream and returns a leaf node without it. Both have the
// smallest supported max_payload. The test fails if the leaf node has to reconnect.
func startLeaf(t *testing.T) *natsServer {
	t.Helper()
	hub := newServer(t, t.TempDir())
	t.Cleanup(hub.stop)
	hub.start(t, fmt.Sprintf("jetstream: {domain: hub}, max_payload: %d, leafnodes: {listen: %q}", minMessageSize, hub.peerAddr))

	link := testproxy.Start(t, hub.peerAddr, nil)
	leaf := ownServer(t, fmt.Sprintf("max_payload: %d, leafnodes: {remotes: [{url: %q}]}", minMessageSize, "nats-leaf://"+link.Addr()))
	conn := admin(t, leaf.url).Conn()
	await.Success(t, "JetStream through the leaf node", func() error {
		_, err := conn.Request("$JS.hub.API.INFO", nil, time.Second)
		return err
	})

	connections := link.Accepted()
	t.Cleanup(func() {
		var leafz struct{ LeafNodes int }
		leaf.monitor(t, "leafz", &leafz)
		if link.Accepted() != connections || leafz.LeafNodes != 1 {
			t.Error("the link of the leaf node was closed")
		}
	})
	return leaf
}

func leafOptions(s *natsServer, strategy string) map[string]any {
	return map[string]any{"url": s.url, "domain": "hub", "strategy": strategy, "callTimeout": "30s"}
}

// TestManyJobsThroughLeafNode lists jobs whose subjects together exceed max_payload. A response of
// that size would make the leaf node close its link.
func TestManyJobsThroughLeafNode(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			leaf := startLeaf(t)
			b := openAny(t, leafOptions(leaf, strategy))
			names := make([]string, 1200)
			for i := range names {
				names[i] = fmt.Sprintf("send-the-monthly-invoice-reminders-of-tenant-%04d", i)
			}

			for batch := range slices.Chunk(names, 200) {
				var claims []store.ClaimRequest
				for _, name := range batch {
					claims = append(claims, dueClaim(name, "a"))
				}
				for _, r := range b.(storekit.ClaimBatcher).ClaimBatch(t.Context(), claims) {
					if r.Err != nil || r.Answer.Verdict != store.VerdictWon {
						t.Fatalf("claim: %+v", r)
					}
				}
			}

			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			for _, q := range []store.JobsRequest{{Limit: 1000}, {Jobs: names[:200], Limit: 1000}} {
				var got []string
				for more := true; more; more = q.Page != "" {
					a, err := store.Jobs(ctx, b, q)
					if err != nil {
						testerr.Fatal(t, err)
					}
					for _, job := range a.Jobs {
						got = append(got, job.Job)
					}
					q.Page = a.Next
				}

				want := q.Jobs
				if want == nil {
					want = names
				}
				if !slices.Equal(got, want) {
					t.Errorf("listed %d jobs; want %d, in order", len(got), len(want))
				}
			}
		})
	}
}

func TestLargestRecordThroughLeafNode(t *testing.T) {
	leaf := startLeaf(t)
	c := openCells(t, leafOptions(leaf, strategyLease))
	if c.standalone.Load() {
		t.Error("a server behind a leaf node counts as standalone")
	}

	c.apiOnly.Store(true) // as for a replicated stream
	c.direct.Store(false)

	record := records.Record{Key: "job.default." + strings.Repeat("j", 100), Data: make([]byte, c.MaxRecordSize())}
	if _, err := c.Set(t.Context(), record, 0); err != nil {
		testerr.Fatal(t, err)
	}

	ctx, cancel := context.WithTimeout(t.Context(), 30*time.Second)
	defer cancel()
	if found, err := c.Get(ctx, []string{record.Key}); err != nil || len(found) != 1 {
		t.Errorf("read of a record of %d bytes: %d records, %v", len(record.Data), len(found), err)
	}
}

func TestScanFindsRewrittenSubjects(t *testing.T) {
	c := openCells(t, withLease(options(t)))
	write := func(key string) {
		t.Helper()
		if _, err := c.Set(t.Context(), records.Record{Key: key, Data: []byte("1")}, records.AnyRev); err != nil {
			testerr.Fatal(t, err)
		}
	}
	for _, key := range []string{"job.a", "job.b", "other", "job.c"} {
		write(key)
	}

	filter := c.root + "job.>"
	count, err := c.countSubjects(t.Context(), c.stream, filter)
	if err != nil {
		testerr.Fatal(t, err)
	}

	write("job.a") // moves behind the range that was counted
	got, err := c.scanSubjects(t.Context(), c.stream, filter, count)
	slices.Sort(got)
	if want := []string{c.root + "job.a", c.root + "job.b", c.root + "job.c"}; err != nil || !slices.Equal(got, want) {
		t.Errorf("scanSubjects = %q, %v; want %q", got, err, want)
	}
}

// replaceInResponses starts a proxy that rewrites what a server sends. The texts must have the
// same length, because the protocol announces the size of each message.
func replaceInResponses(t *testing.T, s *natsServer, from, to string) (url string) {
	return "nats://" + testproxy.Start(t, s.addr, func() (_, responses testproxy.Filter) {
		return nil, func(data []byte) ([]byte, bool) {
			return []byte(strings.ReplaceAll(string(data), from, to)), false
		}
	}).Addr()
}

func TestVersionIsThatOfTheStreamServer(t *testing.T) {
	const old = "2.10.1"
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			leaf := startLeaf(t)
			version := admin(t, leaf.url).Conn().ConnectedServerVersion()
			rewritten := func(from, to string) map[string]any {
				o := leafOptions(leaf, strategy)
				o["url"] = replaceInResponses(t, leaf, from, fmt.Sprintf("%-*s", len(from), to))
				return o
			}

			oldLeaf := rewritten(`"version":"`+version+`"`, `"version":"`+old+`"`)
			if d, err := openAny(t, oldLeaf).Describe(t.Context()); err != nil || d.Product != "NATS "+version {
				t.Errorf("behind an old leaf node the product is %q, %v; want the hub's version", d.Product, err)
			}

			oldHub := rewritten(`"_nats.ver":"`+version+`"`, `"_nats.ver":"`+old+`"`)
			refusedAnyWith(t, oldHub, store.ErrNotApplied, old, "upgrade")

			unreported := rewritten(`"_nats.ver"`, `"_nats.x"`)
			d, err := openAny(t, unreported).Describe(t.Context())
			if err != nil || !strings.Contains(strings.Join(d.Warnings, "\n"), "does not report its patch version") {
				t.Errorf("with a 2.10 hub the warnings are %q, %v; want one about the patch version", d.Warnings, err)
			}
		})
	}
}
