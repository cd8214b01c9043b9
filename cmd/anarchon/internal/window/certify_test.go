package window

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsfile"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

// These tests run in virtual time, so the durations of Certify are exact:
//
//	82 s   what a job with a max-late of 1m needs: 2 s of jitter + max-late + 20 s
//	322 s  the same for a max-late of 5m
//	90 s   maxNeedTestAge, which limits that wait unless Probe.Full is set
//	49 s   98% of a declared window of 50 s
//	24 s   only the measurement of the scaled window, which runs a job for four windows of 6 s
//
// A store with a fault is measured twice.

func readJobs(t *testing.T, entries string) []jobsfile.Job {
	t.Helper()
	jobs, err := jobsfile.Read(strings.NewReader("jobs:\n" + entries))
	if err != nil {
		t.Fatal(err)
	}
	return jobs
}

func TestConfiguredStoreIsObservedAsLongAsJobsNeed(t *testing.T) {
	const s, declared, scaled = time.Second, time.Hour, 6 * time.Second
	for name, c := range map[string]struct {
		maxLate        string
		has, hasScaled time.Duration // the real expiry with the declared and the scaled window
		took           time.Duration
		firstViolation string
	}{
		"correct":               {"1m", declared, scaled, 82 * s, ""},
		"a job that needs more": {"5m", declared, scaled, 90 * s, ""},
		"a refused job":         {"2h", declared, scaled, 24 * s, ""},
		"expiry of a minute":    {"1m", time.Minute, scaled, 2 * 82 * s, "a slot was granted again after at most 1m22s, but the declared memory window is 1h"},
		"expiry always short":   {"1m", 2 * s, 2 * s, 2 * 24 * s, "a slot was granted again after at most 3s, but the declared memory window is 6s"},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				configured := claimOnly(store.Memory{Window: c.has}, store.Memory{Window: declared})
				short := claimOnly(store.Memory{Window: c.hasScaled}, store.Memory{Window: scaled})
				var progress []string
				p := Probe{Store: configured, Prefix: "p", Claimant: "c", Progress: func(text string) { progress = append(progress, text) }}

				begin := time.Now()
				r, err := Certify(t.Context(), p, configured.describe(t), &Short{Probe: Probe{Store: short, Prefix: "p", Claimant: "c"}, Memory: short.declares},
					readJobs(t, "- {name: a, schedule: every 5m, max-late: "+c.maxLate+"}"))
				if took := time.Since(begin); err != nil || took != c.took {
					t.Errorf("Certify returned %v after %v; want a result after %v", err, took, c.took)
				}

				firstViolation := ""
				if len(r.Lies) > 0 {
					firstViolation = r.Lies[0]
				}
				if firstViolation != c.firstViolation || strings.Contains(fmt.Sprint(r.Lies), "namespaces") {
					t.Errorf("found %q; want %q first, and nothing about namespaces", r.Lies, c.firstViolation)
				}
				if c.took > time.Minute && !slices.Contains(progress, "  30s left") {
					t.Errorf("no progress during the wait: %q", progress)
				}
			})
		})
	}
}

func TestBriefProbeDoesNotWaitForWhatJobsNeed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		declared, scaled := store.Memory{Window: time.Hour}, store.Memory{Window: 6 * time.Second}
		configured := claimOnly(declared, declared)
		p := Probe{Store: configured, Prefix: "p", Claimant: "c", Brief: true}
		short := &Short{Probe: Probe{Store: claimOnly(scaled, scaled), Prefix: "p", Claimant: "c"}, Memory: scaled}

		begin := time.Now()
		_, err := Certify(t.Context(), p, configured.describe(t), short, readJobs(t, "- {name: a, schedule: every 5m}"))
		if took := time.Since(begin); err != nil || took != 24*time.Second {
			t.Errorf("Certify returned %v after %v; want a result after 24s", err, took)
		}
	})
}

func TestStoreIsObservedForDefaultTimingWithoutJobs(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		declared, has time.Duration // a declared window of 0 means forever
		took          time.Duration
		ok            bool
	}{
		"correct":                      {time.Hour, time.Hour, 82 * s, true},
		"expiry of 45s":                {time.Hour, 45 * s, 2 * 82 * s, false},
		"expiry of 45s, no window":     {0, 45 * s, 2 * 82 * s, false},
		"correct, window of 50s":       {50 * s, 50 * s, 49 * s, true},
		"expiry of 45s, window of 50s": {50 * s, 45 * s, 2 * 49 * s, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			configured := claimOnly(store.Memory{Window: c.has}, store.Memory{Window: c.declared, Forever: c.declared == 0})
			var short *Short
			if scaled := (store.Memory{Window: 6 * s}); c.declared > 0 {
				short = &Short{Probe: Probe{Store: claimOnly(scaled, scaled), Prefix: "p", Claimant: "c"}, Memory: scaled}
			}

			begin := time.Now()
			r, err := Certify(t.Context(), Probe{Store: configured, Prefix: "p", Claimant: "c"}, configured.describe(t), short, nil)
			if took := time.Since(begin); err != nil || took != c.took {
				t.Fatalf("%s: Certify returned %v after %v; want a result after %v", name, err, took, c.took)
			}

			if r.OK() != c.ok {
				t.Errorf("%s: OK = %t, want %t; found %q", name, r.OK(), c.ok, r.Lies)
			}
			if len(r.Jobs) > 0 {
				t.Errorf("%s: got %d jobs, want none", name, len(r.Jobs))
			}
		})
	}
}

