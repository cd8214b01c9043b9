package backendtest

import (
	"errors"
	"os"
	"testing"
)

const env = "ANARCHON_TEST_TESTSERVER_URL"

var (
	starts, ends int
	server       = Server{Env: env, Start: func(t testing.TB) (string, func() error, error) {
		starts++
		if starts == 1 {
			t.Skip("no engine")
		}
		stop := func() error {
			ends++
			return nil
		}
		return "there", stop, nil
	}}
)

func TestMain(m *testing.M) {
	if code := server.Run(m); code != 0 || ends != 1 {
		println("ended", ends, "times; want once")
		os.Exit(1)
	}
}

// If Start skips a test, the next test calls Start again.
func TestURL(t *testing.T) {
	t.Run("skips", func(t *testing.T) { server.URL(t) })
	for range 2 {
		if url := server.URL(t); url != "there" || starts != 2 {
			t.Errorf("URL = %q after %d starts; want \"there\" after 2, of which the first was skipped", url, starts)
		}
	}

	t.Setenv(env, "given")
	if url := server.URL(t); url != "given" {
		t.Errorf("%q; want the URL from the environment", url)
	}
}

// A server is stopped even if Start also returned an error.
func TestHalfStarted(t *testing.T) {
	ended := false
	s := Server{Start: func(testing.TB) (string, func() error, error) {
		stop := func() error {
			ended = true
			return nil
		}
		return "", stop, errors.New("no")
	}}

	t.Run("fails", func(t *testing.T) {
		defer func() { _ = recover() }()
		s.URL(fatal{TB: t})
	})

	if s.end == nil || s.end() != nil || !ended {
		t.Error("the stop function was not kept")
	}
}

// fatal turns Fatalf into a panic, so that a test can expect it without failing.
type fatal struct{ testing.TB }

func (fatal) Helper()               {}
func (fatal) Fatalf(string, ...any) { panic("fatal") }
