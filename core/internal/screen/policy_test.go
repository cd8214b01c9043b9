package screen

import (
	"testing"
	"time"
)

// recordShare records claims of an instance that wins one of every n.
func recordShare(p *Policy, claims, n int) {
	for i := range claims {
		p.RecordClaim(i%n != 0)
	}
}

func TestPolicyFollowsTheNumberOfInstances(t *testing.T) {
	var p Policy
	for _, tt := range []struct {
		instances int
		want      bool
	}{{1, false}, {3, false}, {30, true}, {4, false}, {6, true}, {1, false}} {
		recordShare(&p, 4*window, tt.instances)
		if got := p.ShouldRead(0, MinBatch); got != tt.want {
			t.Errorf("with %d instances ShouldRead is %v, want %v", tt.instances, got, tt.want)
		}
	}
}

func TestPolicyDoesNotRead(t *testing.T) {
	var p Policy
	for range MinBatch {
		p.RecordClaim(true)
	}
	if p.ShouldRead(0, 100) {
		t.Error("reads after only a few claims")
	}
	recordShare(&p, window, 30)
	if p.ShouldRead(0, MinBatch-1) {
		t.Error("reads for a tiny batch")
	}
}

func TestPolicySuspendsReading(t *testing.T) {
	var p Policy
	recordShare(&p, window, 30)
	now := time.Hour
	expectSuspension := func(when string, d time.Duration) {
		t.Helper()
		if p.ShouldRead(now+d-1, 100) || !p.ShouldRead(now+d, 100) {
			t.Errorf("%s: reading does not resume after exactly %v", when, d)
		}
		now += d
	}
	p.RecordFailure(now)
	p.RecordFailure(now)
	expectSuspension("after two concurrent failures", minSuspension)
	p.RecordRead(now, window, 0)
	expectSuspension("after reads that resolve nothing", 2*minSuspension)
	for range 20 {
		now += maxSuspension
		p.RecordFailure(now)
	}
	expectSuspension("after many failures", maxSuspension)
	p.RecordRead(now, 100, 1)
	p.RecordFailure(now)
	expectSuspension("after a useful read and a failure", minSuspension)
}
