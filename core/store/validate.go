package store

import (
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"
)

// Limits of the protocol. [ClaimRequest.Validate] and the other Validate methods enforce them in
// both the host and the plugin.
const (
	MaxNameBytes   = 200                  // bytes of a job or instance name
	MaxFingerprint = 64                   // bytes of a schedule fingerprint
	MaxSchedule    = 1200                 // bytes of a schedule as text
	MaxWhy         = 500                  // bytes of the reason for a pause
	MaxErrorLength = 2000                 // characters of an error text
	MaxAttemptsCap = 100                  // attempts of a run
	MaxHistory     = 10_000               // runs kept per job, and items per page
	MaxLease       = 30 * 24 * time.Hour  // a longer lease is almost certainly a mistake
	MaxBound       = 366 * 24 * time.Hour // upper limit of MaxEarly and MaxLate

	MinSlot int64 = -62_135_596_800_000 // 0001-01-01T00:00:00Z
	MaxSlot int64 = 253_402_300_799_999 // 9999-12-31T23:59:59.999Z
)

// Validate returns an [InvalidError] for the first invalid field, or nil.
func (r *ClaimRequest) Validate() error {
	return firstError(
		CheckName("job", r.Job),
		checkSlot(r.Slot),
		checkID(r.ID),
		checkInt("after", r.After, 0, 1<<30),
		CheckName("instance", r.Instance),
		checkEnum(reasonNames, r.Reason),
		checkDuration("lease", r.Lease, time.Millisecond, MaxLease),
		checkDuration("max early", r.MaxEarly, 0, MaxBound),
		checkDuration("max late", r.MaxLate, 0, MaxBound),
		checkEnum(overlapNames, r.Overlap),
		checkInt("max attempts", r.MaxAttempts, 1, MaxAttemptsCap),
		checkInt("history size", r.HistorySize, 1, MaxHistory),
		checkText("fingerprint", r.Fingerprint, 0, MaxFingerprint),
		checkText("schedule", r.Schedule, 0, MaxSchedule),
	)
}

// Validate returns an [InvalidError] for the first invalid field, or nil.
func (r *HeartbeatRequest) Validate() error {
	return firstError(
		CheckName("job", r.Job),
		checkSlot(r.Slot),
		checkToken(r.Token),
		checkDuration("lease", r.Lease, time.Millisecond, MaxLease),
	)
}

// Validate returns an [InvalidError] for the first invalid field, or nil. Error is never invalid,
// because [CutError] makes any text storable.
func (r *FinishRequest) Validate() error {
	return firstError(
		CheckName("job", r.Job),
		checkSlot(r.Slot),
		checkToken(r.Token),
		checkEnum(outcomeNames, r.Outcome),
	)
}

// Validate returns an [InvalidError] for the first invalid job name, or nil.
func (r *UnfinishedRequest) Validate() error {
	for _, j := range r.Jobs {
		if err := CheckName("job", j); err != nil {
			return err
		}
	}
	return nil
}

// Validate returns an [InvalidError] for the first invalid field, or nil. Page is opaque, so the
// backend must validate it.
func (r *HistoryRequest) Validate() error {
	return firstError(
		CheckName("job", r.Job),
		checkInt("limit", r.Limit, 1, MaxHistory),
	)
}

// Validate returns an [InvalidError] for the first invalid field, or nil. Page is opaque, so the
// backend must validate it.
func (r *JobsRequest) Validate() error {
	for _, j := range r.Jobs {
		if err := CheckName("job", j); err != nil {
			return err
		}
	}

	if len(r.Jobs) > 0 {
		return nil
	}
	return checkInt("limit", r.Limit, 1, MaxHistory)
}

// Validate returns an [InvalidError] for the first invalid field, or nil.
func (r *PauseRequest) Validate() error {
	var until error
	if r.Until < 0 || r.Until > Forever {
		until = &InvalidError{
			Field: "until",
			Value: strconv.FormatInt(r.Until, 10),
			Rule:  fmt.Sprintf("Unix milliseconds from 0 to %d, which means indefinitely", Forever),
		}
	}
	return firstError(CheckName("job", r.Job), until, CheckName("by", r.By), checkText("why", r.Why, 0, MaxWhy))
}

// CheckName returns an [InvalidError] if a job or instance name is empty, longer than 200 bytes, or
// not valid UTF-8. Any other name is valid, including one that contains NUL or emoji.
func CheckName(field, name string) error { return checkText(field, name, 1, MaxNameBytes) }

func checkText(field, s string, low, high int) error {
	var value string
	switch {
	case len(s) < low:
		value = "empty"
	case len(s) > high:
		value = fmt.Sprintf("%q (%d bytes)", clip(s), len(s))
	case !utf8.ValidString(s):
		value = fmt.Sprintf("%q (not UTF-8)", s)
	default:
		return nil
	}
	return &InvalidError{Field: field, Value: value, Rule: fmt.Sprintf("%d to %d bytes of UTF-8", low, high)}
}

func checkSlot(slot int64) error {
	if slot < MinSlot || slot > MaxSlot {
		return &InvalidError{
			Field: "slot",
			Value: strconv.FormatInt(slot, 10),
			Rule:  fmt.Sprintf("Unix milliseconds from %d to %d (the years 1 to 9999)", MinSlot, MaxSlot),
		}
	}
	return nil
}

func checkID(id ClaimID) error {
	if id.IsZero() {
		return &InvalidError{Field: "claim id", Value: "all zero", Rule: "128 random bits"}
	}
	return nil
}

func checkToken(t Token) error {
	if t < 0 {
		return &InvalidError{Field: "token", Value: strconv.FormatInt(int64(t), 10), Rule: "at least 0"}
	}
	return nil
}

func checkInt(field string, n, low, high int) error {
	if n < low || n > high {
		return &InvalidError{Field: field, Value: strconv.Itoa(n), Rule: fmt.Sprintf("%d to %d", low, high)}
	}
	return nil
}

func checkDuration(field string, d, low, high time.Duration) error {
	if d < low || d > high {
		return &InvalidError{
			Field: field,
			Value: FormatDuration(d),
			Rule:  fmt.Sprintf("%s to %s", FormatDuration(low), FormatDuration(high)),
		}
	}
	return nil
}

func checkEnum[T ~uint8](n enumNames[T], v T) error {
	if !n.valid(v) {
		return &InvalidError{Field: n.typeName, Value: n.format(v), Rule: "one of " + strings.Join(n.texts[1:], ", ")}
	}
	return nil
}

func firstError(errs ...error) error {
	for _, err := range errs {
		if err != nil {
			return err
		}
	}
	return nil
}
