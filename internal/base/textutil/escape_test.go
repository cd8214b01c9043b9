package textutil

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
)

func TestEscape(t *testing.T) {
	for text, want := range map[string]string{
		"red\x1b[31m \u009b2J\a": `red\x1b[31m \u009b2J\a`,
		"over\rwritten":          `over\rwritten`,
		"left\u202eright":        `left\u202eright`,
		"one\r\n\ttwo":           "one\n\ttwo",
		"rm 'b\u00a0$HOME.db'":   "rm 'b\u00a0$HOME.db'",
		"caf\xe9":                "caf\xe9",
	} {
		if got := Escape(text); got != want {
			t.Errorf("Escape(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestEscapedJSONKeepsItsMeaning(t *testing.T) {
	want := "\U000e0001\\"
	for r := range rune(0x100) {
		want += string(r)
	}
	encoded, err := json.Marshal(want)
	if err != nil {
		t.Fatal(err)
	}

	escaped := EscapeControls(string(encoded))
	if strings.ContainsFunc(escaped, unicode.IsControl) {
		t.Errorf("%q has a control character", escaped)
	}

	var got string
	if err := json.Unmarshal([]byte(escaped), &got); err != nil {
		t.Fatal(err)
	}
	if got != want {
		t.Errorf("decoded %q, want %q", got, want)
	}
}
