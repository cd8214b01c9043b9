// Package testserver has the tests of a package share a server, which ends after the last of them.
package testserver

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/anarchon-go/anarchon/internal/inconclusive"
)

// Server is started by the first test that asks for it.
type Server struct {
	// Env is the variable that names a running server to use instead, if there is one.
	Env string
	// Start starts a server and returns its url, and what ends it. It may skip the test.
	Start func(t testing.TB) (url string, end func() error, err error)

	mu  sync.Mutex
	url string
	end func() error
	err error
}

// URL returns the server's url. If the server did not start, the test ends as inconclusive.
func (s *Server) URL(t testing.TB) string {
	t.Helper()
	if given := os.Getenv(s.Env); s.Env != "" && given != "" {
		return given
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.url == "" && s.err == nil { // still so after a test that was skipped here
		s.url, s.end, s.err = s.Start(t)
	}
	if s.err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", s.err)
	}
	return s.url
}

// Run runs the tests of a package, ends the server, and returns the exit code.
func (s *Server) Run(m *testing.M) int {
	code := m.Run()
	if s.end != nil {
		if err := s.end(); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = max(code, 1)
		}
	}
	return code
}
