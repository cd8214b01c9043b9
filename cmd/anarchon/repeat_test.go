//go:build unix

package main

import (
	"context"
	"fmt"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/cron"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/jobs/control"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/testerr"
	"github.com/anarchon-go/anarchon/internal/testkit/tier"
	"github.com/anarchon-go/anarchon/storekit"
)

const (
	payoutJob       = `-pay 'out' "$HOME" *; €`
	payoutNamespace = "billing-eu"
	payoutCustomers = 10
)

// payouts is a service whose job pays each customer once per idempotency key.
type payouts struct {
	plugin string // the executable
	path   string // of the SQLite file
	client *storekit.Client

	mu       sync.Mutex
	payments map[string]bool // by idempotency key
}

func newPayouts(t *testing.T) *payouts {
	plugin, err := sqlitePlugin()
	if err != nil {
		t.Fatal(err)
	}

	p := &payouts{plugin: plugin, path: filepath.Join(t.TempDir(), "jobs.db"), payments: map[string]bool{}}
	config := map[string]any{"path": p.path, "namespace": payoutNamespace}
	if p.client, err = storekit.Open(t.Context(), storekit.Plugin{Path: plugin, Config: config}); err != nil {
		testerr.Fatal(t, err)
	}
	t.Cleanup(func() { p.client.Close() })
	return p
}

func paymentKey(slot int64, customer int) string { return fmt.Sprintf("payout/%d/%d", slot, customer) }

func (p *payouts) countPayments() int {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.payments)
}

// start starts an instance. If limit is below payoutCustomers, the handler hangs after that many
// customers, so that stop interrupts it.
func (p *payouts) start(t *testing.T, schedule core.Schedule, limit int) (stop func()) {
	payOut := func(ctx context.Context, run core.Run) error {
		for customer := range payoutCustomers {
			if customer == limit {
				<-ctx.Done()
				return context.Cause(ctx)
			}
			p.mu.Lock()
			p.payments[paymentKey(run.Slot, customer)] = true
			p.mu.Unlock()
		}
		return nil
	}

	s, err := core.New(p.client, core.Options{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		t.Fatal(err)
	}
	timing := core.Timing{MaxAttempts: 1, Lease: 4 * time.Second, Heartbeat: time.Second} // a short lease shortens the polls
	if err := s.Add(core.Job{Name: payoutJob, Schedule: schedule, Timing: timing, Handler: payOut}); err != nil {
		t.Fatal(err)
	}

	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { s.Run(ctx) })
	stop = func() {
		cancel()
		running.Wait()
	}
	t.Cleanup(stop)
	return stop
}

// awaitRegistration returns the job's control record once it has a definition.
func (p *payouts) awaitRegistration(t *testing.T) (record control.Versioned[control.Job]) {
	await.Until(t, "the job to be registered", func() bool {
		records, _ := operator.Read(t.Context(), p.client, payoutJob)
		record = records.Jobs[payoutJob]
		return record.Value.Definition != nil
	})
	return record
}

// shell runs a command line as an operator who has the store, and another namespace, in the environment.
func (p *payouts) shell(t *testing.T, line string) (code int, output string) {
	command, err := anarchon()
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.CommandContext(t.Context(), "/bin/sh", "-c", line)
	cmd.Env = append(os.Environ(), "PATH="+filepath.Dir(command)+":"+os.Getenv("PATH"), "ANARCHON_PLUGIN_DIR="+filepath.Dir(p.plugin),
		"ANARCHON_STORE=sqlite:"+p.path, "ANARCHON_NAMESPACE=other", "TZ=Europe/Athens")
	out, err := cmd.CombinedOutput()
	if cmd.ProcessState == nil {
		t.Fatal(err)
	}
	return cmd.ProcessState.ExitCode(), string(out)
}

