package natsstore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
)

// classed is an error of one of the classes of package store.
type classed struct{ class, err error }

func (e *classed) Error() string   { return fmt.Sprintf("%v: nats: %v", e.class, e.err) }
func (e *classed) Unwrap() []error { return []error{e.class, e.err} }

// notApplied classes an error of something that surely left no trace.
func notApplied(format string, args ...any) error {
	return &classed{store.ErrNotApplied, fmt.Errorf(format, args...)}
}

// unknown classes an error of something that was sent and may have been done.
func unknown(format string, args ...any) error {
	return &classed{store.ErrUnknown, fmt.Errorf(format, args...)}
}

// bare takes the class off an error, so that another can be put on.
func bare(err error) error {
	var e *classed
	if errors.As(err, &e) {
		return e.err
	}
	return err
}

// asRead classes an error of a request that only reads: answered or not, it
// changed nothing.
func asRead(err error) error {
	if err == nil || errors.Is(err, store.ErrNotApplied) {
		return err
	}
	return notApplied("%w", bare(err))
}

// asUnknown classes an error of a step after which nobody knows.
func asUnknown(doing string, err error) error {
	return unknown("%s: %w", doing, bare(err))
}

// Error codes of JetStream that the client library has no name for.
const (
	codeNoPeers            jetstream.ErrorCode = 10005
	codeClusterUnavailable jetstream.ErrorCode = 10008
	codeStreamMismatch     jetstream.ErrorCode = 10060
	codeStoreFailed        jetstream.ErrorCode = 10077
)

// hasCode reports whether err is a refusal with that code.
func hasCode(err error, code jetstream.ErrorCode) bool {
	e, ok := errors.AsType[*jetstream.APIError](err)
	return ok && e.ErrorCode == code
}

// fate is what a refusal of a conditional publish says of the message.
type fate uint8

const (
	// fateTaken: the subject has another message than the one expected.
	fateTaken fate = iota + 1
	// fateInFlight: another message to the subject is being stored, which may
	// be an earlier one of our own.
	fateInFlight
	// fateFull: nothing was stored.
	fateFull
	// fateOpen: the code does not say.
	fateOpen
)

const (
	accountFull   = "the account's JetStream limit is reached; raise it, or remove streams that nobody needs"
	tooFewServers = "the cluster has too few servers that run for so many replicas; start or add servers, or lower replicas"
)

// refusals say what became of a message, and what an operator can do.
var refusals = map[jetstream.ErrorCode]struct {
	fate   fate
	remedy string
}{
	jetstream.JSErrCodeJetStreamNotEnabled:             {fateFull, "JetStream is off; start the server with -js or a jetstream block in its configuration"},
	jetstream.JSErrCodeJetStreamNotEnabledForAccount:   {fateFull, "this account has no JetStream; enable it for the account (jetstream: enabled, or limits in its JWT), or use another user"},
	jetstream.JSErrCodeStreamMessageExceedsMaximum:     {fateFull, ""},
	jetstream.JSErrCodeStreamNotFound:                  {fateOpen, "the stream is gone; it is created again unless create=false"},
	jetstream.JSErrCodeStreamWrongLastSequence:         {fateTaken, ""},
	jetstream.JSErrCodeStreamWrongLastSequenceConstant: {fateInFlight, ""},

	codeClusterUnavailable: {fateFull, "the cluster has no leader just now; ask again"},
	codeNoPeers:            {fateOpen, tooFewServers},
	codeStoreFailed:        {fateOpen, "the stream could not store it; a limit by count or size was put on the stream, or the disk failed"},
	codeStreamMismatch:     {fateFull, "another stream took the subject; the plugin's stream is gone, and cannot be created again until the other stream is removed"},

	10002: {fateFull, accountFull},
	10023: {fateFull, "the servers have no room left for JetStream; free disk or raise max_file_store"},
	10027: {fateOpen, "the account may have no more streams; this plugin needs two per namespace"},
	10028: {fateFull, accountFull},
	10047: {fateFull, accountFull},
	10065: {fateOpen, "another stream takes the subjects; give another subjectPrefix"},
	10074: {fateOpen, tooFewServers},
	10097: {fateFull, ""}, // the header is too large
	10109: {fateFull, "the stream was sealed and can't be used any more; remove it, which forgets its runs, or name another streamPrefix"},
	10113: {fateOpen, "the account wants every stream bounded in bytes, and a bounded store would forget or refuse; take max_bytes_required off the account"},
	10158: {fateInFlight, ""}, // a duplicate is in process
	10167: {fateFull, "the server has more messages waiting for the stream than it keeps, and dropped this one; ask again"},
}

// fateOf judges the refusal of a conditional publish.
func fateOf(e *jetstream.APIError) fate {
	// One code for every failure to store. A limit is looked at before; a
	// disk that failed may have part of it.
	if e.ErrorCode == codeStoreFailed && (strings.HasPrefix(e.Description, "maximum ") || e.Description == "message too large") {
		return fateFull
	}
	return cmp.Or(refusals[e.ErrorCode].fate, fateOpen)
}

// refused is an error of a publish that the server refused for good.
func refused(e *jetstream.APIError) error {
	if fateOf(e) == fateOpen {
		return unknown("%w%s", e, remedy(e))
	}
	return notApplied("%w%s", e, remedy(e))
}

// remedy says what an error of JetStream means for the operator, and what to do.
func remedy(e *jetstream.APIError) string {
	if text := refusals[e.ErrorCode].remedy; text != "" {
		return ": " + text
	}
	return ""
}

// startError is an error of the start, or of a reading: neither leaves anything open.
func startError(doing string, err error) error {
	var e *jetstream.APIError
	switch {
	case err == nil || errors.Is(err, store.ErrInvalid) || errors.Is(err, store.ErrNotApplied):
		return err
	case errors.As(err, &e):
		return notApplied("%s: %w%s", doing, e, remedy(e))
	case errors.Is(err, context.DeadlineExceeded):
		return notApplied("%s: %w: a cluster that lost a server answers again when it has elected a leader, for which most of its servers must run", doing, bare(err))
	}
	// The streams are made by whoever comes next.
	return notApplied("%s: %w", doing, bare(err))
}
