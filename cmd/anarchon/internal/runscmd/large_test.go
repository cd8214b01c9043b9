package runscmd

import (
	"bytes"
	"context"
	"fmt"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

// There is one recurring job more than maxHistories, and a one-off job. The state of nightly shows that
// day 5 did not run, but only its history shows the same of day 3.
func TestLongListReadsHistoriesOnlyWithOverview(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := cmdtest.NewHistory(t, store.KindLease)
		for _, day := range []string{"1", "2", "4"} {
			h.Run("nightly", "30 2 * * * UTC", day+" 02:30", time.Minute, store.OutcomeSuccess)
		}
		h.Run("reminder", core.At(store.Time(cmdtest.At(t, "4 02:30"))).String(), "4 02:30", time.Minute, store.OutcomeSuccess)
		for i := range maxHistories {
			h.Run(fmt.Sprint("digest/", i), "30 2 * * * UTC", "4 02:30", time.Minute, store.OutcomeSuccess)
		}
		h.Clock.Set(store.Time(cmdtest.At(t, "5 06:00")))

		d, err := h.Describe(t.Context())
		if err != nil {
			t.Fatal(err)
		}

		for overviewOnly, wantReads := range map[bool]int64{false: 0, true: maxHistories + 1} {
			var reads atomic.Int64
			slow := wrap.Observe(h, func(_ context.Context, _ time.Time, request, _ any, _ error) {
				if _, isHistory := request.(store.HistoryRequest); isHistory {
					reads.Add(1)
					time.Sleep(20 * time.Millisecond)
				}
			})

			var out, progress bytes.Buffer
			o := runsOptions{limit: 20, loc: time.UTC, overviewOnly: overviewOnly, progress: &progress}
			if err := o.show(t.Context(), &out, slow, d); err != nil {
				t.Fatal(err)
			}
			if got := reads.Load(); got != wantReads {
				t.Errorf("-overview=%t: read %d histories, want %d", overviewOnly, got, wantReads)
			}
			if strings.Contains(progress.String(), " of 5002 jobs are read") != overviewOnly {
				t.Errorf("-overview=%t: the progress is %q, want a count only with -overview", overviewOnly, &progress)
			}
			for text, want := range map[string]bool{"not run: 2027-03-05": true, "not run: 2027-03-03": overviewOnly, "use -overview": !overviewOnly} {
				if strings.Contains(out.String(), text) != want {
					t.Errorf("-overview=%t: the output contains %q: %t, want %t", overviewOnly, text, !want, want)
				}
			}
		}
	})
}
