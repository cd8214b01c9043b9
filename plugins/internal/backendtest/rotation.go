package backendtest

import (
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// Secret is a file with a secret, for an option given as @FILE.
type Secret struct {
	t    testing.TB
	path string
}

// NewSecret writes secret to a temporary file.
func NewSecret(t testing.TB, secret string) Secret {
	s := Secret{t: t, path: filepath.Join(t.TempDir(), "secret")}
	s.Change(secret)
	return s
}

// Option returns the option value that refers to the file.
func (s Secret) Option() string { return "@" + s.path }

// Change replaces the file atomically by renaming, as secret managers do.
func (s Secret) Change(secret string) {
	s.t.Helper()
	err := os.WriteFile(s.path+".new", []byte(secret+"\n"), 0o600)
	if err == nil {
		err = os.Rename(s.path+".new", s.path)
	}
	if err != nil {
		s.t.Fatal(err)
	}
}

// NoSlotIsLost checks that a job on s runs both of its two slots. Between the slots it calls
// rotate, which must change the login and make the old one unusable.
func NoSlotIsLost(t testing.TB, s store.Store, rotate func()) {
	t.Helper()
	first := time.Now().Add(time.Second).Truncate(time.Second).Add(time.Second)
	slots := schedule{first, first.Add(2 * time.Second)}
	ran := make(chan time.Time, 8)
	handler := func(_ context.Context, run core.Run) error {
		ran <- run.ScheduledAt
		return nil
	}

	scheduler, err := core.New(s, core.Options{Logger: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if err != nil {
		t.Fatal(err)
	}
	if err := scheduler.Add(core.Job{Name: "rotation", Schedule: slots, Handler: handler}); err != nil {
		t.Fatal(err)
	}

	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() {
		if err := scheduler.Run(ctx); err != nil {
			t.Error(err)
		}
	})
	defer running.Wait()
	defer stop()

	for i, slot := range slots {
		select {
		case at := <-ran:
			if !at.Equal(slot) {
				t.Fatalf("slot %v ran; want %v", at, slot)
			}
		case <-time.After(90 * time.Second): // the default MaxLate allows a start up to a minute late
			t.Fatalf("slot %d, %v, was lost", i+1, slot)
		}
		if i == 0 {
			rotate()
		}
	}
}

// schedule is a fixed, sorted list of slots.
type schedule []time.Time

func (s schedule) Next(after time.Time) time.Time {
	i := slices.IndexFunc(s, func(slot time.Time) bool { return slot.After(after) })
	if i < 0 {
		return time.Time{}
	}
	return s[i]
}

func (s schedule) Prev(at time.Time) time.Time {
	for _, slot := range slices.Backward(s) {
		if !slot.After(at) {
			return slot
		}
	}
	return time.Time{}
}

func (s schedule) MinGap() time.Duration { return 2 * time.Second }

func (s schedule) String() string { return s[0].String() }
