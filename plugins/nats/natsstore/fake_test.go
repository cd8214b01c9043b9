package natsstore

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
)

// fake imitates the JetStream API with scripted responses. It covers responses that a real server
// sends rarely, or only in a cluster at a particular moment.
type fake struct {
	t  *testing.T
	nc *nats.Conn

	mu      sync.Mutex
	publish func(n int) string // response to the nth publish; "" for no response
	get     func(n int) string // response to the nth lookup
	counts  [2]int             // requests so far, indexed by fakePublish and fakeLookup
	early   []string           // responses to the first stream info requests; afterwards both streams exist
	created string             // response to a request to create a stream
}

// The kinds of request that a fake has a script for.
const (
	fakePublish = iota
	fakeLookup
)

// newFake opens a backend that talks to a fake.
func newFake(t *testing.T) (*fake, *claimOnlyBackend) {
	t.Helper()
	f, o := startFake(t)
	return f, open(t, o)
}

// startFake starts a fake, and returns the options of a backend that talks to it.
func startFake(t *testing.T, early ...string) (*fake, map[string]any) {
	t.Helper()
	s := ownServer(t, "")
	nc, err := nats.Connect(s.url)
	if err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(nc.Close)

	f := &fake{t: t, nc: nc, early: early}
	o := map[string]any{"url": s.url, "callTimeout": "10s"}
	set, err := readSettings(config(t, o))
	if err != nil {
		t.Fatal(err)
	}

	infos := map[string]*jetstream.StreamConfig{set.layout.claims: set.claimsConfig(1000), set.layout.history: set.historyConfig()}
	f.serve("$JS.API.STREAM.INFO.*", func(m *nats.Msg) string {
		if len(f.early) > 0 {
			answer := f.early[0]
			f.early = f.early[1:]
			return answer
		}

		b, err := json.Marshal(map[string]any{"config": infos[m.Subject[strings.LastIndexByte(m.Subject, '.')+1:]]})
		if err != nil {
			panic(err)
		}
		return string(b)
	})
	f.serve("$JS.API.STREAM.NAMES", func(*nats.Msg) string { return `{"streams":[]}` })
	f.serve("$JS.API.STREAM.CREATE.*", func(*nats.Msg) string { return f.created })
	f.serve("$JS.API.STREAM.PURGE.*", func(*nats.Msg) string { return `{"success":true}` })

	f.serve("$JS.API.STREAM.MSG.GET.*", func(m *nats.Msg) string {
		if strings.Contains(string(m.Data), "=probe") {
			return noMessage(0)
		}
		return f.next(fakeLookup)
	})
	f.serve("anarchon.>", func(m *nats.Msg) string {
		if strings.Contains(m.Subject, "=probe") {
			return refusalOf(10071, "wrong last sequence: 0")
		}
		return f.next(fakePublish)
	})
	return f, o
}

func (f *fake) serve(subject string, answer func(*nats.Msg) string) {
	f.t.Helper()
	_, err := f.nc.Subscribe(subject, func(m *nats.Msg) {
		if a := answer(m); a != "" {
			_ = m.Respond([]byte(a))
		}
	})
	if err == nil {
		err = f.nc.Flush()
	}
	if err != nil {
		f.t.Fatal(err)
	}
}

// next counts a request, and returns its scripted response.
func (f *fake) next(kind int) string {
	f.mu.Lock()
	defer f.mu.Unlock()

	f.counts[kind]++
	if kind == fakePublish {
		return f.publish(f.counts[kind])
	}
	return f.get(f.counts[kind])
}

// script sets the next responses, and restarts the numbering of requests at 1.
func (f *fake) script(publish, get func(n int) string) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.publish = publish
	f.get = get
	f.counts = [2]int{}
}

func refusalOf(code int, text string) string {
	return fmt.Sprintf(`{"error":{"code":400,"err_code":%d,"description":%q},"stream":"anarchon_default_claims","seq":0}`, code, text)
}

func always(answer string) func(int) string { return func(int) string { return answer } }

// noMessage returns the response to a lookup of an empty subject.
func noMessage(int) string {
	return `{"error":{"code":404,"err_code":10037,"description":"no message found"}}`
}

// messageResponse returns the response to a lookup that finds r.
func messageResponse(seq uint64, r *record) string {
	message := map[string]any{"subject": "anarchon.default.1000.j.0", "seq": seq, "data": r.encode(), "time": time.UnixMilli(noon)}
	b, err := json.Marshal(map[string]any{"message": message})
	if err != nil {
		panic(err)
	}
	return string(b)
}

// after returns a script that responds with noMessage n times, and then with answer.
func after(n int, answer string) func(int) string {
	return func(i int) string {
		if i <= n {
			return noMessage(i)
		}
		return answer
	}
}

// callContext returns the context for a call. If a response will be missing, the context has a
// short timeout that still leaves time for the other responses.
func callContext(t *testing.T, silent bool) context.Context {
	if !silent {
		return t.Context()
	}
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	t.Cleanup(cancel)
	return ctx
}