func TestOnlyClaimOnlyStoreWithoutWindowIsObservedAsLongAsJobsNeed(t *testing.T) {
	forever := store.Memory{Forever: true}
	for name, c := range map[string]struct {
		store misdeclaringStore
		full  bool
		took  time.Duration
		ok    bool
	}{
		"lease":              {misdeclaringStore{coretest.NewStore(store.KindLease), forever}, true, foreverTestAge, true},
		"expiry of a minute": {claimOnly(store.Memory{Window: time.Minute}, forever), false, 2 * 90 * time.Second, false},
		"expiry of 2m, full": {claimOnly(store.Memory{Window: 2 * time.Minute}, forever), true, 2 * 322 * time.Second, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			p := Probe{Store: c.store, Prefix: "p", Claimant: "c", Full: c.full}
			jobs := readJobs(t, "- {name: a, schedule: every 5m, max-late: 5m}")

			begin := time.Now()
			r, err := Certify(t.Context(), p, c.store.describe(t), nil, jobs)
			if took := time.Since(begin); err != nil || took != c.took {
				t.Fatalf("%s: Certify returned %v after %v; want a result after %v", name, err, took, c.took)
			}
			if r.OK() != c.ok {
				t.Errorf("%s: OK = %t, want %t; found %q", name, r.OK(), c.ok, r.Lies)
			}
		})
	}
}

// slowStore has a latency of 20 ms.
type slowStore struct{ store.Store }

func (s slowStore) Claim(ctx context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	time.Sleep(20 * time.Millisecond)
	return s.Store.Claim(ctx, r)
}

func (s slowStore) Finish(ctx context.Context, r store.FinishRequest) (store.FinishAnswer, error) {
	time.Sleep(20 * time.Millisecond)
	return s.Store.Finish(ctx, r)
}

// The fill takes longer than the declared window of 6 s. The last remembered sample must still be
// the one at 98% of that window, or at 75% if the store forgets after 5 s.
func TestSlowFillDoesNotDelaySamples(t *testing.T) {
	for has, want := range map[time.Duration]float64{6 * time.Second: 5.88, 5 * time.Second: 4.5} {
		synctest.Test(t, func(t *testing.T) {
			s := claimOnly(store.Memory{Window: has}, store.Memory{Window: 6 * time.Second})
			p := Probe{Store: slowStore{s}, Prefix: "p", Claimant: "c", Load: slices.Repeat([]int{100}, 50)}
			r, err := Certify(t.Context(), p, s.describe(t), nil, nil)
			if err != nil {
				t.Fatal(err)
			}

			if got := AgeBounds(r.Ages).Remembered; got != want {
				t.Errorf("with an expiry of %v: remembered up to %vs, want %vs", has, got, want)
			}
			if wantOK := has == s.declares.Window; r.OK() != wantOK {
				t.Errorf("with an expiry of %v: OK = %t, want %t; found %q", has, r.OK(), wantOK, r.Lies)
			}
		})
	}
}

// A store that forgets immediately fails nearly every sample.
func TestEachKindOfFaultIsReportedOnceWithItsSetting(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		has, scaled := store.Memory{Window: time.Second}, store.Memory{Window: 6 * time.Second}
		configured := claimOnly(has, store.Memory{Window: time.Hour})
		short := &Short{Probe: Probe{Store: claimOnly(has, scaled), Prefix: "p", Claimant: "c"}, Memory: scaled, Setting: "window=6s instead of 1h"}

		r, err := Certify(t.Context(), Probe{Store: configured, Prefix: "p", Claimant: "c"}, configured.describe(t), short, nil)
		if err != nil {
			t.Fatal(err)
		}

		if len(r.Lies) != 3 {
			t.Errorf("Lies = %q, want one each for new jobs, the running job and the store as configured", r.Lies)
		}
		if len(r.AllLies()) <= len(r.Lies) {
			t.Errorf("AllLies = %q, want the later samples too", r.AllLies())
		}
		for _, lie := range r.AllLies() {
			isScaled := strings.Contains(lie, "memory window is 6s")
			if strings.HasSuffix(lie, " (tested with window=6s instead of 1h)") != isScaled {
				t.Errorf("got %q, want the setting only after a fault of the shorter window", lie)
			}
		}
	})
}
