package textutil

import "testing"

func TestKeepsTheEnd(t *testing.T) {
	b := &TailBuffer{Keep: 4}
	for _, step := range []struct{ write, want string }{{"", ""}, {"ab", "ab"}, {"cde", "bcde"}, {"0123456789", "6789"}, {"€€", "€"}} {
		if n, err := b.Write([]byte(step.write)); n != len(step.write) || err != nil {
			t.Errorf("Write(%q) = %d, %v; want %d, nil", step.write, n, err, len(step.write))
		}
		if b.String() != step.want {
			t.Errorf("after %q, the buffer holds %q; want %q", step.write, b, step.want)
		}
	}
}
