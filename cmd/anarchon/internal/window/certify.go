package window

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/jobsfile"
	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
)

// Report holds the measurements of a store's memory window and the resulting verdict for each job.
type Report struct {
	// Declared is the memory window of the store as the user configured it. Counts is measured
	// against it.
	Declared store.Memory
	// Measured is the memory window that Ages is measured against: either Declared, or a shorter
	// window whose result also applies to Declared.
	Measured store.Memory
	Ages     []Sample
	Counts   []Sample
	// Running holds the samples of a job that kept running for longer than Measured.Window. It is
	// empty if the memory window has no limit by age.
	Running []Sample
	// Configured holds the samples by age of the store as the user configured it. It is empty unless
	// Ages is measured against a shorter window.
	Configured []Sample
	// RefusesLate reports that the store refused a late claim. It is false for a store without a
	// clock, where only the instances check MaxLate.
	RefusesLate bool
	// Lies describes each way in which the store remembers or refuses less than it declares.
	Lies []string
	// FurtherLies describes the later samples that show one of Lies again.
	FurtherLies []string
	Jobs        []jobsfile.Judgement
}

// AllLies returns Lies and FurtherLies. It never returns nil.
func (r Report) AllLies() []string {
	return append([]string{}, slices.Concat(r.Lies, r.FurtherLies)...)
}

// addViolations records violations of one kind, each followed by note.
func (r *Report) addViolations(violations []string, note string) {
	for i, v := range violations {
		if i == 0 {
			r.Lies = append(r.Lies, v+note)
		} else {
			r.FurtherLies = append(r.FurtherLies, v+note)
		}
	}
}

// Scaled reports whether a shorter memory window was measured in place of the declared one.
func (r Report) Scaled() bool { return r.Declared != r.Measured }

// OK reports whether the store remembers as much as it declares and every job is safe to run on it.
func (r Report) OK() bool {
	for _, j := range r.Jobs {
		if !j.OK() {
			return false
		}
	}
	return len(r.Lies) == 0
}

// foreverTestAge and foreverTestRuns are the greatest age and run count that are tested when a
// store declares no limit.
const (
	foreverTestAge  = 5 * time.Second
	foreverTestRuns = 200
)

// maxNeedTestAge bounds the wait for the age that the jobs need, unless Probe.Full is set. It covers
// the default timing, which needs 82 s.
const maxNeedTestAge = 90 * time.Second

// nearlyExpiredPercent is the greatest age that is tested within a memory window, in percent of the
// window.
const nearlyExpiredPercent = 98

// Certify measures whether p's store has the memory window that d declares, and validates the jobs'
// timings against d. If short is not nil, the measurement by age uses short, to save time.
// A claim-only store is also observed as configured for as long as the jobs need; see [Probe.Full].
// Without jobs, it is observed for as long as a job with the default timing needs.
//
// Certify neither restarts the server nor fills it to capacity, so it cannot detect a store that
// loses claims in those cases. A restart during the measurement looks like a fault of the store, so
// Certify measures again after a fault, which can double its duration. It returns an error instead
// of a verdict if the fault does not recur, or if too few samples fall within the memory window.
func Certify(ctx context.Context, p Probe, d store.Description, short *Short, jobs []jobsfile.Job) (Report, error) {
	r := Report{Declared: d.Memory, Measured: d.Memory}
	if d.Memory.IsZero() {
		return r, fmt.Errorf("the plugin declares no memory window, so the scheduler would reject every job; report this to the plugin's author")
	}

	if short != nil {
		r.Measured = short.Memory
	}
	r.Jobs = jobsfile.Judge(jobs, d)

	var err error
	if d.Clock == store.ClockStore {
		if r.RefusesLate, err = p.refusesLate(ctx); err != nil {
			return r, err
		}
		if !r.RefusesLate {
			lie := fmt.Sprintf("the plugin declares a clock, but did not refuse a claim that was %v late with a MaxLate of 0; "+
				"a delayed claim could win a slot that the store has forgotten", lateBy)
			r.Lies = append(r.Lies, lie)
		}
	}
	grantsLate := len(r.Lies) > 0

	r, err = p.measure(ctx, d, short, r)
	var full *FullError
	if errors.As(err, &full) || isStartRefused(err) {
		r.Lies = append(r.Lies, err.Error())
	} else if err != nil {
		return r, fmt.Errorf("the measurement was interrupted: %w", err)
	}

	switch {
	case grantsLate: // no restart explains that fault
		return r, nil
	case full != nil:
		return r, p.ageProbe(short, r).confirmFull(ctx, full.Err)
	case len(r.Lies) > 0:
		return r, p.confirmFault(ctx, d, short, r)
	}
	return r, r.checkCoverage()
}

