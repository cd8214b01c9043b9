package backendtest

import (
	"bytes"
	"strings"
	"sync"
	"testing"
)

// Log collects what a backend writes to its log. It is safe for concurrent use.
type Log struct {
	mu   sync.Mutex
	text bytes.Buffer
}

// Write appends p to the log.
func (l *Log) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.Write(p)
}

// String returns everything that was written.
func (l *Log) String() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.text.String()
}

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
