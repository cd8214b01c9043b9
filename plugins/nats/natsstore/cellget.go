package natsstore

import (
	"context"
	"errors"
	"slices"
	"strconv"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"

	records "github.com/anarchon-go/anarchon/storekit/record"
)

// errMirror says that a mirror of the stream answered, as it does on its own to who reads
// directly. It may be behind.
var errMirror = errors.New("a mirror answers")

// Get reads records. Where one server has the stream it is asked directly, which costs it a
// fraction; of several, or of a stream and its mirrors, one that is behind might answer. There the
// stream's leader does, which knows every write that was acknowledged, unless it was cut off from
// the others and has not noticed.
func (c *cells) Get(ctx context.Context, keys []string) ([]records.Cell, error) {
	if c.direct.Load() {
		found, err := c.get(ctx, keys, c.findDirect, c.readDirect)
		switch {
		case errors.Is(err, errMirror):
			c.apiOnly.Store(true)
			c.direct.Store(false)
		case !errors.Is(err, nats.ErrNoResponders): // else the stream was changed a moment ago
			return found, err
		}
	}
	return c.get(ctx, keys, func(subject string) request { return c.find(find{c.stream, subject}) }, readAnswer)
}

// askedAtOnce is how many requests wait for an answer at once. A server that has 10 000 waiting,
// of all clients, drops them all without a word.
const askedAtOnce = 500

func (c *cells) get(ctx context.Context, keys []string, ask func(subject string) request, read func(reply) (records.Cell, error)) (all []records.Cell, err error) {
	for some := range slices.Chunk(keys, askedAtOnce) {
		requests := make([]request, len(some))
		for i, key := range some {
			requests[i] = ask(c.root + key)
		}
		found, err := again(ctx, c, func(ctx context.Context) (found []records.Cell, err error) {
			for i, r := range c.link.exchange(ctx, requests) {
				cell, err := read(r)
				if err != nil {
					return nil, startError("read "+some[i], err)
				}
				if cell.Key = some[i]; cell.Rev != 0 {
					found = append(found, cell)
				}
			}
			return found, nil
		})
		if err != nil {
			return nil, err
		}
		all = append(all, found...)
	}
	return all, nil
}

// readAnswer reads what the JetStream API says of a message. The revision is 0 if there is none.
func readAnswer(r reply) (cell records.Cell, err error) {
	a, err := answered(r)
	if hasCode(err, jetstream.JSErrCodeMessageNotFound) {
		return cell, nil
	}
	cell.Data, cell.Rev, cell.Time = a.Message.Data, a.Message.Seq, a.Message.Time.UnixMilli()
	return cell, err
}

func (c *cells) findDirect(subject string) request {
	return request{subject: c.prefix + "DIRECT.GET." + c.stream + "." + subject}
}

// readDirect reads a message that came as it is, with headers about it.
func (c *cells) readDirect(r reply) (cell records.Cell, err error) {
	if r.err != nil {
		return cell, r.err
	}
	switch status := r.header.Get("Status"); status {
	case "":
	case "404":
		return cell, nil
	default:
		return cell, notApplied("the server answers %.20q: %.200q", status, r.header.Get("Description"))
	}
	if r.header.Get(jetstream.StreamHeader) != c.stream {
		return cell, errMirror
	}
	seq, err := strconv.ParseUint(r.header.Get(jetstream.SequenceHeader), 10, 64)
	at, notTime := time.Parse(time.RFC3339Nano, r.header.Get(jetstream.TimeStampHeaer))
	if err = errors.Join(err, notTime); err != nil {
		return cell, notApplied("a message without its sequence and time: %w", err)
	}
	cell.Data, cell.Rev, cell.Time = r.data, seq, at.UnixMilli()
	return cell, nil
}

const probeKey = "=probe" // no record has it

// tryDirect finds out if the stream can be read directly.
func (c *cells) tryDirect(ctx context.Context) error {
	if _, err := c.Now(ctx); err != nil || !c.direct.Load() {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, c.patience)
	defer cancel()
	if _, err := c.readDirect(c.link.ask(ctx, c.findDirect(c.root+probeKey))); err != nil { // the user may not, or a leaf node is between
		c.apiOnly.Store(true)
		c.direct.Store(false)
	}
	return nil
}
