package natsstore

import (
	"bytes"
	"context"
	"math"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
)

// published is what became of a conditional publish: a sequence, a refusal by
// the stream, or a classed error.
type published struct {
	seq     uint64
	refusal *jetstream.APIError
	err     error
}

// conditional is a publish that is stored only if the last message on its subject
// has that sequence, 0 for none.
func conditional(subject string, last uint64, stream string, data []byte) request {
	return request{subject: subject, data: data, header: nats.Header{
		jetstream.ExpectedLastSubjSeqHeader: {strconv.FormatUint(last, 10)},
		jetstream.ExpectedStreamHeader:      {stream},
	}}
}

// contested reports whether another message of the subject was in the way.
func (p published) contested() bool {
	return p.refusal != nil && (fateOf(p.refusal) == fateTaken || fateOf(p.refusal) == fateInFlight)
}

// failure is why the message was not stored, or may not be; nil if it was.
func (p published) failure() error {
	if p.refusal != nil {
		return refused(p.refusal)
	}
	return p.err
}

// sound publishes after a message that no stream ever gets. That is refused, by the stream and
// after all else; it returns in which words.
func (a *api) sound(ctx context.Context, stream, subject string) (string, error) {
	p := parseAck(a.link.ask(ctx, conditional(subject, math.MaxInt64, stream, []byte("{}"))))
	switch {
	case p.contested():
		return p.refusal.Description, nil
	case p.seq > 0:
		return "", notApplied("stream %s took a message that expected the sequence %d; what answers on %q is no JetStream of version %s or newer", stream, int64(math.MaxInt64), subject, oldestServer)
	}
	return "", startError("try a claim", p.failure())
}

func parseAck(r reply) published {
	if r.err != nil {
		return published{err: r.err}
	}
	if seq, ok := plainAck(r.data); ok {
		return published{seq: seq}
	}
	return decodeAck(r.data)
}

func decodeAck(data []byte) published {
	switch ack, err := answered(reply{data: data}); {
	case ack.Error != nil:
		return published{refusal: ack.Error}
	case err != nil:
		return published{err: err}
	case ack.Stream == "" || ack.Seq == 0:
		return published{err: unknown("the acknowledgement %.100q names no stream and sequence; another program answered", data)}
	default:
		return published{seq: ack.Seq}
	}
}

// plainAck reads the usual acknowledgement, {"stream":"NAME","seq":1}: it is
// most of what the plugin reads under load. What looks in any way different is left to
// the decoder.
func plainAck(data []byte) (seq uint64, ok bool) {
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
func (b *Backend) publish(ctx context.Context, requests []request) []published {
	all := make([]published, len(requests))
	for i, r := range b.link.exchange(ctx, requests) {
		if all[i] = parseAck(r); !all[i].contested() {
			b.homes.doubt(all[i].failure())
		}
	}
	return all
}

// Where a refusal may be due to a message that is still being stored, the
// subject is looked at this often, with growing pauses, before it is said that
// nobody knows.
const inFlightLooks = 6

// untilSettled has the items of a batch looked at again that a look leaves open.
func untilSettled(ctx context.Context, left []int, look func(left []int) (again []int)) {
	for n := 0; len(left) > 0 && n < inFlightLooks; n++ {
		if n > 0 {
			sleep(ctx, 5*time.Millisecond<<n)
		}
		left = look(left)
	}
}

// allFailed gives every item the same error.
func allFailed[A any](results []store.Result[A], err error) []store.Result[A] {
	for i := range results {
		results[i].Err = err
	}
	return results
}
