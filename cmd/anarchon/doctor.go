package main

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/jobsfile"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/emptystore"
)

func doctorCommand() *cobra.Command {
	var flags judgeFlags
	cmd := &cobra.Command{
		Use:   "doctor",
		Short: "Is this store, so configured, safe, and for these jobs?",
		Long: `Opens a store, and shows what the plugin found there: settings that matter, warnings,
format, how long it remembers, how far its clock is from this machine's, and unfinished
runs that nobody takes over. With -jobs it judges each job of a file by the timing
rules that core applies when a job is added, and by how far the clocks are apart.
` + aJobsFile + `
It claims nothing and creates nothing: on a server that no service has used yet, it
evaluates the store that a service would create. What a store really remembers is
measured by anarchon certify.

Exit code 0: fit; 1: a job can't run there, no instance can start, or the file is missing;
3: no answer, since the store was not reached.`,
		Example: `  anarchon doctor -plugin postgres -config url=@/run/secrets/db -jobs jobs.yaml
  anarchon doctor -config path=jobs.db`,
		Args: cli.NoArguments,
	}
	flags.add(cmd)
	return reporting(cmd, func(ctx context.Context, _ []string) (report, error) {
		s, err := flags.openReadOnly(ctx)
		if err != nil {
			return nil, noAnswer(err)
		}
		defer s.Close()
		r, err := examine(ctx, s.Client, s.about, flags.jobs)
		if err != nil {
			return nil, noAnswer(err)
		}
		return r, r.verdict()
	})
}

// examination is what doctor found.
type examination struct {
	Namespace string      `json:"namespace"`
	Store     storeReport `json:"store"`
	// ClockAhead is how far the store's clock is ahead of this machine's, at the
	// middle of a call that took RoundTrip; null where it can't be told.
	ClockAhead *float64     `json:"clockAheadSeconds"`
	RoundTrip  float64      `json:"roundTripSeconds"`
	ClockBack  *clockBack   `json:"clockWentBack"` // null if no grant lies in the store's future
	Abandoned  []string     `json:"abandoned"`     // unfinished runs without a lease
	CantStart  []string     `json:"cantStart"`     // why an instance with the same options is refused
	Jobs       []jobVerdict `json:"jobs"`

	RoundTripNanoseconds time.Duration `json:"roundTripNanoseconds"` // RoundTrip in the first release's format

	empty bool // no service has used the store yet
}

func examine(ctx context.Context, plugin store.Store, d store.Description, jobs []jobsfile.Job) (examination, error) {
	r := examination{
		Namespace: settingOf(d, "namespace"), Store: reportOf(d), Abandoned: []string{}, CantStart: append([]string{}, thatForbid(d.Warnings)...), Jobs: []jobVerdict{},
		empty: emptystore.Is(d),
	}
	if d.Kind == store.KindLease {
		sent := time.Now()
		ans, err := plugin.Unfinished(ctx, store.UnfinishedRequest{})
		if err != nil {
			return r, err
		}
		took := time.Since(sent)
		r.RoundTrip, r.RoundTripNanoseconds = took.Seconds(), took
		if ans.Now != 0 {
			r.ClockAhead = new(time.UnixMilli(ans.Now).Sub(sent.Add(took / 2)).Seconds())
		}
		r.Store.Unfinished = new(len(ans.Runs))
		for _, u := range ans.Runs {
			if u.Left == 0 {
				r.Abandoned = append(r.Abandoned, fmt.Sprintf("%s, slot %s, attempt %d, last held by %s", plain(u.Job), when(u.Slot, time.UTC), u.Attempt, plain(u.Holder)))
			}
		}
		if r.ClockBack, err = clockWentBack(ctx, plugin); err != nil {
			return r, err
		}
	}
	for _, j := range jobsfile.Judge(jobs, d) {
		v := verdictOf(j)
		if r.ClockAhead != nil {
			if fault := clockFault(time.Duration(*r.ClockAhead*float64(time.Second)), j); fault != "" {
				v.OK, v.Faults = false, append(v.Faults, fault)
			}
		}
		r.Jobs = append(r.Jobs, v)
	}
	return r, nil
}

