package model

import (
	"cmp"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"
	"unicode/utf8"

	"github.com/anarchon-go/anarchon/core/store"
)

// player executes the calls of a script:
//
//	at TIME WHO claims SLOT [name=value …]
//	at TIME WHO beats SLOT [name=value …]
//	at TIME WHO finishes SLOT OUTCOME [name=value …]
//	at TIME WHO pauses until=TIME [name=value …]
//	at TIME WHO resumes
//	at TIME recall [name=value …]
//	at TIME jobs [name=value …]
//	at TIME history [name=value …]
//
// Times, slots and tokens are written as hours:minutes:seconds since midnight of
// 1970-01-01. Hours may exceed 24, and the clock may go back. By default, each combination
// of instance, slot and after has its own claim ID, and the token is the last one that the
// instance was granted for the slot.
type player struct {
	t     *testing.T
	now   int64
	store *Store
	token map[string]store.Token // by job, slot, instance
	id    map[string]store.ClaimID
	next  string // cursor of the next history page
}

func newPlayer(t *testing.T, words []string, f Fault) *player {
	p := &player{t: t, token: map[string]store.Token{}, id: map[string]store.ClaimID{}}
	o := Options{Fault: f, Now: func() time.Time { return time.UnixMilli(p.now) }}
	for _, w := range words {
		name, value, _ := strings.Cut(w, "=")
		switch name {
		case "claim-only":
			o.ClaimOnly = &ClaimOnly{}
		case "window":
			o.ClaimOnly.Memory.Window, _ = time.ParseDuration(value)
		case "runs":
			o.ClaimOnly.Memory.Runs, _ = strconv.Atoi(value)
		case "no-clock":
			o.ClaimOnly.NoClock = true
		case "no-fence":
			o.ClaimOnly.NoFence = true
		default:
			t.Fatalf("unknown word %q in a store directive", w)
		}
	}

	p.store = New(o)
	return p
}

// do executes one call and returns the lines of its response.
func (p *player) do(words []string) ([]string, error) {
	plain, args, err := parseArgs(words)
	if err != nil {
		return nil, err
	}
	if len(plain) < 3 {
		return nil, errors.New("too few words")
	}
	if p.now, err = parseClock(plain[1]); err != nil {
		return nil, err
	}

	s := p.store.Namespace(args.text("ns", ""))
	subject := plain[2] // the word after "at TIME": a kind of read, or an instance
	switch {
	case subject == "recall":
		return p.recall(s, args)
	case subject == "history":
		return p.history(s, args)
	case subject == "jobs":
		return p.jobs(s, args)
	case len(plain) == 4 && (plain[3] == "pauses" || plain[3] == "resumes"):
		return p.pause(s, args, subject)
	case len(plain) < 5:
		return nil, errors.New("too few words")
	}

	instance, verb := subject, plain[3]
	slot, err := parseClock(plain[4])
	if err != nil {
		return nil, err
	}
	switch {
	case verb == "claims" && len(plain) == 5:
		return p.claim(s, args, instance, slot)
	case verb == "beats" && len(plain) == 5:
		return p.beat(s, args, instance, slot)
	case verb == "finishes" && len(plain) == 6:
		return p.finish(s, args, instance, slot, plain[5])
	}
	return nil, fmt.Errorf("cannot parse %q", strings.Join(plain, " "))
}

func (p *player) claim(s *Store, args args, instance string, slot int64) ([]string, error) {
	job := args.text("job", "j")
	after := args.number("after", 0)
	req := store.ClaimRequest{
		Job: job, Slot: slot, Instance: instance, After: after,
		ID:          p.claimID(args.text("id", fmt.Sprintf("%s %s %d %d", instance, job, slot, after))),
		Reason:      store.ReasonScheduled,
		Lease:       args.duration("lease", 30*time.Second),
		MaxEarly:    args.duration("early", 10*time.Second),
		MaxLate:     args.duration("late", time.Minute),
		Overlap:     store.OverlapSkip,
		MaxAttempts: args.number("max", 3),
		HistorySize: args.number("history", 100),
		Fingerprint: args.text("fingerprint", ""),
		Schedule:    args.text("schedule", ""),
		ByHand:      args.text("by", "") == "hand",
	}
	if after > 0 {
		req.Reason = store.ReasonTakeover
	}
	if err := req.Overlap.UnmarshalText([]byte(args.text("overlap", "skip"))); err != nil {
		return nil, err
	}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.Claim(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}

	var out line
	out.add("%v", a.Verdict)
	out.when(a.Attempt != 0, "attempt %d", a.Attempt)
	out.when(a.Token != 0, "token %s", clock(int64(a.Token)))
	out.when(a.Paused, "paused")
	out.when(a.Holder != "", "holder %s", a.Holder)
	out.when(a.Slot != 0, "slot %s", clock(a.Slot))
	out.when(a.Status != 0, "%v", a.Status)
	switch a.Verdict {
	case store.VerdictWon, store.VerdictRunning, store.VerdictOverlap:
		out.add("left %v", a.Left)
	default:
		out.when(a.Left != 0, "left %v", a.Left)
	}
	out.when(a.By != 0, "by %v", a.By)
	out.when(a.Fingerprint != "", "fingerprint %s", a.Fingerprint)
	out.now(a.Now, p.now)

	if a.Verdict == store.VerdictWon {
		p.token[tokenKey(job, slot, instance)] = a.Token
	}
	return out.lines(), nil
}

