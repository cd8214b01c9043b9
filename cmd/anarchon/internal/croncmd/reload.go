package croncmd

import (
	"errors"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
)

// maxLoggedJobs bounds each list of jobs in the log line of a reload.
const maxLoggedJobs = 20

// checkRenames returns an error if a reload would move an unchanged command to another generated
// name. The command would lose its pause and history, and could receive those of another command.
func (s cronSource) checkRenames(previous, next []crontab.Job) error {
	// The first identity tells apart lines with equal commands. The second still recognizes a line
	// whose variables or schedule were edited.
	wholeLine := func(j crontab.Job) string { return fmt.Sprintf("%q %q %q %s", j.Command, j.User, j.Env, j.Schedule) }
	userAndCommand := func(j crontab.Job) string { return j.User + " " + j.Command }
	renames := findRenames(previous, next, wholeLine)
	for name, old := range findRenames(previous, next, userAndCommand) {
		if renames[name] == "" {
			renames[name] = old
		}
	}

	var errs []error
	for _, job := range next {
		if old := renames[job.Name]; old != "" && len(errs) < maxLoggedJobs {
			err := fmt.Errorf(`job %s would be renamed to %s and lose its pause and history; put "# anarchon: name=%[1]s" above the line`,
				old, job.Name)
			errs = append(errs, s.errorAt(job, err))
		}
	}
	if more := len(renames) - len(errs); more > 0 {
		errs = append(errs, fmt.Errorf("%d more jobs would be renamed", more))
	}
	return errors.Join(errs...)
}

// findRenames maps each generated name in next to the different name that a job with the same
// identity had in previous.
func findRenames(previous, next []crontab.Job, identity func(crontab.Job) string) map[string]string {
	before, after := map[string]string{}, map[string]string{} // the identity of each name
	for _, job := range next {
		after[job.Name] = identity(job)
	}

	lostNames := map[string][]string{} // by identity
	for _, job := range previous {
		id := identity(job)
		before[job.Name] = id
		if after[job.Name] != id {
			lostNames[id] = append(lostNames[id], job.Name)
		}
	}

	renames := map[string]string{}
	for _, job := range next {
		id := after[job.Name]
		if lost := lostNames[id]; job.HasGeneratedName && before[job.Name] != id && len(lost) > 0 {
			renames[job.Name] = lost[0]
			lostNames[id] = lost[1:]
		}
	}
	return renames
}

// namesOnlyIn returns the names that occur in jobs but not in others.
func namesOnlyIn(jobs, others []crontab.Job) (names []string) {
	known := map[string]bool{}
	for _, job := range others {
		known[job.Name] = true
	}

	for _, job := range jobs {
		if !known[job.Name] {
			names = append(names, job.Name)
		}
	}
	return names
}

// listNames joins up to maxLoggedJobs names, and counts the others.
func listNames(names []string) string {
	if more := len(names) - maxLoggedJobs; more > 0 {
		return fmt.Sprintf("%s and %d more", strings.Join(names[:maxLoggedJobs], ", "), more)
	}
	return strings.Join(names, ", ")
}
