package runscmd

import (
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core/store"
)

func TestCrashedRun(t *testing.T) {
	h := cmdtest.NewHistory(t, store.KindLease)
	h.Run("j", "0 4 * * * UTC", "5 04:00", 0, 0) // never finishes
	d, err := h.Describe(t.Context())
	if err != nil {
		t.Fatal(err)
	}

	for _, c := range []struct {
		name, now string
		json      bool
		want      string // a regular expression
	}{
		{"history while the lease lasts", "5 04:10", false, `scheduled +running`},
		{"history", "5 09:00", false, `scheduled +crashed`},
		{"unfinished runs", "5 09:00", false, `1 +a +crashed\n`},
		{"outlook", "5 09:00", false, `ends a crashed run instead if no attempt is left, or if a newer slot can run`},
		{"outlook under a pause", "5 09:00", false, `While a job is paused, its scheduled runs are not restarted`},
		{"remedy", "5 09:00", false, `add your -store to:\n  anarchon close -namespace ops j\n`},
		{"JSON keeps the stored status", "5 09:00", true, `"status":"running"`},
	} {
		h.Clock.Set(store.Time(cmdtest.At(t, c.now)))
		var out strings.Builder
		o := runsOptions{jobs: []string{"j"}, limit: 20, loc: time.UTC, json: c.json, namespace: "ops", sameStore: ", add your -store to"}
		if err := o.show(t.Context(), &out, h, d); err != nil {
			t.Fatal(err)
		}

		if !regexp.MustCompile(c.want).MatchString(out.String()) {
			t.Errorf("%s: the output does not match %q:\n%s", c.name, c.want, &out)
		}
	}
}
