package hostprog

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// Job is a job whose handler only sleeps.
type Job struct {
	Name    string
	Every   time.Duration
	Takes   time.Duration // how long a run lasts
	Overlap string        // "skip" or "allow"
	Ignores bool          // the handler ignores its context
	Cancels bool          // cancel the handler if the lease cannot be renewed in time
	First   int64         // the first slot in Unix milliseconds; 0 means endless slots aligned to the epoch
	Count   int           // number of slots starting at First; 0 means unlimited

	Attempts int // core's MaxAttempts; 0 selects the default
}

// jobKeys are the settings that ParseJob knows.
var jobKeys = []string{"every", "takes", "overlap", "ignores", "first"}

// ParseJob parses a job from a command-line argument such as
// "name,every=3s,takes=7s,overlap=allow,ignores=true,first=2026-01-02T15:04:05Z". Without first,
// the slots are aligned to the epoch.
func ParseJob(text string) (Job, error) {
	name, rest, _ := strings.Cut(text, ",")
	j := Job{Name: name, Every: 10 * time.Second, Takes: time.Second, Overlap: "skip"}
	if name == "" {
		return j, fmt.Errorf("job %q has no name; write NAME,every=10s,takes=1s", text)
	}

	for setting := range strings.SplitSeq(rest, ",") {
		if setting == "" {
			continue
		}

		key, value, ok := strings.Cut(setting, "=")
		if !ok || !slices.Contains(jobKeys, key) {
			return j, fmt.Errorf("job %q: %q is not a setting; valid settings are %s", name, setting, strings.Join(jobKeys, "=, ")+"=")
		}

		var err error
		switch key {
		case "every":
			j.Every, err = time.ParseDuration(value)
			if err == nil && j.Every < time.Second {
				err = errors.New("it must be at least 1s")
			}
		case "takes":
			j.Takes, err = time.ParseDuration(value)
		case "overlap":
			j.Overlap = value
			if value != "skip" && value != "allow" {
				err = errors.New("it must be skip or allow")
			}
		case "ignores":
			j.Ignores, err = strconv.ParseBool(value)
		case "first":
			var at time.Time
			at, err = time.Parse(time.RFC3339Nano, value)
			j.First = at.UnixMilli()
		}
		if err != nil {
			return j, fmt.Errorf("job %q: %s is %q: %w", name, key, value, err)
		}
	}
	return j, nil
}

// String formats the job for ParseJob. It omits Cancels, Count and Attempts, which have no
// command-line form.
func (j Job) String() string {
	text := fmt.Sprintf("%s,every=%v,takes=%v,overlap=%s", j.Name, j.Every, j.Takes, j.Overlap)
	if j.Ignores {
		text += ",ignores=true"
	}
	if j.First != 0 {
		text += ",first=" + time.UnixMilli(j.First).UTC().Format(time.RFC3339Nano)
	}
	return text
}

// coreJob converts j to a core.Job.
func (j Job) coreJob(w *writer) core.Job {
	c := core.Job{
		Name:     j.Name,
		Schedule: core.Every(j.Every),
		Handler:  func(ctx context.Context, run core.Run) error { return j.run(ctx, run, w) },
		Timing:   core.Timing{Overlap: core.OverlapSkip, MaxAttempts: j.Attempts},
	}
	if j.First != 0 {
		c.Schedule = Series{First: j.First, Every: j.Every, Count: j.Count}
	}
	if j.Overlap == "allow" {
		c.Timing.Overlap = core.OverlapAllow
	}
	if j.Cancels {
		c.OnUnconfirmed = core.CancelHandler
	}
	return c
}

// run sleeps for j.Takes. It writes a Line when its context is canceled and when it returns.
func (j Job) run(ctx context.Context, run core.Run, w *writer) error {
	report := func(what string, cause error) {
		l := Line{What: what}
		l.setRun(run)
		l.setError(cause)
		w.write(l)
	}

	defer report("returned", nil)
	stop := context.AfterFunc(ctx, func() { report("cancelled", context.Cause(ctx)) })
	defer stop()

	if j.Ignores {
		time.Sleep(j.Takes)
		return nil
	}
	return wait.For(ctx, j.Takes)
}
