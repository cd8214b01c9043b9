package croncmd

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
	"github.com/anarchon-go/anarchon/core/store"
)

// maxNameWrites bounds the compare-and-set rounds of one decision. Hosts with the same file need
// two, because the loser of a race finds nothing left to write.
const maxNameWrites = 5

// nameRetryDelay is the time between reads while jobs wait for the store to return their names.
const nameRetryDelay = 500 * time.Millisecond

// nameKeeper applies [decideNames] to a store. One goroutine uses it at a time.
type nameKeeper struct {
	store store.Store
	log   *slog.Logger
	path  string // of the crontab

	file    crontab.File  // the accepted file, with the parser's names
	running []crontab.Job // those of its jobs that have a name, under that name
	// isPending is true if the store has been unavailable since the file was accepted.
	isPending bool
	// remembered holds the records as the store last had them. It replaces a record that the store
	// cannot return or has lost.
	remembered map[string]nameMemory
	hasWarned  bool // that names cannot be stored, since they were last stored
}

// nameCheck returns an error if a file must not be accepted with the given names.
type nameCheck func(named []crontab.Job) error

func acceptNames([]crontab.Job) error { return nil }

// load names the jobs of a file that was just read. It fails only with the error of check, and then
// keeps the previous file. While the store is unavailable, a job with a generated name is left out
// unless that name is already running, because the store may remember another name for the job.
func (k *nameKeeper) load(ctx context.Context, file crontab.File, check nameCheck) error {
	const isLoading = true
	result := k.decide(ctx, file, isLoading, check)
	if result.refusal != nil {
		return result.refusal
	}

	if result.outage != nil {
		isRunning := map[string]bool{}
		for _, job := range k.running {
			isRunning[job.Name] = true
		}
		result.jobs = slices.DeleteFunc(result.jobs, func(j crontab.Job) bool { return j.HasGeneratedName && !isRunning[j.Name] })
		if waiting := len(file.Jobs) - len(result.jobs); waiting > 0 && ctx.Err() == nil {
			k.log.Warn("jobs without a name wait for the store, which remembers their generated names", "jobs", waiting, "err", result.outage)
		}
	}

	k.file = file
	k.running = result.jobs
	k.isPending = result.outage != nil
	if !k.isPending {
		k.warnAboutNumbers()
	}
	return nil
}

// verify completes a pending load, restores lost records, and adopts the names that another host has
// stored for the same file. It reports whether k.running has changed.
func (k *nameKeeper) verify(ctx context.Context) (changed bool) {
	result := k.decide(ctx, k.file, k.isPending, acceptNames)
	if result.outage != nil {
		return false
	}
	if result.isUnreadable && !k.isPending {
		return false
	}

	changed = !slices.EqualFunc(k.running, result.jobs, func(a, b crontab.Job) bool { return a.Name == b.Name })
	k.running = result.jobs
	if changed || k.isPending {
		k.warnAboutNumbers()
	}
	k.isPending = false
	return changed
}

// warnAboutNumbers logs, in one warning, which line has which of the numbered names in k.running.
func (k *nameKeeper) warnAboutNumbers() {
	hasNumber := map[string]bool{} // by program
	for _, job := range k.running {
		if program, number := crontab.SplitName(job.Name); job.HasGeneratedName && number > 1 {
			hasNumber[program] = true
		}
	}

	var names []string
	for _, job := range k.running {
		if program, _ := crontab.SplitName(job.Name); job.HasGeneratedName && hasNumber[program] {
			names = append(names, fmt.Sprintf("%s (%s)", job.Name, job.Position()))
		}
	}

	if len(names) > 0 {
		k.log.Warn("lines with the same program have numbered names, which some edits can move to other lines",
			"file", k.path, "jobs", strings.Join(names, ", "),
			"remedy", `put "# anarchon: name=NAME" above each line, with the name listed here; any other name makes a new job without the history and pause`)
	}
}

// nameDecision is the result of [nameKeeper.decide].
type nameDecision struct {
	jobs         []crontab.Job
	refusal      error // the error of the check
	outage       error // the store did not respond, so the names come from nameKeeper.remembered
	isUnreadable bool  // the store rejects the read, so the names are the parser's
}

// decide reads the records, names the jobs, and stores the names if they pass the check. Names that
// cannot be stored are used anyway, because every host derives the same names from the same records.
func (k *nameKeeper) decide(ctx context.Context, file crontab.File, isLoading bool, check nameCheck) nameDecision {
	ctx, cancel := context.WithTimeout(ctx, readTimeout)
	defer cancel()

	programs := slices.Sorted(maps.Keys(groupByProgram(file)))
	for round := 1; ; round++ {
		records, err := k.read(ctx, programs)
		if errors.Is(err, store.ErrInvalid) {
			k.warnNotStored(err)
			return nameDecision{jobs: file.Jobs, refusal: check(file.Jobs), isUnreadable: true}
		}

		// Any other error is an outage, during which the records of an earlier read decide.
		named, next := decideNames(file, k.remembered, isLoading)
		result := nameDecision{jobs: named, refusal: check(named), outage: err}
		if result.refusal != nil || result.outage != nil {
			return result
		}

		isStored, err := k.write(ctx, records, next)
		switch {
		case isStored:
			k.hasWarned = false
		case err != nil:
			k.warnNotStored(err)
		case round < maxNameWrites:
			continue // another host wrote first, so decide again with its records
		}
		return result
	}
}

// read returns the records of the programs, and updates k.remembered.
func (k *nameKeeper) read(ctx context.Context, programs []string) (map[string]store.ControlRecord, error) {
	records, err := readRecords(ctx, k.store, namesPrefix, programs)
	if k.remembered == nil {
		k.remembered = map[string]nameMemory{}
	}
	for program, r := range records {
		if memory := decodeNames(r.Value); len(memory.versions) > 0 {
			k.remembered[program] = memory
		}
	}
	return records, err
}

// write stores next where it differs from the records, and reports whether all of it is stored.
func (k *nameKeeper) write(ctx context.Context, records map[string]store.ControlRecord, next map[string]nameMemory) (isStored bool, err error) {
	writes := map[string]store.ControlRecord{}
	for program, memory := range next {
		if write, changed := updateRecord(records[program], memory.record()); changed {
			writes[program] = write
		}
	}

	written, err := writeRecords(ctx, k.store, writes)
	for _, program := range written {
		k.remembered[program] = next[program]
	}
	return len(written) == len(writes), err
}

func (k *nameKeeper) warnNotStored(err error) {
	if !k.hasWarned && !errors.Is(err, store.ErrUnsupported) {
		k.hasWarned = true
		k.log.Warn("generated job names may not be stored: a restart with an edited crontab can rename jobs", "err", err)
	}
}
