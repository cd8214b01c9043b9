package subject

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// Some checks run the plugin's tamper program, which modifies stored data directly; see
// [SettingsFile]. This file verifies first that the program cannot reach data other than the check's.

// createsStores reports whether the "fresh" options select a new store for each name. Options that
// are constant, or that vary only the namespace, select a store that may hold other jobs.
func (v Variant) createsStores() bool {
	for option, value := range v.Fresh {
		if option != namespaceOption && slices.Contains(placeholders(value), freshName) {
			return true
		}
	}
	return false
}

// errSharedStore reports that the tamper program could modify jobs that are not the suite's.
var errSharedStore = errors.New(`the "tamper" program reaches other namespaces of the store; give the variant "fresh" options that select a new file, table or key prefix with ${fresh}`)

// checkIsolation returns nil if the tamper program may modify a fresh store, [errSharedStore] if it
// must not, and another error if that is unknown.
func (p *Plugin) checkIsolation(ctx context.Context) error {
	if p.variant.createsStores() {
		return nil
	}

	p.probing.Lock()
	defer p.probing.Unlock()
	if p.hasProbed {
		return p.isolationErr
	}

	shared, err := p.dumpShowsNeighbour(ctx)
	switch {
	case errors.Is(err, errIsolationTimeout): // keep this error, so that later checks do not wait again
		p.isolationErr = errIsolationTimeout
	case err != nil:
		return fmt.Errorf("testing whether the tamper program reaches other namespaces: %w", err)
	case shared:
		p.isolationErr = errSharedStore
	}
	p.hasProbed = true
	return p.isolationErr
}

// isolationTimeout limits dumpShowsNeighbour, after the tamper program is built.
const isolationTimeout = 2 * time.Minute

var errIsolationTimeout = fmt.Errorf("testing whether the tamper program reaches other namespaces: %w", context.DeadlineExceeded)

// dumpShowsNeighbour reports whether a claim in one fresh store appears in the dump of another. The
// settings cannot answer that: the same command reaches one namespace if the backend keeps a stream
// per namespace, and all namespaces if they share a table.
func (p *Plugin) dumpShowsNeighbour(ctx context.Context) (shared bool, err error) {
	if len(p.variant.Fresh) == 0 && !p.hasNamespaces {
		return true, nil
	}

	p.Prepare(ctx, kit.NeedTamper)
	ctx, cancel := context.WithTimeoutCause(ctx, isolationTimeout, errIsolationTimeout)
	defer cancel()
	defer func() {
		if err != nil && errors.Is(context.Cause(ctx), errIsolationTimeout) {
			err = errIsolationTimeout
		}
	}()

	name := "conf_" + store.NewClaimID().String()[:12]
	idle, neighbour := name+"_idle", name+"_neighbour"
	if err := p.claimIn(ctx, idle); err != nil { // a backend may create its store at the first claim
		return false, err
	}
	before, err := p.runTamper(ctx, p.freshConfig(idle), kit.Dump)
	if err != nil {
		return false, err
	}

	if err := p.claimIn(ctx, neighbour); err != nil {
		return false, err
	}
	after, err := p.runTamper(ctx, p.freshConfig(idle), kit.Dump)

	// Do not compare the text, which may contain a time. The count covers a dump that encodes names.
	namesNeighbour := strings.Contains(strings.Join(after, "\n"), neighbour)
	hasGrown := len(after) > len(before)
	return namesNeighbour || hasGrown, err
}

// claimIn stores a run of a new job in the named fresh store.
func (p *Plugin) claimIn(ctx context.Context, name string) error {
	process, err := p.OpenFresh(ctx, name)
	if err != nil {
		return err
	}
	defer process.Close(ctx) // Complaints reports a process that remains
	return claimCurrentSlot(ctx, process, name)
}

// claimCurrentSlot stores a run of a new job, and returns an error unless the claim is granted.
func claimCurrentSlot(ctx context.Context, process store.Store, job string) error {
	const maxSkew = 30 * 24 * time.Hour // the store's clock may be shifted
	req := store.ClaimRequest{
		Job:         job,
		Slot:        time.Now().Unix() * 1000,
		ID:          store.NewClaimID(),
		Instance:    "conformance",
		Reason:      store.ReasonScheduled,
		Lease:       kit.Long,
		MaxEarly:    maxSkew,
		MaxLate:     maxSkew,
		Overlap:     store.OverlapSkip,
		MaxAttempts: 1,
		HistorySize: 1,
	}
	answer, err := process.Claim(ctx, req)

	// The store's clock is behind, and a claim-only store may have a lower limit than MaxEarly.
	if err == nil && answer.Verdict == store.VerdictEarly {
		req.Slot = store.Time(answer.Now).Truncate(time.Second).UnixMilli()
		req.ID = store.NewClaimID()
		answer, err = process.Claim(ctx, req)
	}

	if err == nil && answer.Verdict != store.VerdictWon {
		return fmt.Errorf("the first claim of a job has the verdict %v; want %v", answer.Verdict, store.VerdictWon)
	}
	return err
}
