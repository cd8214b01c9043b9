package history_test

import (
	"os"
	"slices"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/harness/history"
)

// refusalCase is the history in testdata/refusal.jsonl. Times are in milliseconds from its start:
//
//	a: claim    0 to   5, won at 2, with a lease of 30 s
//	a: finish 100 to 125, recorded at 102
//	b: claim  112 to 117, refused as running at 115
type refusalCase struct {
	*history.History
	grant, finish, refusal *history.Op
}

const caseStart = 1_800_000_000_000 // the store's clock at the start of a refusalCase

func readRefusalCase(t *testing.T) refusalCase {
	t.Helper()
	f, err := os.Open("testdata/refusal.jsonl")
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()

	h, err := history.Read(f)
	if err != nil {
		t.Fatal(err)
	}
	return refusalCase{History: h, grant: h.Ops[0], finish: h.Ops[1], refusal: h.Ops[2]}
}

// moveRefusal sets the times of the refusal, and the remaining lease that follows from now.
func (c refusalCase) moveRefusal(call, now, returned time.Duration) {
	c.refusal.Call = call * time.Millisecond
	c.refusal.Return = returned * time.Millisecond
	c.refusal.Claimed.Now = caseStart + int64(now)
	c.refusal.Claimed.Left = (30_002 - now) * time.Millisecond
}

// addLostHeartbeat adds a heartbeat without a response, which only the refusal shows to have taken
// effect, and the final read that the checker then needs.
func (c refusalCase) addLostHeartbeat() {
	const renewedAfter = 50 * time.Millisecond // from the grant
	claim, token := c.grant.Claim, c.grant.Claimed.Token
	c.refusal.Claimed.Left += renewedAfter

	heartbeat := &history.Op{
		Process: "a", Call: 10 * time.Millisecond, Return: 60 * time.Millisecond, Class: history.Lost,
		Heartbeat: &store.HeartbeatRequest{Job: claim.Job, Slot: claim.Slot, Token: token, Lease: claim.Lease},
	}
	attempt := store.Attempt{
		Slot: claim.Slot, Attempt: 1, Token: token, Instance: claim.Instance, Reason: claim.Reason,
		Status: store.StatusSuccess, StartedAt: c.grant.Now(), EndedAt: c.finish.Now(),
	}
	read := &history.Op{
		Process: "a", Call: time.Second, Return: time.Second + time.Millisecond, Class: history.Answered,
		History: &store.HistoryRequest{Job: claim.Job, Limit: 10},
		Page:    store.HistoryAnswer{Attempts: []store.Attempt{attempt}, Now: caseStart + 1000},
	}
	c.Ops = append(slices.Insert(c.Ops, 1, heartbeat), read)
}

// A refusal that writes nothing may precede a write with an earlier Now, but not a write that has returned.
// addSlowHeartbeat adds a heartbeat that precedes the finish, and whose response follows the refusal.
func (c refusalCase) addSlowHeartbeat() {
	const renewedAfter = 50 * time.Millisecond // from the grant
	claim := c.grant.Claim
	c.refusal.Claimed.Left += renewedAfter

	c.Ops = slices.Insert(c.Ops, 1, &history.Op{
		Process: "c", Call: 50 * time.Millisecond, Return: 900 * time.Millisecond, Class: history.Answered,
		Heartbeat: &store.HeartbeatRequest{Job: claim.Job, Slot: claim.Slot, Token: c.grant.Claimed.Token, Lease: claim.Lease},
		Beaten:    store.HeartbeatAnswer{Renewed: true, Now: c.grant.Now() + renewedAfter.Milliseconds()},
	})
}

func TestRefusalBesideConditionalWrite(t *testing.T) {
	t.Parallel()
	for _, tc := range []struct {
		name   string
		change func(refusalCase)
		want   history.Verdict
	}{
		{"between the read and the write", func(refusalCase) {}, history.Legal},
		{"long after the read of a stalled write", func(c refusalCase) {
			c.finish.Return = 900 * time.Millisecond
			c.moveRefusal(800, 801, 802)
		}, history.Legal},
		{"that reads the clock long after the job", func(c refusalCase) { c.moveRefusal(90, 800, 802) }, history.Legal},
		{"that shows a lost heartbeat", refusalCase.addLostHeartbeat, history.Legal},
		{"after the write has returned", func(c refusalCase) { c.moveRefusal(126, 127, 128) }, history.Illegal},
		{"after the write has returned, beside an older heartbeat with a slow response", func(c refusalCase) {
			c.moveRefusal(800, 801, 802)
			c.addSlowHeartbeat()
		}, history.Illegal},
		{"that reads the clock before the job", func(c refusalCase) {
			c.moveRefusal(50, 51, 130)
			c.refusal.Claimed = store.ClaimAnswer{Verdict: store.VerdictFinished, Now: c.refusal.Now()}
		}, history.Illegal},
	} {
		c := readRefusalCase(t)
		tc.change(c)
		if j := history.Judge(c.History, 0); j.Verdict != tc.want {
			t.Errorf("a refusal %s: the verdict is %v, want %v: %s", tc.name, j.Verdict, tc.want, j.Reason)
		}
	}
}