// tolerance is how much a store grants to clocks that are apart, beyond max late, and at
// most how early a claim may be on its clock: at most half the smallest gap, too.
const tolerance = 10 * time.Second

// clockFault says what becomes of a job where the store's clock is ahead of this machine's,
// or behind it: the store judges by its own clock if a claim is late or early, and a run
// is skipped if it is so on every instance.
func clockFault(ahead time.Duration, j jobsfile.Judgement) string {
	const remedy = "set both clocks by NTP, and see that it runs"
	late, early := j.Timing.MaxLate+tolerance, max(j.Timing.MaxLate, min(tolerance, j.Gap/2))
	switch {
	case ahead > late-j.Timing.Jitter:
		return fmt.Sprintf("the store's clock is %s ahead of this machine's: it refuses claims that are more than %s late by its own, so runs are skipped; %s",
			store.FormatDuration(ahead.Round(time.Millisecond)), store.FormatDuration(late), remedy)
	case -ahead > early:
		return fmt.Sprintf("the store's clock is %s behind this machine's: it refuses claims as too early until max late (%s) is over, so runs are skipped; %s",
			store.FormatDuration(-ahead.Round(time.Millisecond)), store.FormatDuration(j.Timing.MaxLate), remedy)
	}
	return ""
}

func settingOf(d store.Description, name string) string {
	for _, s := range d.Settings {
		if s.Name == name {
			return s.Value
		}
	}
	return ""
}

// verdict is nil if instances can start and no job is refused.
func (r examination) verdict() error {
	if len(r.CantStart) > 0 {
		return fmt.Errorf("no instance with these options can start on this store: %s", strings.Join(r.CantStart, "; "))
	}
	return refusedJobs("", r.Jobs)
}

func (r examination) print(out io.Writer) {
	t := r.Store.table()
	if r.ClockAhead != nil {
		side := "ahead of"
		ahead := time.Duration(*r.ClockAhead * float64(time.Second)).Round(time.Millisecond)
		if ahead < 0 {
			side, ahead = "behind", -ahead
		}
		t.row("  store's clock", fmt.Sprintf("%v %s this machine's (a call took %v)", store.FormatDuration(ahead), side, time.Duration(r.RoundTrip*float64(time.Second)).Round(10*time.Microsecond)))
		if ahead > time.Second {
			t.row("  warning", "clocks more than a second apart shift who wins, and more than 10 s cost runs: see that NTP runs on both")
		}
	}
	if r.ClockBack != nil {
		t.row("  warning", r.ClockBack)
	}
	for _, a := range r.Abandoned {
		t.row("  waits for a takeover", a)
	}
	t.print(out)
	if r.empty {
		fmt.Fprintln(out, "\n"+emptyStoreNote)
	}
	if len(r.Abandoned) > 0 {
		fmt.Fprintln(out, "\nAn instance that knows the job takes such a run over within a lease. If none does,\nthe job was renamed or removed, or no instance runs. To end the run: anarchon close JOB")
	}
	if len(r.Jobs) == 0 {
		if len(r.CantStart) == 0 { // which the verdict says
			fmt.Fprintln(out, "\nThe store can be used. With -jobs FILE your jobs are judged as well.")
		}
		return
	}
	fmt.Fprintln(out)
	t = newTable("job", "schedule", "smallest gap", "must be remembered", "verdict")
	for _, j := range r.Jobs {
		t.row(cell(j.Name, 50), cell(j.Schedule, 40), seconds(j.Gap), seconds(j.Need), j.word("ok"))
	}
	t.print(out)
	for _, j := range r.Jobs {
		j.printFindings(out, nil)
	}
}
