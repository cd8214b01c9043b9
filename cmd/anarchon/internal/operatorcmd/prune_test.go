package operatorcmd

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/stores/wrap"
)

func TestPruneShowsThePlanAndDeletesOnlyThat(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		old := []string{"r/1", "r/2", "r/3", "r/4", "r/5", "r/6", "r/7", "other"}
		s := storeWithDefinitions(t, append(old, "r/live", "r/young")...)
		for _, jobs := range [][]string{old, {"r/young"}} {
			if err := (operator.Operator{Store: s}).Forget(t.Context(), jobs...); err != nil {
				t.Fatal(err)
			}
			time.Sleep(time.Hour)
		}

		patterns := []string{"r/*"}
		const age = 90 * time.Minute // the old jobs were forgotten two hours ago, and r/young one
		o, out, errs := newTestOperator(t, s)

		// The user sees the plan on a terminal, and declines.
		confirmAfter(t, o, func() {})
		o.cmd.SetIn(strings.NewReader("n\n"))
		const plan = "Will delete 7 jobs: r/1, r/2, r/3, r/4, r/5 and 2 more\n" +
			"Will keep 1 job (forgotten within -older-than): r/young\nWill keep 1 job (not forgotten): r/live\n" +
			"Permanently delete 7 jobs from the namespace? [y/N] "
		if err := o.prune(t.Context(), patterns, age); !errors.Is(err, errDeclined) || errs.String() != plan {
			t.Errorf("got %q, %v; want %q and errDeclined", errs, err, plan)
		}

		confirmAfter(t, o, func() { time.Sleep(time.Hour) }) // r/young becomes old enough
		wantOutput(t, o.prune(t.Context(), patterns, age), out, "Deleted 7 jobs: r/1", "Kept 1 job (forgotten within -older-than): r/young")

		// The next prune deletes r/young, and the one after it nothing.
		o.json = true
		o.yes = true
		const kept = `{"kept":{"job":"r/live","reason":"not-forgotten"}}` + "\n"
		for _, want := range []string{kept + `{"pruned":{"job":"r/young"}}` + "\n", kept} {
			out.Reset()
			if err := o.prune(t.Context(), patterns, age); err != nil || out.String() != want {
				t.Errorf("with -json: got %q, %v; want %q", out, err, want)
			}
		}
		wantOutput(t, o.prune(t.Context(), []string{"r/1"}, age), errs, "no job in the namespace matches r/1")
	})
}

func TestPruneByNameReadsOnlyTheNamedJobs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := storeWithDefinitions(t, "a", "a/2", "m", "z")
		if err := (operator.Operator{Store: s}).Forget(t.Context(), "a", "a/2", "m"); err != nil {
			t.Fatal(err)
		}
		if _, err := handOverRun(t, s, "unregistered"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)

		listings := 0
		counted := wrap.Observe(s, func(_ context.Context, _ time.Time, request, _ any, _ error) {
			jobs, isJobs := request.(store.JobsRequest)
			records, isRecords := request.(store.GetControlRequest)
			if (isJobs && len(jobs.Jobs) == 0) || (isRecords && len(records.Keys) == 0) {
				listings++
			}
		})

		o, out, _ := newTestOperator(t, counted)
		err := o.prune(t.Context(), []string{"z", "a", "unregistered", "a", "unknown"}, time.Minute)
		wantOutput(t, err, out, "Deleted 1 job: a\n", "Kept 2 jobs (not forgotten): z, unregistered\n")
		if listings != 0 {
			t.Errorf("%d listings, want 0", listings)
		}
	})
}

func TestPruneSaysWhatToUpdate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s := &wrap.Store{To: storeWithDefinitions(t, "j"), By: func(ctx context.Context, request any, call func(context.Context) (any, error)) (any, error) {
			if _, prunes := request.(store.PruneRequest); prunes {
				return nil, store.ErrUnsupported
			}
			return call(ctx)
		}}
		if err := (operator.Operator{Store: s}).Forget(t.Context(), "j"); err != nil {
			t.Fatal(err)
		}
		time.Sleep(time.Hour)

		o, out, _ := newTestOperator(t, s)
		err := o.prune(t.Context(), []string{"j"}, 0)
		if !errors.Is(err, store.ErrUnsupported) {
			t.Errorf("err = %v, want ErrUnsupported", err)
		}
		if out.Len() > 0 {
			t.Errorf("output = %q, want none", out)
		}
	})
}

func TestSelectionOfPatterns(t *testing.T) {
	for patterns, want := range map[string]string{"a/*/x": "a/", "a/b a/c*": "a/", "ä* ö*": "", "ab *b": ""} {
		if got := selectionOf(strings.Fields(patterns)).Prefix; got != want {
			t.Errorf("prefix of %q = %q, want %q", patterns, got, want)
		}
	}

	selection := selectionOf([]string{"a", "b*x"})
	for job, want := range map[string]bool{"a": true, "b/x": true, "ab": false} {
		if got := selection.Match(job); got != want {
			t.Errorf("Match(%q) = %v, want %v", job, got, want)
		}
	}
}
