package textutil

import "testing"

func TestClipKeepsWholeCharacters(t *testing.T) {
	const text = "aé😀b"
	for maxBytes, want := range []string{"…", "a…", "a…", "aé…", "aé…", "aé…", "aé…", "aé😀…", text, text} {
		if got := Clip(text, maxBytes); got != want {
			t.Errorf("Clip(%q, %d) = %q, want %q", text, maxBytes, got, want)
		}
	}
}
