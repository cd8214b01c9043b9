package textutil

import "testing"

func TestKeepsTheEnd(t *testing.T) {
	b := &TailBuffer{Keep: 4}
	for _, step := range []struct{ write, want string }{{"", ""}, {"ab", "ab"}, {"cde", "bcde"}, {"0123456789", "6789"}} {
		if n, err := b.Write([]byte(step.write)); n != len(step.write) || err != nil || b.String() != step.want {
			t.Errorf("after %q: %d, %v, and it holds %q; want %q", step.write, n, err, b, step.want)
		}
	}
}
