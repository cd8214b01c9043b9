package backendtest

import (
	"fmt"
	"os"
	"sync"
	"testing"

	"github.com/anarchon-go/anarchon/internal/harness/inconclusive"
)

// Server is a server that the tests of a package share. It starts on the first call to URL, and
// stops after the last test.
type Server struct {
	// Env optionally names an environment variable. If the variable is set, it holds the URL of an
	// existing server, and Start is not called.
	Env string
	// Start starts a server and returns its URL and a function that stops it. It may skip the test.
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
	if s.url == "" && s.err == nil { // also true if Start skipped an earlier test
		s.url, s.end, s.err = s.Start(t)
	}
	if s.err != nil {
		inconclusive.Fatalf(t, "the server did not start: %v", s.err)
	}
	return s.url
}

// Run runs the tests of a package, stops the server, and returns the exit code.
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
