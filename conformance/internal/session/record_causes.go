package session

import (
	"context"
	"slices"
	"strings"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
)

// The usual causes of a check are bugs in the rules of the protocol. The author of a record backend
// did not write those rules, so this file has causes in the methods of record.Store and record.Cells.

const (
	staleRead = "Read, Get or Keys misses a completed write, as from a replica or from a cache that is updated by watches"
	splitSet  = "Set or Step is not atomic, as when a record is created empty and then set, or is read before it is locked"
	firstUse  = "Open, Set or Step fails when another process creates the same table or parent node first"
	badClass  = "Set or Step resends a write, or reports a write without a response as ErrChanged, ErrAgain or ErrNotApplied"
	lostError = "a method drops an error of the driver, such as rows.Err() or that of COMMIT"
	blocked   = "a method waits for a lock or a connection that was not released, or does not reconnect"
	volatile  = "Set or Step returns before the write is durable, or the record expires, is evicted or ends with its session"
	badClock  = "Now, Read or Step returns a cached time, whole seconds, or the time of another clock"
	localTime = "the clock is read as local time, although the processes run in different time zones"
	badKeys   = "a method truncates keys, or does not compare them byte by byte"
	largeRead = "Read or Get sends one query for each key, which is too slow for many jobs; " +
		"Read, Get or Keys exceeds a limit of the server, or returns only one page"
)

// defaultRecordCauses applies to the checks that recordCauses does not list.
var defaultRecordCauses = []string{staleRead, splitSet, firstUse}

// recordCauses holds the causes by check, or else by family. An entry of nil means that the check's
// own causes already concern the author's code.
var recordCauses = map[string][]string{
	"contract":          nil,
	"describe/complete": nil,
	"errors/cancelled":  nil,
	"kill/signals":      nil,
	"link/connections":  nil,
	"link/silent":       nil,
	"link/vanished":     nil,

	"describe/now":          {badClock, localTime},
	"format/set-up-at-once": {firstUse, splitSet, staleRead},
	"recall/many":           {largeRead, staleRead},
	"recall/many-jobs":      {largeRead, staleRead},
	"server/full":           {lostError, volatile},
	"server/no-connections": {blocked, lostError},
	"control/restart":       {volatile, blocked},
	"pause/restart":         {volatile, blocked},

	"clock":  {badClock, volatile},
	"errors": {badClass, lostError, splitSet},
	"freeze": {blocked, splitSet, volatile},
	"kill":   {splitSet, blocked, volatile},
	"late":   {badClock, staleRead},
	"lease":  {badClock, staleRead, splitSet},
	"linear": {staleRead, splitSet, badClass, badClock},
	"link":   {badClass, lostError, splitSet, staleRead, blocked},
	"memory": {volatile, staleRead},
	"names":  {badKeys, staleRead, firstUse},
	"server": {volatile, badClass, lostError, splitSet, blocked},
}

// usesRecord reports whether the subject is known to be built on package record.
func usesRecord(ctx context.Context, s kit.Subject) bool {
	subject, ok := s.(interface{ UsesRecord(context.Context) bool })
	return ok && subject.UsesRecord(ctx)
}

// recordCause returns the likely cause of a record backend's failure or timeout. A cause that the
// check has derived from its observations stays in front.
func recordCause(res kit.Result) string {
	causes, isListed := recordCauses[res.Check.ID]
	if !isListed {
		causes, isListed = recordCauses[res.Check.Family()]
	}
	if !isListed {
		causes = defaultRecordCauses
	}

	crashed := res.Outcome == kit.Error && !res.Inconclusive
	speaksForItself := len(res.Rules()) == 0 // an error of the store, or a malformed response
	concernsOpen := res.Broken == "R-ERROR-8" || res.Broken == "R-FORMAT-5"
	if causes == nil || crashed || speaksForItself || concernsOpen {
		return res.Cause
	}

	if res.Inconclusive && !slices.Contains(causes, blocked) {
		causes = append(slices.Clone(causes), blocked)
	}
	text := "in the backend's methods: " + strings.Join(causes, "; ")
	if res.Cause == "" {
		return text
	}
	return res.Cause + "; " + text
}
