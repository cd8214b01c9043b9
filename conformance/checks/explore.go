package checks

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/conformance/history"
	"github.com/anarchon-go/anarchon/conformance/kit"
	"github.com/anarchon-go/anarchon/core/store"
)

// exploreChecks: scripts and names that nobody thought of, drawn at random.
var exploreChecks = []kit.Check{{
	ID:       "explore/rules",
	Promises: []string{"R-CLAIM-2", "R-CLAIM-1", "R-CLAIM-7", "R-CLAIM-10", "R-OVERLAP-1", "R-TOKEN-3", "R-FINISH-1"},
	Says:     "thirty random scripts of claims, repeats, renewals, ends, recalls and pauses, one call after the other: each answer is the one that the rules give",
	Causes:   "a rule that holds alone and not together with another; see the script",
	Limit:    4 * time.Minute,
	Do: func(r *kit.Run) {
		clients := r.Open(2)
		for script := range 30 {
			playScript(r, clients, script)
		}
	},
}, {
	ID:       "explore/names",
	Promises: []string{"R-NAME-1"},
	Says:     "sixty random sets of job names, each set of names that differ by very little: all names work, and are different jobs",
	Causes:   "names that are joined, escaped, folded, normalised, trimmed or cut on their way into a key",
	Limit:    4 * time.Minute,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		for set := range 60 {
			tellApart(r, p, claimEach(r, p, drawNames(r, r.Job(fmt.Sprintf("%d|", set)))))
		}
	},
}}

// playScript makes a random sequence of calls for one job and verifies their history.
func playScript(r *kit.Run, clients []*kit.Client, script int) {
	rec := history.NewRecorder(fmt.Sprintf("a script, %s", r.Description().Product), r.Description().Kind)
	defer func() { wantNoDoubleGrant(r, rec.History()) }() // also if a call times out
	p := &player{r: r, job: r.Job(fmt.Sprintf("s%d", script)), lease: r.Lease() / 10, last: map[int]int{}}
	for _, c := range clients {
		p.stores = append(p.stores, rec.Store(c.Name(), c.Store()))
	}
	for n := range 5 + r.IntN(26) {
		p.must(p.step(n))
	}
	p.must(p.recall(p.stores[0]))
	p.must(p.history(p.stores[0]))
	h := rec.History()
	h.InTurn()
	if j := history.Judge(h, 0); j.Verdict != history.Legal {
		conclude(r, h, j)
	}
}

// player plays a script, one call after the other.
type player struct {
	r      *kit.Run
	stores []store.Store
	job    string
	lease  time.Duration
	last   map[int]int // attempt, by slot
	claims []store.ClaimRequest
	grants []kit.Grant
}

func (p *player) must(err error) {
	if history.ClassOf(err) == history.Invalid {
		p.r.Fatalf("a request that breaks no rule was answered with an error that says so: %v", err)
	}
}

// chance is a run's, or a test's.
type chance interface{ IntN(n int) int }

// one draws one of these.
func one[T any](r chance, of ...T) T { return of[r.IntN(len(of))] }

// recent draws one of the last few, mostly the last.
func recent[T any](r *kit.Run, all []T) T { return all[max(0, len(all)-1-one(r, 0, 0, 0, 1, 2, 3))] }

