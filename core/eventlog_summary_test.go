package core

import (
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// warningLog collects the lines that an event queue logs at warning level and above.
type warningLog struct {
	mu     sync.Mutex
	text   strings.Builder
	events int // calls of OnEvent; read it after the queue is closed
}

func (l *warningLog) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// expect checks that the lines logged since the last call contain the given texts, one each.
func (l *warningLog) expect(t *testing.T, want ...string) {
	t.Helper()
	synctest.Wait()
	l.mu.Lock()
	defer l.mu.Unlock()

	got := strings.Split(l.text.String(), "\n")
	matches := len(got) == len(want)+1
	for i, text := range want {
		matches = matches && strings.Contains(got[i], text)
	}
	if !matches {
		t.Errorf("got this log, want lines with %q:\n%.1500s", want, l.text.String())
	}
	l.text.Reset()
}

func testWarnings(t *testing.T, test func(*testing.T, *eventQueue, *warningLog)) {
	synctest.Test(t, func(t *testing.T) {
		log := &warningLog{}
		q := newEventQueue(Options{
			Logger:  slog.New(slog.NewTextHandler(log, &slog.HandlerOptions{Level: slog.LevelWarn})),
			OnEvent: func(Event) { log.events++ },
		})

		go q.deliver()
		defer q.close()
		test(t, q, log)
	})
}

func skipOfJob(n int, reason SkipReason) Skipped {
	return Skipped{Job: fmt.Sprintf("job%03d", n), Slot: 1000, Last: 1000, Reason: reason}
}

func TestSummaryOfSkipsSpreadOverTheJitter(t *testing.T) {
	testWarnings(t, func(t *testing.T, q *eventQueue, log *warningLog) {
		// Only the first three jobs of a burst get a warning of their own.
		for n := range 400 {
			q.put(skipOfJob(n, SkipUnreachable))
			time.Sleep(100 * time.Millisecond)
		}
		log.expect(t, "job=job000", "job=job001", "job=job002")

		// Another reason starts a separate burst.
		q.put(skipOfJob(7, SkipCapacity))
		log.expect(t, "job=job007 slot=1970-01-01T00:00:01Z why=capacity")

		// The summary follows when the burst has ended.
		time.Sleep(burstGap)
		log.expect(t, `jobs=400 including="job000, job001, job002, job003, job004" slot=1970-01-01T00:00:01Z why="store unreachable"`)

		// A later skip starts a new burst.
		q.put(skipOfJob(399, SkipUnreachable))
		log.expect(t, "job=job399")

		// The callback receives every event regardless.
		if err := q.close(); err != nil || log.events != 402 {
			t.Errorf("OnEvent received %d events, %v; want 402", log.events, err)
		}
		log.expect(t)
	})
}

func TestSummaryIsNotPostponedIndefinitely(t *testing.T) {
	testWarnings(t, func(t *testing.T, q *eventQueue, log *warningLog) {
		for n := range 60 {
			q.put(skipOfJob(n, SkipLate))
			time.Sleep(time.Second)
		}
		log.expect(t, "job=job000", "job=job001", "job=job002", "jobs=60")
	})
}

func TestSummaryAtShutdown(t *testing.T) {
	for _, last := range []Event{schedulerStopped{}, Removed{}} {
		testWarnings(t, func(t *testing.T, q *eventQueue, log *warningLog) {
			q.put(skipOfJob(0, SkipLate), skipOfJob(1, SkipLate), skipOfJob(2, SkipLate), skipOfJob(3, SkipLate), last)
			if last != (schedulerStopped{}) { // that event is dropped if the queue is full
				q.close()
			}
			log.expect(t, "job=job000", "job=job001", "job=job002", "jobs=4")
		})
	}
}

func TestSummaryHidesNoErrorAndNoSingleJob(t *testing.T) {
	testWarnings(t, func(t *testing.T, q *eventQueue, log *warningLog) {
		for n := range 10 {
			q.put(skipOfJob(n, SkipExhausted), skipOfJob(0, SkipLate), skipOfJob(n, SkipPaused))
			log.expect(t, `level=ERROR msg="run died`, "why=late")
		}
		time.Sleep(maxBurstLength)
		log.expect(t)
	})
}
