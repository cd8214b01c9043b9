package status

import (
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

func TestErrorsNeedAVisitor(t *testing.T) {
	// A handler's error may begin like a text that anarchon writes.
	for _, prefix := range []string{"", control.NotRetried, control.StoppedBy, control.ClosedBy} {
		atNoon(t, func(t *testing.T) {
			h := newHistory(t)
			now := time.Now()
			h.run(run{job: "report", schedule: "0 11 * * * UTC", slot: now.Add(-time.Hour).Truncate(time.Hour),
				on: "a", took: time.Second, outcome: store.OutcomeFailed, text: prefix + "bad token t0ken"})
			h.clock.Set(now)

			anonymous := pageOf(t, h.Store, Options{})
			withLogin := pageOf(t, h.Store, Options{Visitor: onlooker})
			for _, view := range []string{"", "?show=look", "?job=report", "?format=json", "?format=json&job=report"} {
				wantText(t, get(t, withLogin, view), "t0ken")
				wantText(t, get(t, anonymous, view), "report", "failed", "this page has no login")
				wantNoText(t, get(t, anonymous, view), "t0ken")
			}

			for _, search := range []string{"?q=t0ken", "?format=json&q=t0ken"} {
				wantText(t, get(t, withLogin, search), "0 11 * * *")
				if page := get(t, anonymous, search); strings.Contains(page, "0 11 * * *") {
					t.Errorf("%s finds the job by its hidden error:\n%s", search, page)
				}
			}
		})
	}
}

func TestHiddenErrorKeepsItsMeaning(t *testing.T) {
	for _, test := range []struct {
		status       store.Status
		stored, want string
	}{
		{store.StatusSuccess, "", ""},
		{store.StatusFailed, control.NotRetried + "t0ken", control.NotRetried + hiddenError},
		{store.StatusInterrupted, "t0ken", hiddenError},
		{store.StatusInterrupted, "stopped by kim: too slow", "stopped by kim: too slow"},
		{store.StatusInterrupted, "closed by kim", "closed by kim"},
	} {
		a := store.Attempt{Status: test.status, Error: test.stored}
		hideError(&a)
		if a.Error != test.want {
			t.Errorf("%q became %q, want %q", test.stored, a.Error, test.want)
		}
	}
}
