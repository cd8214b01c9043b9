package natsstore

import (
	"context"
	"encoding/json"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	"golang.org/x/sync/semaphore"

	"github.com/anarchon-go/anarchon/core/store"
)

// api asks JetStream. All of it is answered by a stream's leader, which knows
// every write that was acknowledged; the faster "direct" reads may come from a
// follower that does not.
type api struct {
	link   *link
	prefix string // of the subjects; ends in a dot

	// localGeneration is the generation of the connection (see link.current) on which the
	// streams were found to be local; 0 if they never were.
	localGeneration atomic.Uint64
	// scans bounds the concurrent calls of scanRange, because a server drops all queued
	// requests when it has too many.
	scans *semaphore.Weighted
}

func newAPI(l *link, domain string) *api {
	a := &api{link: l, prefix: "$JS.API.", scans: semaphore.NewWeighted(maxConcurrentScans)}
	if domain != "" {
		a.prefix = "$JS." + domain + ".API."
	}
	return a
}

// answer is what JetStream says, whatever it was asked.
type answer struct {
	Error   *jetstream.APIError
	Stream  string // that took a message,
	Seq     uint64 // and as which
	Message struct {
		Subject    string
		Seq        uint64
		Hdrs, Data []byte
		Time       time.Time
	}
	Streams []string
	Ts      time.Time // the rest is of a stream
	Config  jetstream.StreamConfig
	Cluster struct{ Name, Leader string }
	State   struct {
		Subjects map[string]uint64
		FirstSeq uint64 `json:"first_seq"`
		LastSeq  uint64 `json:"last_seq"`
	}
	Total int // of the subjects
}

// answered reads an answer. A refusal is a [*jetstream.APIError].
func answered(r reply) (*answer, error) {
	a := new(answer)
	if r.err != nil {
		return a, r.err
	}
	if err := json.Unmarshal(r.data, a); err != nil {
		return new(answer), unknown("the answer is no JSON of JetStream: %w", err)
	}
	if a.Error != nil {
		return a, a.Error
	}
	return a, nil
}

// call asks for something about streams, such as INFO.NAME. The body may be nil.
func (a *api) call(ctx context.Context, what string, body any) (_ *answer, err error) {
	r := request{subject: a.prefix + "STREAM." + what}
	if body != nil {
		if r.data, err = json.Marshal(body); err != nil {
			return nil, err
		}
	}
	return answered(a.link.ask(ctx, r))
}

// room returns the bytes that the account uses of a storage, and may use; below 1: any. Nobody
// needs the right to ask: without an answer there is no limit.
func (a *api) room(ctx context.Context, of jetstream.StorageType) (used, limit int64) {
	ctx, cancel := context.WithTimeout(ctx, minSetUpPatience)
	defer cancel()
	var account jetstream.Tier
	_ = json.Unmarshal(a.link.ask(ctx, request{subject: a.prefix + "INFO"}).data, &account)
	if of == jetstream.MemoryStorage {
		return int64(account.Memory), account.Limits.MaxMemory
	}
	return int64(account.Store), account.Limits.MaxStore
}

// purge drops messages.
func (a *api) purge(ctx context.Context, stream string, which jetstream.StreamPurgeRequest) error {
	_, err := a.call(ctx, "PURGE."+stream, which)
	return err
}

// find is one look-up of the last message on a subject.
type find struct{ stream, subject string }

func (a *api) find(f find) request {
	return request{subject: a.prefix + "STREAM.MSG.GET." + f.stream, data: []byte(`{"last_by_subj":` + strconv.Quote(f.subject) + `}`)}
}

// found is what a look-up found: neither record nor error if there is no message.
type found struct {
	*stored
	err error // about this one; changed nothing
}

// last looks up many last messages at once.
func (a *api) last(ctx context.Context, finds []find) []found {
	requests := make([]request, len(finds))
	for i, f := range finds {
		requests[i] = a.find(f)
	}
	all := make([]found, len(finds))
	for i, r := range a.link.exchange(ctx, requests) {
		if r.err != nil {
			all[i].err = asRead(r.err)
			continue
		}
		all[i].stored, all[i].err = parseStored(r.data, finds[i])
	}
	return all
}

// parseStored reads an answer to STREAM.MSG.GET; nil if there is no message.
func parseStored(data []byte, f find) (*stored, error) {
	a, err := answered(reply{data: data})
	m := a.Message
	switch {
	case hasCode(err, jetstream.JSErrCodeMessageNotFound):
		return nil, nil
	case a.Error != nil:
		return nil, notApplied("read stream %s: %w%s", f.stream, a.Error, remedy(a.Error))
	case err != nil:
		return nil, notApplied("the answer about %q: %w", f.subject, bare(err))
	case m.Seq == 0:
		return nil, notApplied("the answer about %q has neither a message nor an error", f.subject)
	}
	r, err := decodeRecord(m.Data)
	if err != nil {
		return nil, notApplied("message %d of stream %s, on %q, is no record of this plugin: %w; another program wrote it, or a newer version", m.Seq, f.stream, f.subject, err)
	}
	s := &stored{record: r, seq: m.Seq, tok: r.Token, time: m.Time.UnixMilli()}
	e, _, _ := parseSubject(m.Subject)
	origin, copied := originOf(m.Hdrs)
	if copied {
		s.seq = 0
	}
	switch {
	case r.Status != store.StatusRunning: // it names its token
	case copied:
		s.tok = e.token(origin)
	default:
		s.tok = e.token(m.Seq)
	}
	return s, nil
}

// sourceHeader is where the server notes whence it copied a message: stream,
// sequence, and more.
const sourceHeader = "Nats-Stream-Source"

// originOf returns the sequence that a copied message had in its first stream.
func originOf(headers []byte) (seq uint64, copied bool) {
	if len(headers) == 0 {
		return 0, false
	}
	h, err := nats.DecodeHeadersMsg(headers)
	if err != nil {
		return 0, false
	}
	fields := strings.Fields(h.Get(sourceHeader))
	if len(fields) < 2 {
		return 0, len(fields) > 0
	}
	seq, _ = strconv.ParseUint(fields[1], 10, 64)
	return seq, true
}