func (p *player) beat(s *Store, args args, instance string, slot int64) ([]string, error) {
	job := args.text("job", "j")
	req := store.HeartbeatRequest{Job: job, Slot: slot, Token: p.tokenOf(args, job, slot, instance), Lease: args.duration("lease", 30*time.Second)}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.Heartbeat(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}

	var out line
	out.when(a.Renewed, "renewed")
	out.when(!a.Renewed, "lost")
	out.now(a.Now, p.now)
	return out.lines(), nil
}

func (p *player) finish(s *Store, args args, instance string, slot int64, outcome string) ([]string, error) {
	job := args.text("job", "j")
	req := store.FinishRequest{
		Job: job, Slot: slot, Token: p.tokenOf(args, job, slot, instance), Error: args.text("error", ""),
		ID: p.claimID(args.text("id", fmt.Sprintf("%s %s %d 0", instance, job, slot))),
	}
	if err := req.Outcome.UnmarshalText([]byte(outcome)); err != nil {
		return nil, err
	}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.Finish(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}

	var out line
	out.when(a.Recorded, "recorded")
	out.when(!a.Recorded, "lost")
	out.now(a.Now, p.now)
	return out.lines(), nil
}

func (p *player) recall(s *Store, args args) ([]string, error) {
	var req store.UnfinishedRequest
	if job := args.text("job", ""); job != "" {
		req.Jobs = []string{job}
	}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.Unfinished(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}

	var all []string
	for _, r := range a.Runs {
		var out line
		out.add("%s %s", r.Job, clock(r.Slot))
		out.add("attempt %d", r.Attempt)
		out.when(!r.Open, "released")
		out.add("holder %s", r.Holder)
		out.add("token %s", clock(int64(r.Token)))
		out.add("left %v", r.Left)
		out.when(r.Left == 0, "over at %s", clock(r.End))
		out.when(r.ByHand, "by hand")
		out.add("counted %d", r.Counted)
		out.add("newest %s", clock(r.Newest))
		all = append(all, out.lines()...)
	}

	var end line
	end.when(len(all) == 0, "nothing")
	end.now(a.Now, p.now)
	return append(all, end.lines()...), nil
}

func (p *player) history(s *Store, args args) ([]string, error) {
	req := store.HistoryRequest{Job: args.text("job", "j"), Limit: args.number("limit", 100), Page: args.text("page", "")}
	if req.Page == "next" {
		req.Page = p.next
	}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.History(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}
	p.next = a.Next

	var all []string
	for _, r := range a.Attempts {
		var out line
		out.add("%s", clock(r.Slot))
		out.add("attempt %d", r.Attempt)
		out.add("token %s", clock(int64(r.Token)))
		out.add("%s", r.Instance)
		out.add("%v", r.Reason)
		out.add("%v", r.Status)
		out.when(r.HandedOver, "handed over")
		out.add("from %s", clock(r.StartedAt))
		out.when(r.EndedAt != 0, "to %s", clock(r.EndedAt))
		out.when(r.Error != "", "error %s", summary(r.Error))
		out.when(r.ByHand, "by hand")
		all = append(all, out.lines()...)
	}

	var end line
	end.when(len(all) == 0, "nothing")
	end.when(a.Next != "", "more")
	end.now(a.Now, p.now)
	return append(all, end.lines()...), nil
}

func (p *player) pause(s *Store, args args, instance string) ([]string, error) {
	req := store.PauseRequest{Job: args.text("job", "j"), By: instance, Why: args.text("why", "")}
	if until := args.text("until", ""); until == "resumed" {
		req.Until = store.Forever
	} else if until != "" {
		var err error
		if req.Until, err = parseClock(until); err != nil {
			return nil, err
		}
	}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.Pause(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}

	var out line
	out.pause(a.Pause)
	out.now(a.Now, p.now)
	return out.lines(), nil
}