// TestRefusedClaims checks the answer to a claim for each response to its publish, combined with what
// a lookup of the slot then finds: the claim's own record, another's, or none. JetStream's code 10071
// means that the subject has a message, 10164 that one is being stored, and 10077 that storing failed.
func TestRefusedClaims(t *testing.T) {
	t.Parallel()
	f, b := newFake(t)
	q := claimOf("j", noon)
	stranger := claimOf("j", noon)
	stranger.Instance = "b"
	const base = 1000 // the era
	own := messageResponse(7, claimRecord(&q))
	others := messageResponse(7, claimRecord(&stranger))
	const constant, taken = "wrong last sequence", "wrong last sequence: 7"
	const full, disk = "maximum messages per subject exceeded", "write 1.blk: no space left on device"
	won := store.ClaimAnswer{Verdict: store.VerdictWon, Attempt: 1, Token: base + 7}
	lost := store.ClaimAnswer{Verdict: store.VerdictFinished, Status: store.StatusRunning}

	for _, c := range []struct {
		name    string
		publish string
		get     func(int) string
		want    store.ClaimAnswer
		class   error
		text    string
	}{
		{"granted", `{"stream":"anarchon_default_claims","seq":7}`, noMessage, won, nil, ""},
		{"10071, another's", refusalOf(10071, taken), always(others), lost, nil, ""},
		{"10071, our own, whose answer was lost", refusalOf(10071, taken), always(own), won, nil, ""},
		{"10071, expired just now", refusalOf(10071, taken), noMessage, store.ClaimAnswer{}, store.ErrNotApplied, "has just expired"},
		{"10071, and the record can't be read", refusalOf(10071, taken), always(""), store.ClaimAnswer{}, store.ErrUnknown, "could not be read"},
		{"10071, and the stream is gone", refusalOf(10071, taken), always(refusalOf(10059, "stream not found")),
			store.ClaimAnswer{}, store.ErrUnknown, "stream not found"},
		{"10164, another's at last", refusalOf(10164, constant), after(3, others), lost, nil, ""},
		{"10164, our own at last", refusalOf(10164, constant), after(3, own), won, nil, ""},
		{"10164, never seen", refusalOf(10164, constant), noMessage, store.ClaimAnswer{}, store.ErrUnknown,
			"timed out while a claim of this slot was being stored, so its winner is not known yet; retry with the same claim id"},
		{"10077, another's", refusalOf(10077, full), always(others), lost, nil, ""},
		{"10077, our own", refusalOf(10077, full), always(own), won, nil, ""},
		{"10077, a limit", refusalOf(10077, full), noMessage, store.ClaimAnswer{}, store.ErrNotApplied, "limit by count or size"},
		{"10077, the disk", refusalOf(10077, disk), noMessage, store.ClaimAnswer{}, store.ErrUnknown, "no space left"},
		{"10047, no room", refusalOf(10047, "insufficient storage resources available"), noMessage, store.ClaimAnswer{}, store.ErrNotApplied, "raise it"},
		{"another stream took it", refusalOf(10060, "expected stream does not match"), noMessage, store.ClaimAnswer{}, store.ErrNotApplied, "another stream"},
		{"a code of a later server", refusalOf(10999, "new"), noMessage, store.ClaimAnswer{}, store.ErrUnknown, "new"},
		{"no answer", "", noMessage, store.ClaimAnswer{}, store.ErrUnknown, "no response"},
		{"no JSON", "hello", noMessage, store.ClaimAnswer{}, store.ErrUnknown, "JSON"},
		{"an empty answer", "{}", noMessage, store.ClaimAnswer{}, store.ErrUnknown, "another program"},
		{"no record of ours", refusalOf(10071, taken), always(`{"message":{"seq":7,"data":"aGVsbG8="}}`),
			store.ClaimAnswer{}, store.ErrUnknown, "another program wrote it"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f.script(always(c.publish), c.get)
			a, err := b.Claim(callContext(t, c.publish == "" || c.get(1) == ""), q)
			if a != c.want {
				t.Errorf("answer = %+v, want %+v", a, c.want)
			}
			if !errors.Is(err, c.class) {
				t.Errorf("error = %v, want %v", err, c.class)
			}
			if err != nil && !strings.Contains(err.Error(), c.text) {
				t.Errorf("error = %v, want it to contain %q", err, c.text)
			}
			if c.class == store.ErrUnknown && !store.IsUnknown(err) {
				t.Errorf("store.IsUnknown(%v) = false, want true", err)
			}

			f.mu.Lock()
			defer f.mu.Unlock()
			if sent := f.counts[fakePublish]; sent != 1 {
				t.Errorf("the claim was sent %d times; want 1", sent)
			}
		})
	}
}

