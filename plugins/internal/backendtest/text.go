package backendtest

import (
	"strings"
	"testing"
)

// WantWords fails the test unless text contains all the words and none of the secrets.
func WantWords(t testing.TB, text string, words []string, secrets ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(text, w) {
			t.Errorf("%q does not contain %q", text, w)
		}
	}
	for _, s := range secrets {
		if strings.Contains(text, s) {
			t.Errorf("%q contains a secret", text)
		}
	}
}