// ageProbe returns the probe that measures by age, with the load of r's jobs.
func (p Probe) ageProbe(short *Short, r Report) Probe {
	if short != nil {
		p = short.Probe
	}
	if p.Load == nil {
		p.Load = fillerLoad(r.Jobs, r.Declared.Window)
	}
	return p
}

// measure takes all samples once, and returns r with the samples and their violations.
func (p Probe) measure(ctx context.Context, d store.Description, short *Short, r Report) (Report, error) {
	var err error
	if r.Counts, err = p.ByCount(ctx, sampleCounts(r.Declared)); err != nil {
		return r, err
	}

	// A window that is measured as declared takes longer than any valid job needs anyway.
	need := neededAge(r.Jobs, d)
	measuresWindow := short == nil && d.Memory.Window > 0
	if !measuresWindow && !p.Full {
		need = min(need, maxNeedTestAge)
	}
	if p.Brief {
		need = 0
	}

	ages := sampleAges(r.Measured)
	slot := time.Now().UnixMilli()

	// If the ages are measured with the shorter window, run two slots in the store as configured
	// now, and claim them again afterwards. Otherwise the needed age is just one more sample.
	var neighbour, needed claimCall
	if short != nil {
		if neighbour, err = p.run(ctx, p.jobName("neighbour", 0), slot); err != nil {
			return r, err
		}
		if needed, err = p.run(ctx, p.jobName("needed", 0), slot); err != nil {
			return r, err
		}
	} else if need > 0 {
		ages = append(ages, need)
		slices.Sort(ages)
		ages = slices.Compact(ages)
	}

	if p.OnObserve != nil {
		length := max(need, slices.Max(ages), runningWindows*r.Measured.Window)
		p.OnObserve(time.Now().Add(length))
	}
	if r.Ages, r.Running, err = p.ageProbe(short, r).measureAges(ctx, r.Measured, ages); err != nil {
		return r, err
	}
	tooShort := ageViolations("a slot", r.Measured, r.Ages)
	r.addViolations(tooShort, short.note())
	r.addViolations(ageViolations("a slot of a job that kept running", r.Measured, r.Running), short.note())
	r.addViolations(countViolations(r.Declared, r.Counts), "")
	if short == nil {
		return r, nil
	}

	// The neighbour has the declared window, so it must outlive the sweeps of the shorter window.
	s, err := p.reclaim(ctx, p.jobName("neighbour", 0), slot, neighbour, time.Now())
	if err != nil {
		return r, err
	}
	r.Configured = []Sample{s}
	for _, v := range ageViolations("a slot", r.Declared, r.Configured) {
		if len(tooShort) == 0 {
			v += "; either the expiry is too short, " +
				"or the backend applied the shorter window of the test to the claims of all namespaces, " +
				"including those of your service"
		}
		r.Lies = append(r.Lies, v)
	}
	if len(r.Lies) > 0 || need <= s.AtLeast {
		return r, nil
	}

	// The shorter window cannot show an expiry that is too short only for the declared window.
	if s, err = p.reclaimAtAge(ctx, p.jobName("needed", 0), slot, needed, need); err != nil {
		return r, err
	}
	r.Configured = append(r.Configured, s)
	r.Lies = ageViolations("a slot", r.Declared, []Sample{s})
	return r, nil
}

// neededAge returns how long the store must remember a slot for all valid jobs. Without jobs, it
// returns what the default timing needs, or nearly the declared window if that is shorter. It
// returns 0 for a lease store, whose grants do not expire.
func neededAge(jobs []jobsfile.Judgement, d store.Description) (need time.Duration) {
	if d.Kind != store.KindClaimOnly {
		return 0
	}

	if len(jobs) == 0 {
		need = jobsfile.Judge([]jobsfile.Job{{Schedule: core.Every(time.Hour)}}, d)[0].Need
		if d.Memory.Window > 0 {
			need = min(need, d.Memory.Window*nearlyExpiredPercent/100)
		}
	}

	for _, j := range jobs {
		if j.OK() {
			need = max(need, j.Need)
		}
	}
	return need
}