// TestRefusedBatch checks that each claim of a batch gets its own answer, even if another claim has
// to be polled.
func TestRefusedBatch(t *testing.T) {
	f, b := newFake(t)
	qs := []store.ClaimRequest{claimOf("a", noon), claimOf("b", noon), claimOf("c", noon), claimOf("d", noon)}
	qs[3].After = 1
	f.script(func(n int) string {
		return []string{refusalOf(10071, "wrong last sequence: 1"), `{"stream":"s","seq":9}`, refusalOf(10164, "wrong last sequence")}[n-1]
	}, func(n int) string {
		switch n {
		case 1: // d, which was not published
			return noMessage(n)
		case 2: // a
			return messageResponse(1, claimRecord(&qs[0]))
		default: // c
			return after(5, messageResponse(3, claimRecord(&qs[2])))(n)
		}
	})

	rs := b.ClaimBatch(t.Context(), qs)
	// A token is the fake's era, 1000, plus the sequence number of the claim's message.
	want := []store.ClaimAnswer{
		{Verdict: store.VerdictWon, Attempt: 1, Token: 1001}, {Verdict: store.VerdictWon, Attempt: 1, Token: 1009},
		{Verdict: store.VerdictWon, Attempt: 1, Token: 1003}, {Verdict: store.VerdictFinished},
	}
	for i, r := range rs {
		if r.Answer != want[i] || r.Err != nil {
			t.Errorf("item %d: %+v; want %+v", i, r, want[i])
		}
	}
}

func TestRefusedFinishes(t *testing.T) {
	t.Parallel()
	f, b := newFake(t)
	q := claimOf("j", noon)
	running := claimRecord(&q)
	failed := *running
	failed.Status = store.StatusFailed
	const token = 1007 // the fake's era, 1000, plus the sequence number of the claim
	failed.Token = token
	req := finishOf(q, token, store.OutcomeSuccess)
	ok := `{"stream":"s","seq":8}`

	for _, c := range []struct {
		name     string
		publish  func(int) string
		get      func(int) string
		recorded bool
		class    error
		text     string
	}{
		{"recorded", always(ok), always(messageResponse(7, running)), true, nil, ""},
		{"nothing known", always(ok), noMessage, false, nil, ""},
		{"in flight, then free", func(n int) string {
			if n < 3 {
				return refusalOf(10164, "wrong last sequence")
			}
			return ok
		}, always(messageResponse(7, running)), true, nil, ""},
		{"another finish was faster", always(refusalOf(10071, "wrong last sequence: 8")), func(n int) string {
			if n == 1 {
				return messageResponse(7, running)
			}
			return messageResponse(8, &failed)
		}, false, nil, ""},
		{"never free", always(refusalOf(10071, "wrong last sequence: 8")), always(messageResponse(7, running)), false, store.ErrNotApplied, "retry later"},
		{"full", always(refusalOf(10077, "maximum messages per subject exceeded")), always(messageResponse(7, running)), false, store.ErrNotApplied, "limit"},
		{"the disk", always(refusalOf(10077, "no space left on device")), always(messageResponse(7, running)), false, store.ErrUnknown, "space"},
		{"no answer to the read", always(ok), always(""), false, store.ErrNotApplied, "no response"},
		{"no answer to the write", always(""), always(messageResponse(7, running)), false, store.ErrUnknown, "no response"},
	} {
		t.Run(c.name, func(t *testing.T) {
			f.script(c.publish, c.get)
			a, err := b.Finish(callContext(t, c.publish(1) == "" || c.get(1) == ""), req)
			if a.Recorded != c.recorded {
				t.Errorf("Recorded = %v, want %v", a.Recorded, c.recorded)
			}
			if !errors.Is(err, c.class) {
				t.Errorf("error = %v, want %v", err, c.class)
			}
			if err != nil && !strings.Contains(err.Error(), c.text) {
				t.Errorf("error = %v, want it to contain %q", err, c.text)
			}
		})
	}
}

// TestLimitWhileRunning provokes error 10077 from a real server by adding a limit to the stream at
// run time. A taken slot must stay taken, and a finish must report the limit.
func TestLimitWhileRunning(t *testing.T) {
	js := admin(t, shared.URL(t))
	o := options(t)
	b := open(t, o)
	q := claimOf("j", noon)
	w := mustClaim(t, b, q, store.VerdictWon)

	editStream(t, js, b.settings.layout.claims, func(c *jetstream.StreamConfig) { c.MaxMsgsPerSubject, c.DiscardNewPerSubject = 1, true })
	mustClaim(t, b, claimOf("j", noon), store.VerdictFinished)
	if again := mustClaim(t, b, q, store.VerdictWon); again != w {
		t.Errorf("%+v; want %+v", again, w)
	}

	_, err := b.Finish(t.Context(), finishOf(q, w.Token, store.OutcomeSuccess))
	if !errors.Is(err, store.ErrNotApplied) || !strings.Contains(err.Error(), "10077") || !strings.Contains(err.Error(), "limit") {
		t.Errorf("%v; want not applied, 10077, and the limit named", err)
	}
	refusedWith(t, o, store.ErrNotApplied, "max_msgs_per_subject", "discard_new_per_subject")
}
