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

// errMirror reports that a mirror of the stream served a direct read. Mirrors do so automatically,
// and their data may be stale.
var errMirror = errors.New("a mirror of the stream served the read")

// Get reads records. An unreplicated stream is read with direct gets, which are much cheaper for
// the server. If the stream has replicas or mirrors, a lagging copy might serve a direct get, so
// Get uses the JetStream API instead. The stream's leader serves that API and has every
// acknowledged write, unless it is partitioned from the cluster and has not noticed yet.
func (c *cells) Get(ctx context.Context, keys []string) ([]records.Cell, error) {
	if c.direct.Load() {
		found, err := c.getWith(ctx, keys, c.directRequest, c.parseDirectReply)
		switch {
		case errors.Is(err, errMirror), errors.Is(err, nats.ErrPermissionViolation): // the permission may cover only some keys
			c.apiOnly.Store(true)
			c.direct.Store(false)
		case errors.Is(err, nats.ErrNoResponders):
			// The stream has just changed, so fall back to the API.
		default:
			return found, err
		}
	}

	apiRequest := func(subject string) request { return c.lookupRequest(lookup{stream: c.stream, subject: subject}) }
	return c.getWith(ctx, keys, apiRequest, parseAPIReply)
}

// maxInFlightReads limits the requests of one read that are in flight together. A server silently
// drops all queued API requests when 10,000 are waiting, counted over all clients.
const maxInFlightReads = 500

// getWith reads the records that exist, with one request per key.
func (c *cells) getWith(
	ctx context.Context,
	keys []string,
	newRequest func(subject string) request,
	parse func(reply) (records.Cell, error),
) (all []records.Cell, err error) {
	for batch := range slices.Chunk(keys, maxInFlightReads) {
		requests := make([]request, len(batch))
		for i, key := range batch {
			requests[i] = newRequest(c.root + key)
		}

		found, err := retryRead(ctx, c, func(ctx context.Context) (found []records.Cell, err error) {
			for i, r := range c.link.exchange(ctx, requests) {
				cell, err := parse(r)
				if err != nil {
					return nil, setUpOrReadError("read "+batch[i], err)
				}
				cell.Key = batch[i]
				if cell.Rev != 0 {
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

// parseAPIReply converts a response to STREAM.MSG.GET to a cell. The revision is 0 if there is no
// message.
func parseAPIReply(r reply) (cell records.Cell, err error) {
	a, err := parseResponse(r)
	if hasCode(err, jetstream.JSErrCodeMessageNotFound) {
		return cell, nil
	}

	cell.Data = a.Message.Data
	cell.Rev = a.Message.Seq
	cell.Time = a.Message.Time.UnixMilli()
	return cell, err
}

func (c *cells) directRequest(subject string) request {
	return request{subject: c.prefix + "DIRECT.GET." + c.stream + "." + subject}
}

// parseDirectReply converts the reply to a direct get to a cell. The reply's body is the stored
// message, and its headers hold the sequence number and the time.
func (c *cells) parseDirectReply(r reply) (cell records.Cell, err error) {
	if r.err != nil {
		return cell, r.err
	}
	switch status := r.header.Get("Status"); status {
	case "":
	case "404":
		return cell, nil
	default:
		return cell, notApplied("direct get returned status %.20q: %.200q", status, r.header.Get("Description"))
	}
	if r.header.Get(jetstream.StreamHeader) != c.stream {
		return cell, errMirror
	}

	seq, err := strconv.ParseUint(r.header.Get(jetstream.SequenceHeader), 10, 64)
	at, timeErr := time.Parse(time.RFC3339Nano, r.header.Get(jetstream.TimeStampHeaer))
	if err = errors.Join(err, timeErr); err != nil {
		return cell, notApplied("direct get returned an invalid sequence or timestamp header: %w", err)
	}

	cell.Data = r.data
	cell.Rev = seq
	cell.Time = at.UnixMilli()
	return cell, nil
}

const probeKey = "=probe" // no record uses this key

// probeDirectReads tries a direct get, and disables direct reads permanently if it fails.
func (c *cells) probeDirectReads(ctx context.Context) error {
	if _, err := c.Now(ctx); err != nil || !c.direct.Load() {
		return err
	}

	ctx, cancel := context.WithTimeout(ctx, c.callTimeout)
	defer cancel()

	response := c.link.roundTrip(ctx, c.directRequest(c.root+probeKey))
	if _, err := c.parseDirectReply(response); err != nil { // no permission, or a leaf node is in between
		c.apiOnly.Store(true)
		c.direct.Store(false)
	}
	return nil
}