// step makes a call that is drawn: claims and ends often, odd ones now and then.
func (p *player) step(n int) error {
	r, ctx, leases := p.r, p.r.Context(), p.r.Leases()
	s, some := one(r, p.stores...), p.lease*time.Duration(5+r.IntN(11))/10
	switch what := r.IntN(12); {
	case what < 4:
		slot := one(r, 0, 0, 1, 2)
		req := r.Ask(p.job, slot, fmt.Sprintf("i%d", n))
		req.Lease, req.MaxAttempts, req.Overlap = some, 1+r.IntN(3), one(r, store.OverlapSkip, store.OverlapAllow)
		if leases {
			req.After = max(0, p.last[slot]+one(r, 0, 0, -1, 1))
		}
		p.claims = append(p.claims, req)
		return p.claim(s, req)
	case what == 4 && len(p.claims) > 0:
		return p.claim(s, recent(r, p.claims))
	case what < 8 && len(p.grants) > 0:
		outcome := one(r, store.OutcomeReleased, store.OutcomeReleased, store.OutcomeSuccess, store.OutcomeFailed)
		if !leases && outcome == store.OutcomeReleased {
			outcome = store.OutcomeInterrupted
		}
		_, err := s.Finish(ctx, recent(r, p.grants).End(outcome, ""))
		return err
	case what == 8 && leases && len(p.grants) > 0:
		_, err := s.Heartbeat(ctx, recent(r, p.grants).Beat(some))
		return err
	case what == 9:
		return p.recall(s)
	case what == 10:
		return p.history(s)
	}
	r.Sleep(some)
	return nil
}

func (p *player) claim(s store.Store, req store.ClaimRequest) error {
	a, err := s.Claim(p.r.Context(), req)
	if err == nil && a.Verdict == store.VerdictWon {
		slot := int((req.Slot - p.r.Slot(0)) / 1000)
		p.last[slot] = max(p.last[slot], a.Attempt)
		p.grants = append(p.grants, kit.Grant{Claimed: kit.Claimed{ClaimAnswer: a}, Req: req})
	}
	return err
}

func (p *player) recall(s store.Store) (err error) {
	if p.r.Leases() {
		_, err = s.Unfinished(p.r.Context(), store.UnfinishedRequest{Jobs: []string{p.job}})
	}
	return err
}

func (p *player) history(s store.Store) (err error) {
	if p.r.Description().History {
		_, err = s.History(p.r.Context(), store.HistoryRequest{Job: p.job, Limit: store.MaxHistory})
	}
	return err
}

// awkward are pieces that some store takes for something else.
var awkward = []string{
	"a", "b", "A", "0", "00", "1", " ", "  ", "\t", "\n", "\r\n", "\x00", "\x01", "\x7f", "/", "//", "\\", ":", "::", ".", "..", "*", ">", "#", "%", "%2F", "%41",
	"_", "-", "$", "$JS", "{", "}", "{a}", "[", "]", "'", "''", "\"", "`", ";", "--", "+", "&", "=", "?", "|", ",", "~", "^", "@", "é", "e\u0301", "ß", "ss", "İ", "i", "ı",
	"Ω", "\u2126", "ﬁ", "fi", "\u200d", "\u00a0", "\ufeff", "\ufffd", "\u202e", "日本", "🙂", "👩\u200d👩\u200d👧", "\U0010ffff", "null", "NULL", "0x1", "1e3", "true",
}

// drawNames draws a name and others that differ from it by very little.
func drawNames(r chance, prefix string) (names []string) {
	pieces := make([]string, 1+r.IntN(6))
	for i := range pieces {
		pieces[i] = one(r, awkward...)
	}
	if r.IntN(5) == 0 { // as long as a name may be
		for len(strings.Join(pieces, "")) < store.MaxNameBytes {
			pieces = append(pieces, one(r, pieces...))
		}
	}
	for n := range 4 {
		other, i := slices.Clone(pieces), r.IntN(len(pieces))
		switch change := r.IntN(5); {
		case n == 0: // as it is
		case change == 0:
			other = slices.Insert(other, i, other[i]) // twice
		case change == 1:
			other = slices.Delete(other, i, i+1)
		case change == 2:
			other[i] = one(r, awkward...)
		case change == 3:
			other[i] = one(r, strings.ToUpper(other[i]), strings.ToLower(other[i]))
		case change == 4:
			slices.Reverse(other)
		}
		name := prefix + strings.Join(other, "")
		for len(name) > store.MaxNameBytes || !utf8.ValidString(name) {
			name = name[:min(len(name)-1, store.MaxNameBytes)]
		}
		if !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}
