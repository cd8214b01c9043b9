package croncmd

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/model"
)

// keyCountingStore counts the control records that are requested.
type keyCountingStore struct {
	*model.Store
	keys int
}

func (s *keyCountingStore) GetControl(ctx context.Context, req store.GetControlRequest) (store.GetControlAnswer, error) {
	s.keys += len(req.Keys)
	return s.Store.GetControl(ctx, req)
}

// conflictHost is a daemon with its crontab and its log.
type conflictHost struct {
	detector conflictDetector
	jobs     []crontab.Job
	log      bytes.Buffer
}

// newConflictHost returns a host whose first job is named "shared". Its other jobs are its own.
func newConflictHost(s store.Store, command string, lines int) *conflictHost {
	h := &conflictHost{jobs: []crontab.Job{{Name: "shared", Command: command}}}
	for i := 1; i < lines; i++ {
		h.jobs = append(h.jobs, crontab.Job{Name: fmt.Sprint(command, i), Command: command})
	}
	h.detector = conflictDetector{store: s, log: slog.New(slog.NewTextHandler(&h.log, nil))}
	return h
}

// runChecks advances now by d, and lets the hosts check at each interval.
func runChecks(t *testing.T, now *time.Time, d time.Duration, hosts ...*conflictHost) {
	for end := now.Add(d); now.Before(end); *now = now.Add(nameCheckInterval) {
		for _, h := range hosts {
			h.detector.check(t.Context(), h.jobs, *now)
		}
	}
}

func TestIdleConflictCheckReadsFewRecords(t *testing.T) {
	for _, lines := range []int{20, 1000, 2000} {
		s := &keyCountingStore{Store: model.New(model.Options{})}
		h := newConflictHost(s, "a", lines)
		now := time.Now()
		wantIdle := func(when string) {
			s.keys = 0
			runChecks(t, &now, nameCheckInterval, h)
			if want := min(lines, maxIdleReads); s.keys != want {
				t.Errorf("%d lines, %s: a check read %d records, want %d", lines, when, s.keys, want)
			}
		}

		runChecks(t, &now, time.Minute, h)
		wantIdle("after the start")

		for i := range min(lines, 100) {
			h.jobs[i].Command = "edited"
		}
		runChecks(t, &now, time.Hour, h)
		wantIdle("after an edit")
	}
}

// A host with up to maxIdleReads lines reads every record in every check.
func TestConflictInLongCrontabIsLoggedInTime(t *testing.T) {
	for _, lines := range [][2]int{{500, 500}, {500, 1}, {1, 500}, {500, 300}, {300, 500}} {
		for _, phase := range []int{0, 3, 6, 9} { // of the first host's rotation when the second host starts
			s := model.New(model.Options{})
			first := newConflictHost(s, "a", lines[0])
			second := newConflictHost(s, "b", lines[1])
			now := time.Now()
			wantLogged := func(message string, hosts ...*conflictHost) {
				for _, h := range hosts {
					if got := strings.Count(h.log.String(), message); got != 1 {
						t.Fatalf("lines %v, phase %d: %q was logged %d times, want once", lines, phase, message, got)
					}
				}
			}
			runChecks(t, &now, time.Minute+time.Duration(phase)*nameCheckInterval, first)

			maxDelay := time.Duration(max(lines[0], lines[1])/maxIdleReads) * time.Minute
			runChecks(t, &now, conflictAfter+maxDelay, first, second)
			wantLogged("level=ERROR", first, second)

			runChecks(t, &now, conflictEndsAfter+time.Minute, first)
			wantLogged("has ended", first)
		}
	}
}
