package natsstore

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// TestUnreadableBlock claims a slot again while the server cannot open the block that has its grant.
func TestUnreadableBlock(t *testing.T) {
	for _, strategy := range strategies {
		t.Run(strategy, func(t *testing.T) {
			s := ownServer(t, "jetstream: enabled")
			o := map[string]any{"url": s.url, "strategy": strategy, "callTimeout": "10s"}
			stream := "anarchon_default_" + strategy
			blocks := filepath.Join(s.dir, "jetstream", "$G", "streams", stream, "msgs")

			b := openAny(t, o)
			q := claimOf("j", time.Now().Add(-30*time.Second).UnixMilli())
			q.MaxLate = time.Hour
			fillBlock(t, s, stream, blocks) // the store's own records stay readable in the first block
			won := mustClaimAny(t, b, q, store.VerdictWon)
			await.Answer(t, b.Finish, finishOf(q, won.Token, store.OutcomeSuccess))
			fillBlock(t, s, stream, blocks)
			b.Close(t.Context())

			// A restart drops the block's subjects from memory, as two idle minutes do. But a starting
			// server loads the blocks that are within the stream's window for message ids.
			const idWindow = 100 * time.Millisecond
			editStream(t, admin(t, s.url), stream, func(c *jetstream.StreamConfig) { c.Duplicates = idWindow })
			time.Sleep(idWindow)

			s.stop()
			s.start(t, "jetstream: enabled")
			restore := makeUnreadable(t, filepath.Join(blocks, "2.blk"))
			b = openAny(t, o)

			q.ID = store.NewClaimID()
			ctx, cancel := context.WithTimeout(t.Context(), 10*time.Second)
			defer cancel()
			a, err := b.Claim(ctx, q)
			if !errors.Is(err, store.ErrNotApplied) {
				t.Fatalf("second claim = %+v, %v; want ErrNotApplied", a, err)
			}
			backendtest.WantWords(t, err.Error(), []string{"cannot read it", "limit of open files"})

			other := q
			other.Job = "other"
			other.ID = store.NewClaimID()
			mustClaimAny(t, b, other, store.VerdictWon)

			restore()
			mustClaimAny(t, b, q, store.VerdictFinished)
		})
	}
}

// fillBlock publishes to a stream until the server starts another file in the directory blocks.
func fillBlock(t *testing.T, s *natsServer, stream, blocks string) {
	t.Helper()
	js := admin(t, s.url)
	info, err := js.Stream(t.Context(), stream)
	if err != nil {
		testerr.Fatal(t, err)
	}
	filter := info.CachedInfo().Config.Subjects[0]

	countBlocks := func() int {
		files, _ := filepath.Glob(filepath.Join(blocks, "*.blk"))
		return len(files)
	}
	for before := countBlocks(); countBlocks() == before; {
		token := freshNamespace()
		subject := strings.NewReplacer("*", token, ">", token).Replace(filter)
		if _, err := js.Publish(t.Context(), subject, make([]byte, 512<<10)); err != nil {
			testerr.Fatal(t, err)
		}
	}
}

// makeUnreadable replaces a file with a link to itself, which not even root can open.
func makeUnreadable(t *testing.T, file string) (restore func()) {
	t.Helper()
	saved := filepath.Join(t.TempDir(), "saved")
	if err := os.Rename(file, saved); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(file, file); err != nil {
		t.Skipf("cannot create a symbolic link: %v", err)
	}

	return func() {
		if err := os.Rename(saved, file); err != nil {
			t.Fatal(err)
		}
	}
}

// TestPunctualClaimIsOneRequest checks that only a late claim costs a request to the JetStream API.
func TestPunctualClaimIsOneRequest(t *testing.T) {
	s := ownServer(t, "jetstream: enabled")
	b := open(t, map[string]any{"url": s.url, "callTimeout": "10s"})
	b.trimmer.close() // a grant may start a trim, which is a request too
	conn, _ := b.link.current()

	for job, c := range map[string]struct {
		late time.Duration
		want uint64
	}{"punctual": {0, 1}, "late": {time.Minute, 2}} {
		before := conn.Stats().OutMsgs
		mustClaim(t, b, claimOf(job, time.Now().Add(-c.late).UnixMilli()), store.VerdictWon)
		if sent := conn.Stats().OutMsgs - before; sent != c.want {
			t.Errorf("a %s claim sent %d requests, want %d", job, sent, c.want)
		}
	}
}
