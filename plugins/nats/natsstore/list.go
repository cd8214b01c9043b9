package natsstore

import (
	"context"
	"encoding/json"
	"maps"
	"math"
	"slices"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
)

// subjects returns the subjects that match filter and have messages in a stream.
//
// JetStream lists up to 100,000 subjects in one response, and a request cannot lower that
// limit. A server delivers such a response to its own clients, but a leaf node that receives
// more than its max_payload closes the link for all of its clients. So unless the stream is
// known to be local, subjects counts first, and scans the stream if the list might not fit.
func (a *api) subjects(ctx context.Context, stream, filter string) ([]string, error) {
	if a.isLocal() {
		return a.listSubjects(ctx, stream, filter)
	}

	count, err := a.countSubjects(ctx, stream, filter)
	if err != nil || count.Total == 0 {
		return nil, err
	}

	// A quarter is left for the rest of the response, and for subjects added since the count.
	conn, _ := a.link.current()
	listFits := int64(count.Total)*maxEntrySize(filter) <= conn.MaxPayload()/4*3
	if a.isLocal() || listFits { // the count may have revealed that the stream is local
		return a.listSubjects(ctx, stream, filter)
	}
	return a.scanSubjects(ctx, stream, filter, count)
}

// maxEntrySize bounds the bytes that one subject matching filter adds to a list.
func maxEntrySize(filter string) int64 {
	const (
		syntax    = 8   // quotes, colon, message count and comma
		number    = 20  // an era or a slot
		recordKey = 240 // the longest key of package record
	)

	size := len(filter) + syntax
	switch {
	case strings.HasSuffix(filter, ">"):
		size += recordKey
	case strings.HasSuffix(filter, "*.*.*"):
		size += 2*number + len("=XX")*store.MaxNameBytes
	default:
		size += 2 * number
	}
	return int64(size)
}

// listSubjects requests the list of subjects from the server, without limiting the size of a
// response.
func (a *api) listSubjects(ctx context.Context, stream, filter string) ([]string, error) {
	return joinPages(func(offset int) ([]string, int, error) {
		part, err := a.subjectsFrom(ctx, stream, filter, offset)
		if err != nil {
			return nil, 0, err
		}
		return slices.Sorted(maps.Keys(part.State.Subjects)), part.Total, nil
	})
}

// joinPages returns a sorted list that read returns in pages, together with its current length.
//
// Deleting a subject moves the later ones to lower offsets. Each page must therefore overlap the
// subjects that were already read, or a subject that was there all the time could be missed.
func joinPages(read func(offset int) (page []string, total int, err error)) (all []string, _ error) {
	var offset, overlap int
	for {
		page, total, err := read(offset)
		if err != nil {
			return nil, err
		}

		if offset > 0 {
			overlaps := len(page) > 0 && page[0] <= all[len(all)-1]
			if !overlaps { // subjects were deleted, so step back
				offset = max(0, min(offset, total)-overlap)
				continue
			}
		}

		for _, subject := range page {
			if len(all) == 0 || subject > all[len(all)-1] {
				all = append(all, subject)
			}
		}

		if len(page) == 0 || offset+len(page) >= total {
			return all, nil
		}
		overlap = max(1, len(page)/10)
		offset += len(page) - overlap
	}
}

// countSubjects returns the state of a stream and the number of matching subjects, without
// the subjects.
func (a *api) countSubjects(ctx context.Context, stream, filter string) (*apiResponse, error) {
	const beyondLastSubject = math.MaxInt32
	return a.subjectsFrom(ctx, stream, filter, beyondLastSubject)
}

// streamInfo requests the state of a stream, and records whether the stream is local.
func (a *api) streamInfo(ctx context.Context, stream string, body any) (*apiResponse, error) {
	conn, generation := a.link.current()
	info, err := a.call(ctx, "INFO."+stream, body)
	if err != nil || a.isLocal() {
		return info, err
	}

	cluster := info.Cluster
	sameServer := cluster.Leader != "" && cluster.Leader == conn.ConnectedServerName()
	sameCluster := cluster.Name != "" && cluster.Name == conn.ConnectedClusterName()
	if sameServer || sameCluster {
		a.localGeneration.Store(generation)
	}
	return info, nil
}

// isLocal reports whether the streams are known to be on the connected server or its cluster.
func (a *api) isLocal() bool {
	_, generation := a.link.current()
	return a.localGeneration.Load() == generation
}

func (a *api) subjectsFrom(ctx context.Context, stream, filter string, offset int) (*apiResponse, error) {
	info, err := a.streamInfo(ctx, stream, map[string]any{"subjects_filter": filter, "offset": offset})
	return info, setUpOrReadError("get info of stream "+stream, err)
}

// scanSubjects finds the matching subjects with one request for each message. before is the
// result of countSubjects.
//
// A subject that is rewritten during the scan moves to the end of the stream. The scan
// therefore continues with the messages added meanwhile, until there are none or, because a
// busy stream always has some, until it has found as many subjects as the server counts.
func (a *api) scanSubjects(ctx context.Context, stream, filter string, before *apiResponse) ([]string, error) {
	seen := map[string]bool{}
	first := max(1, before.State.FirstSeq)
	for pass := 1; ; pass++ {
		if err := a.scanRange(ctx, stream, filter, seqRange{first: first, last: before.State.LastSeq}, seen); err != nil {
			return nil, setUpOrReadError("list the subjects of stream "+stream, err)
		}

		after, err := a.countSubjects(ctx, stream, filter)
		if err != nil {
			return nil, err
		}
		unchanged := after.State.LastSeq == before.State.LastSeq
		foundEnough := pass > 1 && len(seen) >= min(before.Total, after.Total)
		if unchanged || foundEnough {
			return slices.Collect(maps.Keys(seen)), nil
		}

		first = before.State.LastSeq + 1
		before = after
	}
}

const maxConcurrentScans = 4

// seqRange is an inclusive range of a stream's sequence numbers.
type seqRange struct{ first, last uint64 }

// scanRange adds to seen the subjects of the matching messages in a range. A request returns
// only the next message, so the rest of a range is halved until enough requests are in flight.
func (a *api) scanRange(ctx context.Context, stream, filter string, whole seqRange, seen map[string]bool) error {
	if err := a.scans.Acquire(ctx, 1); err != nil {
		return context.Cause(ctx)
	}
	defer a.scans.Release(1)

	ranges := []seqRange{whole}
	for len(ranges) > 0 {
		requests := make([]request, len(ranges))
		for i, r := range ranges {
			data, err := json.Marshal(map[string]any{"seq": r.first, "next_by_subj": filter})
			if err != nil {
				return err
			}
			requests[i] = request{subject: a.prefix + "STREAM.MSG.GET." + stream, data: data}
		}

		var rest []seqRange
		spare := maxInFlightReads - len(ranges)
		for i, response := range a.link.exchange(ctx, requests) {
			next, err := parseResponse(response)
			if hasCode(err, jetstream.JSErrCodeMessageNotFound) {
				continue
			}
			if err != nil {
				return err
			}
			seen[next.Message.Subject] = true

			first, last := next.Message.Seq+1, ranges[i].last
			switch {
			case first < last && spare > 0:
				middle := first + (last-first)/2
				rest = append(rest, seqRange{first: first, last: middle}, seqRange{first: middle + 1, last: last})
				spare--
			case first <= last:
				rest = append(rest, seqRange{first: first, last: last})
			}
		}
		ranges = rest
	}
	return nil
}
