package recipes

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/coretest"
	"github.com/anarchon-go/anarchon/core/store"
)

func TestShowJobs(t *testing.T) {
	s, err := core.New(coretest.NewStore(store.KindLease), core.Options{})
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Add(sideBySide(func(_ context.Context, _ core.Run) error { return nil })); err != nil {
		t.Fatal(err)
	}

	mux := http.NewServeMux()
	showJobs(mux, s, func(r *http.Request) (string, bool) {
		user, _, _ := r.BasicAuth()
		return user, user == "kim"
	})

	for _, c := range []struct {
		user         string
		sees, pauses bool
	}{{"kim", true, true}, {"lee", true, false}, {"", false, false}} {
		r, w := httptest.NewRequest("GET", "/admin/jobs/", nil), httptest.NewRecorder()
		if c.user != "" {
			r.SetBasicAuth(c.user, "")
		}
		mux.ServeHTTP(w, r)

		text := w.Body.String()
		if sees := strings.Contains(text, "probe"); sees != c.sees {
			t.Errorf("user %q sees the job: %v, want %v; status %d\n%s", c.user, sees, c.sees, w.Code, text)
		}
		if pauses := strings.Contains(text, "Pause all"); pauses != c.pauses {
			t.Errorf("user %q can pause: %v, want %v; status %d\n%s", c.user, pauses, c.pauses, w.Code, text)
		}
	}
}
