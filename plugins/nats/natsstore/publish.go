package natsstore

import (
	"bytes"
	"context"
	"errors"
	"math"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/internal/base/wait"
)

// publishResult is the result of a conditional publish. Exactly one field is set: the sequence
// number of the stored message, the stream's refusal, or a classified error.
type publishResult struct {
	seq     uint64
	refusal *jetstream.APIError
	err     error
}

// conditionalPublish returns a request that the stream stores only if the last message on the
// subject has the sequence number last. If last is 0, the subject must have no message.
func conditionalPublish(subject string, last uint64, stream string, data []byte) request {
	return request{subject: subject, data: data, header: nats.Header{
		jetstream.ExpectedLastSubjSeqHeader: {strconv.FormatUint(last, 10)},
		jetstream.ExpectedStreamHeader:      {stream},
	}}
}

// conflicted reports whether the publish was refused because of another message on its subject.
func (p publishResult) conflicted() bool {
	if p.refusal == nil {
		return false
	}
	kind := classifyRefusal(p.refusal)
	return kind == refusalConflict || kind == refusalInFlight
}

// failure returns nil if the message was stored, and a classified error otherwise.
func (p publishResult) failure() error {
	if p.refusal != nil {
		return refusalError(p.refusal)
	}
	return p.err
}

// probePublish sends a publish that expects a sequence number that no stream ever reaches, and
// returns the description of the refusal. It stores nothing. The stream checks this condition last,
// so the refusal shows that a real publish would pass all other checks.
func (a *api) probePublish(ctx context.Context, stream, subject string) (string, error) {
	probe := conditionalPublish(subject, math.MaxInt64, stream, []byte("{}"))
	p := parseAck(a.link.roundTrip(ctx, probe))
	switch {
	case p.conflicted():
		return p.refusal.Description, nil
	case p.seq > 0:
		return "", notApplied("stream %s accepted a message that expected the impossible sequence %d; "+
			"the responder on %q is not JetStream %s or newer", stream, int64(math.MaxInt64), subject, oldestServer)
	}
	return "", setUpOrReadError("send a test publish", p.failure())
}

func parseAck(r reply) publishResult {
	if r.err != nil {
		return publishResult{err: r.err}
	}
	if seq, ok := parsePlainAck(r.data); ok {
		return publishResult{seq: seq}
	}
	return decodeAck(r.data)
}

func decodeAck(data []byte) publishResult {
	ack, err := parseResponse(reply{data: data})
	switch {
	case ack.Error != nil:
		return publishResult{refusal: ack.Error}
	case err != nil:
		return publishResult{err: err}
	case ack.Stream == "" || ack.Seq == 0:
		return publishResult{err: unknown("the acknowledgement %.100q has no stream or sequence; another program responded", data)}
	default:
		return publishResult{seq: ack.Seq}
	}
}

// parsePlainAck is a fast path for the usual acknowledgement, {"stream":"NAME","seq":1}, which is
// most of what the plugin reads under load. It returns false for anything else, which is then left
// to the JSON decoder.
func parsePlainAck(data []byte) (seq uint64, ok bool) {
	rest, ok := bytes.CutPrefix(data, []byte(`{"stream":"`))
	if !ok {
		return 0, false
	}
	name, rest, ok := bytes.Cut(rest, []byte(`","seq":`))
	if !ok || len(name) == 0 || bytes.ContainsAny(name, "\"\\") {
		return 0, false
	}
	digits, ok := bytes.CutSuffix(rest, []byte(`}`))
	if !ok {
		return 0, false
	}

	seq, err := strconv.ParseUint(string(digits), 10, 64)
	return seq, err == nil && seq > 0 && digits[0] != '0' // a sign is refused by ParseUint
}

// publish sends conditional publishes, pipelined and in order.
func (b *claimOnlyBackend) publish(ctx context.Context, requests []request) []publishResult {
	all := make([]publishResult, len(requests))
	for i, r := range b.link.exchange(ctx, requests) {
		all[i] = parseAck(r)
		if !all[i].conflicted() {
			b.streamCache.invalidateIfMissing(all[i].failure())
		}
	}

	// The stream may be missing, because the server does not report "no responders" while any client
	// subscribes to the subject, as a monitoring tool does. A slow server is more likely, so later
	// operations do not wait for the check.
	if len(all) > 0 && errors.Is(all[0].err, errNoResponse) {
		b.refreshStreams()
	}
	return all
}

// maxInFlightPolls limits how often a subject is read while a conflicting message may still be
// being stored. After that, the operation fails.
const maxInFlightPolls = 6

// pollUntilResolved calls poll with the indexes of a batch's unresolved items until poll returns
// none, at most maxInFlightPolls times and with growing delays.
func pollUntilResolved(ctx context.Context, left []int, poll func(left []int) (again []int)) {
	for n := 0; len(left) > 0 && n < maxInFlightPolls; n++ {
		if n > 0 {
			_ = wait.For(ctx, 5*time.Millisecond<<n)
		}
		left = poll(left)
	}
}
