package connreserve

import (
	"context"
	"testing"
)

func TestLimitLeavesOneConnection(t *testing.T) {
	const tries = 10
	done, cancel := context.WithCancel(t.Context())
	cancel()
	for poolSize, want := range map[int]int{1: tries, 3: tries, 4: 3, 8: 7} {
		l, admitted := NewLimit(poolSize), 0
		for admitted < tries && l.Acquire(done) {
			admitted++
		}
		if admitted != want {
			t.Errorf("pool of %d: %d of %d calls were admitted; want %d", poolSize, admitted, tries, want)
		}
		if l.Release(); !l.Acquire(done) {
			t.Errorf("pool of %d: no call was admitted after a release", poolSize)
		}
	}
}
