package recipes

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// windowBackend describes a claim-only store with a memory window of five minutes.
type windowBackend struct {
	storekit.Unimplemented
	openErr error
}

func (windowBackend) Info() storekit.Info { return storekit.Info{Name: "window", Version: "1.0.0"} }

func (b windowBackend) Configure(context.Context, storekit.Config) error { return b.openErr }

func (windowBackend) Describe(context.Context) (store.Description, error) {
	return store.Description{Kind: store.KindClaimOnly, Clock: store.ClockStore, Memory: store.Memory{Window: 5 * time.Minute}}, nil
}

func (b windowBackend) plugin() storekit.Plugin {
	return storekit.Plugin{InProcess: func(storekit.Env) storekit.Backend { return b }, StartWithoutStore: true}
}

func TestCheckJobsReportsEveryJobThatDoesNotFit(t *testing.T) {
	job := func(name string, maxLate time.Duration) core.Job {
		return core.Job{
			Name:     name,
			Schedule: core.Every(day),
			Handler:  func(context.Context, core.Run) error { return nil },
			Timing:   core.Timing{MaxLate: maxLate},
		}
	}
	config := windowBackend{}.plugin()
	options := core.Options{Timing: core.Timing{MaxLate: time.Hour}}
	fits := job("fits", time.Minute)

	must(t, checkJobs(t.Context(), config, options, []core.Job{fits}))

	err := checkJobs(t.Context(), config, options, []core.Job{job("explicit", time.Hour), job("inherited", 0), fits})
	if _, ok := errors.AsType[*core.RuleError](err); !ok {
		t.Fatalf("error = %v, want a RuleError", err)
	}
	for _, name := range []string{"explicit", "inherited"} {
		if !strings.Contains(err.Error(), name) {
			t.Errorf("error = %v, want it to name the job %q", err, name)
		}
	}
}

func TestCheckJobsFailsWithoutStore(t *testing.T) {
	config := windowBackend{openErr: store.ErrUnavailable}.plugin()
	if err := checkJobs(t.Context(), config, core.Options{}, nil); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("error = %v, want ErrUnavailable", err)
	}
}