// measureAges samples new jobs and a running job concurrently, so that filling the store does not
// delay the running job. An error of the new jobs takes precedence, because it can be a FullError.
func (p Probe) measureAges(ctx context.Context, m store.Memory, at []time.Duration) (ages, running []Sample, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()

	var runningJob errgroup.Group
	status := runningUntil(time.Now().Add(runningWindows * m.Window))
	hasWindow := !m.Forever && m.Window > 0
	if hasWindow {
		runningJob.Go(func() (err error) {
			running, err = p.whileRunning(ctx, m)
			return err
		})
	}

	if ages, err = p.ByAge(ctx, at); err != nil {
		cancel()
	} else if hasWindow {
		p.reportProgress("%s", status())
	}
	runningErr := p.await(status, runningJob.Wait)
	return ages, running, cmp.Or(err, runningErr)
}

// maxFillerRuns limits the runs that are claimed to fill a store, because each claim takes time.
const maxFillerRuns = 5_000

// fillerLoad returns, for each job, the number of runs in twice the time that the store must
// remember a run. The time is doubled because some plugins read that far back at startup. Without
// jobs, the load is 1,000 runs.
func fillerLoad(jobs []jobsfile.Judgement, window time.Duration) []int {
	if len(jobs) == 0 {
		return slices.Repeat([]int{100}, 10)
	}

	load := make([]int, 0, len(jobs))
	left := maxFillerRuns
	for i, j := range jobs {
		wanted := int(2*max(window, j.Need)/j.Gap) + 1
		share := left / (len(jobs) - i)
		n := min(wanted, share)
		load = append(load, n)
		left -= n
	}
	return load
}

// Short is the store under test, configured with a shorter memory window so that it can be measured
// quickly.
type Short struct {
	Probe
	Memory store.Memory
	// Setting describes the change of the options, such as "window=6s instead of 1h". It may be empty.
	Setting string
}

// note returns the end of a fault that was found with s, because the user never set its window.
// s may be nil.
func (s *Short) note() string {
	if s == nil || s.Setting == "" {
		return ""
	}
	return " (tested with " + s.Setting + ")"
}

// sampleAges returns the ages at which m is tested. The ages extend beyond the declared window, to
// find where the store actually forgets.
func sampleAges(m store.Memory) (ages []time.Duration) {
	if m.Forever || m.Window == 0 {
		return []time.Duration{0, foreverTestAge / 2, foreverTestAge}
	}

	for _, percent := range []int{0, 25, 50, 75, 90, nearlyExpiredPercent, 110, 125, 150, 200} {
		ages = append(ages, m.Window*time.Duration(percent)/100)
	}
	return ages
}

// sampleCounts is like sampleAges for the number of newer runs.
func sampleCounts(m store.Memory) (counts []int) {
	if m.Forever || m.Runs == 0 {
		return []int{0, 1, foreverTestRuns / 2, foreverTestRuns}
	}

	for _, n := range []int{0, m.Runs / 2, m.Runs - 1, m.Runs + m.Runs/10, m.Runs + m.Runs/2, 2 * m.Runs} {
		counts = append(counts, max(0, n))
	}
	return counts
}

// A store may forget a slot that is older than Memory.Window or has Memory.Runs newer runs. The
// samples isolate the two limits: those by age have fewer newer runs than Memory.Runs, and those by
// count are recent.

func ageViolations(subject string, m store.Memory, ages []Sample) (out []string) {
	for _, s := range ages {
		withinAge := m.Forever || m.Window == 0 || s.AtMost <= m.Window
		if !s.Remembered && withinAge {
			out = append(out, fmt.Sprintf("%s was granted again after at most %v, but the declared memory window is %v",
				subject, s.AtMost.Round(time.Millisecond), m))
		}
	}
	return out
}

func countViolations(m store.Memory, counts []Sample) (out []string) {
	for _, s := range counts {
		withinAge := m.Forever || m.Window == 0 || s.AtMost <= m.Window
		withinRuns := m.Forever || m.Runs == 0 || s.Runs < m.Runs
		if !s.Remembered && withinAge && withinRuns {
			out = append(out, fmt.Sprintf("a slot was granted again after %d newer runs of its job, "+
				"but the declared memory window is %v", s.Runs, m))
		}
	}
	return out
}
