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

// exploreChecks tests randomly generated call sequences and job names.
var exploreChecks = []kit.Check{{
	ID:       "explore/rules",
	Promises: []string{"R-CLAIM-2", "R-CLAIM-1", "R-CLAIM-7", "R-CLAIM-10", "R-OVERLAP-1", "R-TOKEN-3", "R-FINISH-1"},
	Says:     "thirty random sequences of claims, repeated claims, heartbeats, finishes, recalls and delays run one call at a time: every response matches the protocol's rules",
	Causes:   "a rule works in isolation but not in combination with another; see the listed calls",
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
	Says:     "sixty random sets of nearly identical job names: every name works and is a separate job",
	Causes:   "names are joined, escaped, case-folded, normalised, trimmed or truncated when a key is built",
	Limit:    4 * time.Minute,
	Do: func(r *kit.Run) {
		p := r.Open(2)
		for set := range 60 {
			wantSeparateJobs(r, p, claimEach(r, p, drawNames(r, r.Job(fmt.Sprintf("%d|", set)))))
		}
	},
}}

// playScript makes a random sequence of calls for one job and verifies their history.
func playScript(r *kit.Run, clients []*kit.Client, script int) {
	rec := history.NewRecorder(fmt.Sprintf("a script, %s", r.Description().Product), r.Description().Kind)
	defer func() { wantNoDoubleGrant(r, rec.History()) }() // also if a call times out
	p := &scriptRunner{r: r, job: r.Job(fmt.Sprintf("s%d", script)), lease: r.Lease() / 10, last: map[int]int{}}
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
		reportJudgement(r, h, j)
	}
}

// scriptRunner generates a random sequence of calls and sends them one at a time.
type scriptRunner struct {
	r      *kit.Run
	stores []store.Store
	job    string
	lease  time.Duration
	last   map[int]int // last granted attempt, by slot index
	claims []store.ClaimRequest
	grants []kit.Grant
}

func (p *scriptRunner) must(err error) {
	if history.ClassOf(err) == history.Invalid {
		p.r.Fatalf("a valid request was rejected as invalid: %v", err)
	}
}

// randomSource is implemented by kit.Run and by test fakes.
type randomSource interface{ IntN(n int) int }

// pick returns a random element of of.
func pick[T any](r randomSource, of ...T) T { return of[r.IntN(len(of))] }

// pickRecent returns one of the last four elements, most often the last.
func pickRecent[T any](r *kit.Run, all []T) T {
	return all[max(0, len(all)-1-pick(r, 0, 0, 0, 1, 2, 3))]
}

// step makes one random call or sleeps. Claims and finishes are the most frequent calls.
func (p *scriptRunner) step(n int) error {
	r, ctx, leases := p.r, p.r.Context(), p.r.Leases()
	s, some := pick(r, p.stores...), p.lease*time.Duration(5+r.IntN(11))/10
	switch what := r.IntN(12); {
	case what < 4:
		slot := pick(r, 0, 0, 1, 2)
		req := r.Ask(p.job, slot, fmt.Sprintf("i%d", n))
		req.Lease, req.MaxAttempts, req.Overlap = some, 1+r.IntN(3), pick(r, store.OverlapSkip, store.OverlapAllow)
		if leases {
			req.After = max(0, p.last[slot]+pick(r, 0, 0, -1, 1))
		}
		p.claims = append(p.claims, req)
		return p.claim(s, req)
	case what == 4 && len(p.claims) > 0:
		return p.claim(s, pickRecent(r, p.claims))
	case what < 8 && len(p.grants) > 0:
		outcome := pick(r, store.OutcomeReleased, store.OutcomeReleased, store.OutcomeSuccess, store.OutcomeFailed)
		if !leases && outcome == store.OutcomeReleased {
			outcome = store.OutcomeInterrupted
		}
		_, err := s.Finish(ctx, pickRecent(r, p.grants).End(outcome, ""))
		return err
	case what == 8 && leases && len(p.grants) > 0:
		_, err := s.Heartbeat(ctx, pickRecent(r, p.grants).Beat(some))
		return err
	case what == 9:
		return p.recall(s)
	case what == 10:
		return p.history(s)
	}
	r.Sleep(some)
	return nil
}

func (p *scriptRunner) claim(s store.Store, req store.ClaimRequest) error {
	a, err := s.Claim(p.r.Context(), req)
	if err == nil && a.Verdict == store.VerdictWon {
		slot := int((req.Slot - p.r.Slot(0)) / 1000)
		p.last[slot] = max(p.last[slot], a.Attempt)
		p.grants = append(p.grants, kit.Grant{Claimed: kit.Claimed{ClaimAnswer: a}, Req: req})
	}
	return err
}

func (p *scriptRunner) recall(s store.Store) (err error) {
	if p.r.Leases() {
		_, err = s.Unfinished(p.r.Context(), store.UnfinishedRequest{Jobs: []string{p.job}})
	}
	return err
}

func (p *scriptRunner) history(s store.Store) (err error) {
	if p.r.Description().History {
		_, err = s.History(p.r.Context(), store.HistoryRequest{Job: p.job, Limit: store.MaxHistory})
	}
	return err
}

// nameFragments are strings that some stores interpret, escape or normalise.
var nameFragments = []string{
	"a", "b", "A", "0", "00", "1", " ", "  ", "\t", "\n", "\r\n", "\x00", "\x01", "\x7f", "/", "//", "\\", ":", "::", ".", "..", "*", ">", "#", "%", "%2F", "%41",
	"_", "-", "$", "$JS", "{", "}", "{a}", "[", "]", "'", "''", "\"", "`", ";", "--", "+", "&", "=", "?", "|", ",", "~", "^", "@", "é", "e\u0301", "ß", "ss", "İ", "i", "ı",
	"Ω", "\u2126", "ﬁ", "fi", "\u200d", "\u00a0", "\ufeff", "\ufffd", "\u202e", "日本", "🙂", "👩\u200d👩\u200d👧", "\U0010ffff", "null", "NULL", "0x1", "1e3", "true",
}

// drawNames returns a random name and up to three names that differ from it slightly.
func drawNames(r randomSource, prefix string) (names []string) {
	pieces := make([]string, 1+r.IntN(6))
	for i := range pieces {
		pieces[i] = pick(r, nameFragments...)
	}
	if r.IntN(5) == 0 { // pad to the maximum name length
		for len(strings.Join(pieces, "")) < store.MaxNameBytes {
			pieces = append(pieces, pick(r, pieces...))
		}
	}
	for n := range 4 {
		other, i := slices.Clone(pieces), r.IntN(len(pieces))
		switch change := r.IntN(5); {
		case n == 0: // unchanged
		case change == 0:
			other = slices.Insert(other, i, other[i]) // duplicate a fragment
		case change == 1:
			other = slices.Delete(other, i, i+1)
		case change == 2:
			other[i] = pick(r, nameFragments...)
		case change == 3:
			other[i] = pick(r, strings.ToUpper(other[i]), strings.ToLower(other[i]))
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