func (out *line) pause(p store.Pause) {
	until := clock(p.Until)
	if p.Until == store.Forever {
		until = "resumed"
	}
	out.when(p != (store.Pause{}), "%v, from %s until %s", p, clock(p.From), until)
}

func (p *player) jobs(s *Store, args args) ([]string, error) {
	req := store.JobsRequest{Limit: args.number("limit", 100), Page: args.text("page", "")}
	if job := args.text("job", ""); job != "" {
		req.Jobs = []string{job}
	}
	if req.Page == "next" {
		req.Page = p.next
	}
	if err := args.unused(); err != nil {
		return nil, err
	}

	a, err := s.Jobs(p.t.Context(), req)
	if err != nil {
		return refusal(err)
	}
	p.next = a.Next

	var all []string
	for _, s := range a.Jobs {
		var out line
		out.add("%s", s.Job)
		out.when(s.Granted, "newest %s", clock(s.Newest))
		out.when(s.Unfinished, "unfinished")
		if s.Last != (store.Attempt{}) {
			out.add("attempt %d", s.Last.Attempt)
			out.add("%s", s.Last.Instance)
			out.add("%v", s.Last.Status)
			out.add("over at %s", clock(s.End))
		}
		out.when(s.Schedule != "", "schedule %q", s.Schedule)
		out.when(s.Lease != 0, "lease %v, %v, max %d", s.Lease, s.Overlap, s.MaxAttempts)
		out.when(s.Fingerprint != "", "fingerprint %s", s.Fingerprint)
		out.when(s.HistorySize != 0, "history %d", s.HistorySize)
		out.pause(s.Pause)
		all = append(all, out.lines()...)
	}

	var end line
	end.when(len(all) == 0, "nothing")
	end.when(a.Next != "", "more")
	end.now(a.Now, p.now)
	return append(all, end.lines()...), nil
}

// claimID returns a distinct, stable ID for each name in a script.
func (p *player) claimID(name string) store.ClaimID {
	id, ok := p.id[name]
	if !ok {
		n := len(p.id) + 1
		id = store.ClaimID{14: byte(n >> 8), 15: byte(n)}
		p.id[name] = id
	}
	return id
}

func (p *player) tokenOf(args args, job string, slot int64, instance string) store.Token {
	if at, given := args["token"]; given {
		delete(args, "token")
		token, err := parseClock(at)
		if err != nil {
			p.t.Fatal(err)
		}
		return store.Token(token)
	}
	return p.token[tokenKey(job, slot, instance)]
}

func tokenKey(job string, slot int64, instance string) string {
	return fmt.Sprintf("%q %d %s", job, slot, instance)
}

// refusal formats the store's error as a response. Only a malformed script is an error of the player.
func refusal(err error) ([]string, error) {
	return []string{"error: " + err.Error()}, nil
}

// line collects the parts of a formatted response.
type line []string

func (out *line) add(format string, a ...any) { *out = append(*out, fmt.Sprintf(format, a...)) }

func (out *line) when(ok bool, format string, a ...any) {
	if ok {
		out.add(format, a...)
	}
}

// now adds the response's Now if it differs from the script's time.
func (out *line) now(got, want int64) { out.when(got != want, "now %s", clock(got)) }

func (out *line) lines() []string {
	if len(*out) == 0 {
		return nil
	}
	return []string{strings.Join(*out, ", ")}
}

// clock formats a time of day, with milliseconds unless they are 0.
func clock(at int64) string {
	sign := ""
	if at < 0 {
		sign, at = "-", -at
	}
	s := fmt.Sprintf("%s%02d:%02d:%02d", sign, at/3600_000, at/60_000%60, at/1000%60)
	if at%1000 != 0 {
		s += fmt.Sprintf(".%03d", at%1000)
	}
	return s
}

func parseClock(s string) (int64, error) {
	rest, negative := strings.CutPrefix(s, "-")
	parts := strings.SplitN(rest, ":", 3)
	if len(parts) != 3 {
		return 0, fmt.Errorf("%q is not a time of day", s)
	}

	h, err1 := strconv.ParseInt(parts[0], 10, 64)
	m, err2 := strconv.ParseInt(parts[1], 10, 64)
	sec, err3 := time.ParseDuration(parts[2] + "s")
	at := h*3600_000 + m*60_000 + sec.Milliseconds()
	if negative {
		at = -at
	}
	return at, cmp.Or(err1, err2, err3)
}

// summary quotes s. A long text is abbreviated to its length and beginning.
func summary(s string) string {
	if len(s) < 40 {
		return strconv.Quote(s)
	}
	valid := ""
	if !utf8.ValidString(s) {
		valid = ", not UTF-8"
	}
	return fmt.Sprintf("%.8q… (%d characters, %d bytes%s)", s, utf8.RuneCountInString(s), len(s), valid)
}
