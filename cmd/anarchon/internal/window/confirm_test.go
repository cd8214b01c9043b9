package window

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// restartingStore is down from stops until starts, and then serves from after.
type restartingStore struct {
	store.Store   // before the restart
	after         store.Store
	stops, starts time.Time
}

// current returns nil while the store is down.
func (s restartingStore) current() store.Store {
	switch now := time.Now(); {
	case now.Before(s.stops):
		return s.Store
	case now.Before(s.starts):
		return nil
	}
	return s.after
}

var errRefused = fmt.Errorf("%w: connection refused", store.ErrNotApplied)

func (s restartingStore) Claim(ctx context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	if current := s.current(); current != nil {
		return current.Claim(ctx, r)
	}
	return store.ClaimAnswer{}, errRefused
}

func (s restartingStore) Finish(ctx context.Context, r store.FinishRequest) (store.FinishAnswer, error) {
	if current := s.current(); current != nil {
		return current.Finish(ctx, r)
	}
	return store.FinishAnswer{}, errRefused
}

type freshClient struct{ store.Store }

func (freshClient) Close() error { return nil }

// The restart moves through the whole measurement: the counts, the fill, the ages, the running job
// and the wait for the age that the jobs need.
func TestRestartIsNoFault(t *testing.T) {
	declared := store.Memory{Window: time.Hour, Runs: 4}
	scaled := store.Memory{Window: 6 * time.Second, Runs: 4}

	for name, c := range map[string]struct {
		downtime   time.Duration
		persistent bool
		// Every restart after this time must prevent a verdict; 0 if a restart can be harmless.
		noResultFrom time.Duration
	}{
		"with persistence":           {downtime: time.Second, persistent: true},
		"without persistence":        {downtime: time.Second, noResultFrom: time.Second},
		"quick, without persistence": {noResultFrom: time.Second},
		"stays down":                 {downtime: time.Hour, noResultFrom: time.Nanosecond},
	} {
		for at := 50 * time.Millisecond; at < 80*time.Second; at += at / 4 {
			synctest.Test(t, func(t *testing.T) {
				probe := func(m store.Memory) Probe {
					stops := time.Now().Add(at)
					s := restartingStore{Store: claimOnly(m, m), after: claimOnly(m, m), stops: stops, starts: stops.Add(c.downtime)}
					if c.persistent {
						s.after = s.Store
					}
					open := func(context.Context) (Fresh, error) {
						if s.current() == nil {
							return nil, store.ErrUnavailable
						}
						return freshClient{slowStore{s}}, nil
					}
					return Probe{Store: slowStore{s}, Prefix: "p", Claimant: "c", Fresh: open, Load: []int{200}}
				}

				d := claimOnly(declared, declared).describe(t)
				r, err := Certify(t.Context(), probe(declared), d, &Short{Probe: probe(scaled), Memory: scaled}, nil)
				mustHaveNoResult := c.noResultFrom > 0 && at >= c.noResultFrom
				switch {
				case err != nil:
				case !r.OK():
					t.Errorf("%s, after %v: found %q, want no fault", name, at, r.Lies)
				case mustHaveNoResult:
					t.Errorf("%s, after %v: the store passed, want an error", name, at)
				}
			})
		}
	}
}

// A stopping server can fail a new client with any error.
func TestOneFailedStartIsNoFault(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := store.Memory{Window: time.Minute}
		s := claimOnly(m, m)
		failures := make(chan error, 1)
		failures <- errors.New("shutting down")
		close(failures)
		open := func(context.Context) (Fresh, error) { return freshClient{s}, <-failures }

		r, err := Certify(t.Context(), Probe{Store: s, Prefix: "p", Claimant: "c", Fresh: open}, s.describe(t), nil, nil)
		if err == nil {
			t.Errorf("got a verdict with the faults %q, want an error", r.Lies)
		}
	})
}

func TestVerdictNeedsSamplesWithinWindow(t *testing.T) {
	const s = time.Second
	for name, c := range map[string]struct {
		has, opening time.Duration // the declared window is 6 s
		wantResult   bool
	}{
		"slow clients":                   {has: 6 * s, opening: s, wantResult: true},
		"no sample in the window":        {has: s, opening: 7 * s},
		"no sample of the running job":   {has: 6 * s, opening: 5 * s},
		"late samples, still remembered": {has: time.Hour, opening: 7 * s, wantResult: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			server := claimOnly(store.Memory{Window: c.has}, store.Memory{Window: 6 * s})
			open := func(context.Context) (Fresh, error) {
				time.Sleep(c.opening)
				return freshClient{server}, nil
			}

			_, err := Certify(t.Context(), Probe{Store: server, Prefix: "p", Claimant: "c", Fresh: open}, server.describe(t), nil, nil)
			if c.wantResult && err != nil {
				t.Errorf("%s: %v; want a result", name, err)
			}
			if want := "was not measured"; !c.wantResult && !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: err = %v, want %q", name, err, want)
			}
		})
	}
}

// distantStore adds a network's round trips to the calls of a probe.
type distantStore struct{ store.Store }

const distantRoundTrip = 170 * time.Millisecond

func (s distantStore) Claim(ctx context.Context, r store.ClaimRequest) (store.ClaimAnswer, error) {
	time.Sleep(2 * distantRoundTrip)
	return s.Store.Claim(ctx, r)
}

func (s distantStore) Finish(ctx context.Context, r store.FinishRequest) (store.FinishAnswer, error) {
	time.Sleep(distantRoundTrip)
	return s.Store.Finish(ctx, r)
}

func TestDistantStoreGetsVerdict(t *testing.T) {
	declared := store.Memory{Window: 6 * time.Second}
	for name, c := range map[string]struct {
		has    store.Memory
		wantOK bool
	}{
		"as declared":           {has: declared, wantOK: true},
		"shorter than declared": {has: store.Memory{Window: 3 * time.Second}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				server := claimOnly(c.has, declared)
				open := func(context.Context) (Fresh, error) {
					time.Sleep(8 * distantRoundTrip)
					return freshClient{distantStore{server}}, nil
				}
				p := Probe{Store: distantStore{server}, Prefix: "p", Claimant: "c", Fresh: open}

				r, err := Certify(t.Context(), p, server.describe(t), nil, nil)
				if err != nil {
					t.Fatal(err)
				}
				if r.OK() != c.wantOK {
					t.Errorf("OK = %t, want %t; faults: %q", r.OK(), c.wantOK, r.Lies)
				}
			})
		})
	}
}
