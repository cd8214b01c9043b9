package screen

import (
	"testing"
	"time"
)

// recordShare records claims of an instance that wins one of every n.
func recordShare(p *Policy, claims, n int) {
	for i := range claims {
		p.Record(i%n != 0)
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
		p.Record(true)
	}
	if p.ShouldRead(0, 100) {
		t.Error("reads after only a few claims")
	}
	recordShare(&p, window, 30)
	if p.ShouldRead(0, MinBatch-1) {
		t.Error("reads for a tiny batch")
	}
	p.RecordFailure(time.Hour)
	if p.ShouldRead(time.Hour+suspension-1, 100) {
		t.Error("reads soon after a failure")
	}
	if !p.ShouldRead(time.Hour+suspension, 100) {
		t.Error("does not resume reading after a failure")
	}
}
