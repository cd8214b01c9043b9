package main

import (
	"slices"
	"strings"
	"testing"
)

func TestOrder(t *testing.T) {
	got := sortedNeeds([]task{{needs: []string{"a"}}, {needs: []string{"b", "c"}}, {needs: []string{"c"}}})
	if want := []string{"c", "a", "b"}; !slices.Equal(got, want) {
		t.Errorf("%q, want %q: the most widely needed first", got, want)
	}
}

// TestScript checks that a script's output is copied and that its last stderr line becomes the
// error.
func TestScript(t *testing.T) {
	var out strings.Builder
	err := runScript(&out, "sh", "-c", "echo making; echo long story >&2; echo no engine >&2; exit 1")
	if err == nil || err.Error() != "no engine" {
		t.Errorf("error = %v", err)
	}
	if !strings.Contains(out.String(), "making\n") || !strings.Contains(out.String(), "long story\n") {
		t.Errorf("shown: %q", out.String())
	}
	if err := runScript(&out, "sh", "-c", "exit 3"); err == nil || !strings.Contains(err.Error(), "exit status 3") {
		t.Errorf("error = %v", err)
	}
}

// TestLines checks that lines are reassembled from arbitrary writes.
func TestLines(t *testing.T) {
	var out strings.Builder
	var got []string
	l := &lineWriter{out: &out, onLine: func(line string) { got = append(got, line) }}
	for _, piece := range []string{"images: a is", " ready\nimages: b", " is ready\n\n", "half"} {
		if n, err := l.Write([]byte(piece)); n != len(piece) || err != nil {
			t.Fatal(n, err)
		}
	}
	if want := []string{"images: a is ready", "images: b is ready", ""}; !slices.Equal(got, want) || !strings.HasSuffix(out.String(), "\n\nhalf") {
		t.Errorf("got lines %q and output %q", got, out.String())
	}
}
