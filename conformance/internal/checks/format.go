package checks

import (
	"context"
	"errors"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// formatChecks tests the setup of a store, and data that another version wrote or that is corrupt.
var formatChecks = []kit.Check{{
	ID:       "format/set-up-at-once",
	Promises: []string{"R-FORMAT-3", "R-CLAIM-1", "R-FORMAT-5"},
	Says: "five processes set up the same new store concurrently, three times: " +
		"all of them start, and exactly one of their claims of a run is granted; with create=false, a missing store is refused",
	Causes: "the setup has several steps that two processes interleave; an object that already exists causes an error",
	Needs:  kit.NeedFresh,
	Do: func(r *kit.Run) {
		for _, name := range []string{"one", "two", "three"} {
			const n = 5
			clients := make([]*kit.Client, n)
			r.Parallel(n, func(i int) { clients[i] = r.OpenFresh(name) })

			newClaim := func(int) store.ClaimRequest { return r.Ask(r.Job(name), 0, "a") }
			contend(r, clients, newClaim, takenVerdict(r))
		}

		const remedy = "with create=false, refuse a missing store with an error that contains \"create=false\""
		opened, hasOption := r.OpensMissing("missing")
		switch {
		case opened && hasOption:
			r.Blame("the option create is declared, but ignored; " + remedy)
			r.Violated("R-FORMAT-5", "opening a missing store with create=false: want an error, got none")
		case opened:
			r.Advise("the plugin lacks the option create, so \"anarchon doctor\" creates a store at a mistyped location; "+
				"declare the option, and %s", remedy)
		}
	},
}, {
	ID:       "format/newer",
	Promises: []string{"R-FORMAT-1"},
	Says: "a store is marked with the next format version: " +
		"opening it fails with store.ErrStoreFormat, the error names both formats, and the store is unchanged",
	Causes: "the format is not checked, or is checked only after the setup",
	Needs:  kit.NeedFresh | kit.NeedTamper,
	Do: func(r *kit.Run) {
		c := r.OpenFresh("store")
		complete(c, r.Ask(r.Job("j"), 0, "a"))
		c.Win(r.Ask(r.Job("j"), 1, "a"))
		r.Close(c)

		r.Tamper("store", kit.Newer)
		before := r.Tamper("store", kit.Dump)
		if len(before) < 2 {
			r.Inconclusive("the dump of a store with two runs has only %d lines; want at least 2", len(before))
		}

		pluginFormat := r.Description().Format
		for range 2 {
			_, err := r.TryOpenFresh("store")
			switch {
			case err == nil:
				r.Fatalf("opening a store with a newer format: want an error, got none")
			case !errors.Is(err, store.ErrStoreFormat):
				r.Unexpected(err, "opening a store with a newer format: want the error %q, got: %v", store.ErrStoreFormat, err)
			case !namesNumber(err, pluginFormat) || !namesNumber(err, pluginFormat+1):
				r.Blame("the newer format is refused, but the error omits a format's number")
				r.Fatalf("the error must name the store's format %d and the plugin's format %d; got: %v", pluginFormat+1, pluginFormat, err)
			}
		}

		if after := r.Tamper("store", kit.Dump); !slices.Equal(before, after) {
			r.Fatalf("a plugin that refuses a store with a newer format must not modify it, but the dump changed\n  %s",
				difference(before, after))
		}
	},
}, {
	ID:       "format/unknown-kept",
	Promises: []string{"R-FORMAT-2"},
	Says: "unknown fields are added to every record of a store; " +
		"every call still works on old and new runs, and the unknown fields are preserved",
	Causes: "records are decoded and rewritten as a whole; SELECT *; a decoder rejects unknown fields",
	Needs:  kit.NeedFresh | kit.NeedTamper,
	Do: func(r *kit.Run) {
		c := r.OpenFresh("store")
		old, open := r.Job("old"), r.Job("open")
		complete(c, r.Ask(old, 0, "a"))
		held := c.Win(r.Ask(open, 0, "a"))
		r.Close(c)

		fields := r.Tamper("store", kit.Unknown)
		if len(fields) == 0 {
			r.Inconclusive("the tamper program did not add any unknown field to the store")
		}

		wantFieldsKept := func(when string) {
			dump := strings.Join(r.Tamper("store", kit.Dump), "\n")
			for _, f := range fields {
				if !strings.Contains(dump, f) {
					r.Fatalf("unknown fields must be preserved, but %s, this field is missing: %s", when, f)
				}
			}
		}
		wantFieldsKept("before any call")

		c = r.OpenFresh("store")
		wantSameGrant(r, held, c.Claim(held.Req))
		c.Refused(kit.Grant{Req: r.Ask(old, 0, "a")}.Next("b"), store.VerdictFinished)
		fresh := c.Win(r.Ask(r.Job("fresh"), 0, "a"))

		if r.Leases() {
			wantHolder(r, c.Unfinished(open), held)
			c.Refused(held.Next("b"), store.VerdictRunning)
			c.Renew(held, kit.Long)
			c.Record(held, store.OutcomeReleased, "")
			held = c.Renew(c.Win(held.Next("b")), kit.Long)
		}

		c.Record(held, store.OutcomeFailed, "on purpose")
		complete(c, r.Ask(old, 1, "b"))
		c.Record(fresh, store.OutcomeInterrupted, "")
		if r.Description().History {
			for job, n := range map[string]int{old: 2, r.Job("fresh"): 1} {
				if h := c.History(job); len(h) != n {
					r.Fatalf("history in a store with unknown fields: want %d attempts, got %d", n, len(h))
				}
			}
		}

		r.Close(c)
		wantFieldsKept("after every kind of call")
		r.Figure("unknown fields kept", "%d", len(fields))
	},
}, {
	ID:       "format/damaged",
	Promises: []string{"R-FORMAT-4", "R-ERROR-3", "R-CLAIM-4"},
	Says: "every run record is corrupted (truncated, text instead of a number, a key of the wrong type): " +
		"no call hangs, panics or fails as invalid; a run that was granted or has ended is not granted again; " +
		"its holder does not get lost; a claim of another job is granted or returns an error",
	Causes: "an unreadable record is treated as missing; an unreadable number is treated as 0; a decoder panics",
	Needs:  kit.NeedFresh | kit.NeedTamper | kit.NeedDamage,
	Do: func(r *kit.Run) {
		c := r.OpenFresh("store")
		outage := newOutage(r, c, "on damaged records")
		r.Close(c)

		changed := r.Tamper("store", kit.Damage)
		if len(changed) == 0 {
			r.Inconclusive("the tamper program did not damage any record")
		}
		r.Figure("records damaged", "%d", len(changed))

		c, err := r.TryOpenFresh("store")
		if err != nil {
			if errors.Is(err, store.ErrInvalid) {
				r.Fatalf("opening a store with damaged records must not report the options as invalid; got %v", err)
			}
			r.Close(r.OpenFresh("sound")) // confirms that the damage, not the setup, caused the error
			r.Figure("opening it", "%v", err)
			return
		}

		for range 2 {
			outage.checkExistingRuns(r, c)
			outage.claim(r, c)
		}

		for _, g := range []kit.Grant{outage.ended, outage.held, outage.ending} {
			if r.Leases() {
				recall := withoutDeadline(r, c.Store().Unfinished)
				req := store.UnfinishedRequest{Jobs: []string{g.Req.Job}}
				_, _ = callWithLimits(r, faultyStoreLimits, "a recall of unfinished runs "+outage.when, recall, req)
			}
			if r.Description().History {
				readHistory := withoutDeadline(r, c.Store().History)
				req := store.HistoryRequest{Job: g.Req.Job, Limit: 10}
				_, err := callWithLimits(r, faultyStoreLimits, "a history "+outage.when, readHistory, req)
				if err != nil && g.Req.Job == outage.ended.Req.Job {
					r.Figure("error from reading the history", "%v", err)
				}
			}
		}
	},
}}

// numberOrLocation matches a URL, a path, an IP address or a version as a whole, and otherwise a number.
var numberOrLocation = regexp.MustCompile(`\S*(://|[/\\][[:alpha:]])\S*|\d+(\.\d+)*`)

// namesNumber reports whether the text of err contains n, other than as a part of a longer number, a
// URL, a path, an IP address or a version.
func namesNumber(err error, n int) bool {
	return slices.Contains(numberOrLocation.FindAllString(err.Error(), -1), strconv.Itoa(n))
}

// difference describes the first line that is in only one of the two dumps.
func difference(before, after []string) string {
	for _, l := range before {
		if !slices.Contains(after, l) {
			return "gone:  " + l
		}
	}
	for _, l := range after {
		if !slices.Contains(before, l) {
			return "new:   " + l
		}
	}
	return "the lines are in a different order"
}

// withoutDeadline wraps do so that it ignores the caller's short deadline. The plugin must then end
// the call by itself.
func withoutDeadline[Q, A any](r *kit.Run, do verb[Q, A]) verb[Q, A] {
	return func(_ context.Context, req Q) (A, error) { return do(r.Context(), req) }
}