// followCheck pastes the command that runs -check prints, and checks that each customer is then paid
// exactly once, for slot.
func (p *payouts) followCheck(t *testing.T, schedule core.Schedule, slot time.Time, state string) {
	const check = "anarchon runs -check -namespace " + payoutNamespace
	code, output := p.shell(t, check)
	wantExitCode(t, code, cli.ExitFailed, output)
	wantText(t, output, ": "+state+", slot ")
	wantNoText(t, output, p.path)
	printed := regexp.MustCompile(`(?m)^ +anarchon trigger .*$`).FindString(output)
	if printed == "" {
		t.Fatalf("runs -check printed no command:\n%s", output)
	}

	p.start(t, schedule, payoutCustomers)
	if code, output := p.shell(t, printed); code != cli.ExitOK {
		t.Fatalf("%s: exit code %d, want 0:\n%s", printed, code, output)
	}
	await.Until(t, "the run to succeed", func() bool {
		state, _, _ := operator.State(t.Context(), p.client, payoutJob)
		return state.Last.Status == store.StatusSuccess
	})

	code, output = p.shell(t, check)
	wantExitCode(t, code, cli.ExitOK, output)

	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.payments) != payoutCustomers {
		t.Errorf("%d payments to %d customers, want one each", len(p.payments), payoutCustomers)
	}
	for customer := range payoutCustomers {
		if key := paymentKey(slot.UnixMilli(), customer); !p.payments[key] {
			t.Errorf("no payment has the key %s", key)
		}
	}
}

func TestPrintedCommandCompletesDeadRun(t *testing.T) {
	t.Parallel()
	const paidBeforeDeath = 6
	p := newPayouts(t)
	slot := time.Now().Truncate(time.Second).Add(1250 * time.Millisecond)
	schedule := core.At(slot)

	stop := p.start(t, schedule, paidBeforeDeath)
	p.awaitRegistration(t)
	await.Until(t, "the first payments", func() bool { return p.countPayments() == paidBeforeDeath })
	stop()

	p.followCheck(t, schedule, slot, "interrupted")
}

// The log and the history show a re-run under its own time, which must not become a new idempotency key.
func TestTimeOfDeadRerunRepeatsOriginalSlot(t *testing.T) {
	tier.Nightly(t, "waits for three runs of real processes")
	t.Parallel()
	p := newPayouts(t)
	slot := time.Now().Truncate(time.Second).Add(1250 * time.Millisecond)
	schedule := core.At(slot)

	stop := p.start(t, schedule, 3)
	await.Until(t, "the first payments", func() bool { return p.countPayments() == 3 })
	stop()

	for _, limit := range []int{6, payoutCustomers} {
		state, _, err := operator.State(t.Context(), p.client, payoutJob)
		if err != nil {
			t.Fatal(err)
		}

		stop = p.start(t, schedule, limit)
		code, text := p.shell(t, output.RepeatCommand(payoutNamespace, payoutJob, state.Last.Slot))
		wantExitCode(t, code, cli.ExitOK, text)
		await.Until(t, "more payments", func() bool { return p.countPayments() >= limit })
		stop()
	}

	if got := p.countPayments(); got != payoutCustomers {
		t.Errorf("%d payments to %d customers, want one each", got, payoutCustomers)
	}
}

func TestPrintedCommandRunsMissedSlot(t *testing.T) {
	t.Parallel()
	p := newPayouts(t)
	slot := time.Now().UTC().Add(-10 * time.Hour).Truncate(time.Hour)
	schedule := cron.MustParse(fmt.Sprintf("0 %d * * *", slot.Hour()), time.UTC)

	stop := p.start(t, schedule, payoutCustomers)
	p.awaitRegistration(t)
	stop()

	// Date the registration back, as if the instance had stopped before the slot.
	record := p.awaitRegistration(t)
	record.Value.Definition.Since = slot.Add(-time.Hour).UnixMilli()
	write := store.PutControlRequest{Records: []store.ControlRecord{record.Encode(control.JobKey(payoutJob))}}
	if _, err := store.PutControl(t.Context(), p.client, write); err != nil {
		testerr.Fatal(t, err)
	}

	p.followCheck(t, schedule, slot, "missed")
}
