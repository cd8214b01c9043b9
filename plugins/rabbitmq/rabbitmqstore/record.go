package rabbitmqstore

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// record is one message of the log. Its entries are evaluated in order. A record without entries is
// a mark, which its writer reads back to find the current end of the log.
//
// Readers ignore unknown fields and unknown kinds of entry. A change that they must not ignore
// requires a higher Format.
type record struct {
	Format int    `json:"format"`
	Writer string `json:"writer"` // random ID of the session that wrote the record
	Seq    uint64 `json:"seq"`    // sequence number per writer, starting at 1
	// SentAt is the writer's time in Unix milliseconds. It does not affect which claim wins,
	// only how much of the log a reader verifies.
	SentAt int64 `json:"sentAt"`
	// SlotTTL is the writer's memory window in milliseconds. Every reader uses the longest window
	// that it has seen.
	SlotTTL int64   `json:"slotTtl"`
	Entries []entry `json:"entries,omitempty"`
}

// Kinds of entry.
const (
	kindClaim  = "claim"
	kindFinish = "finish"
)

// entry is a claim or a finish.
type entry struct {
	Kind string `json:"kind"`
	Job  string `json:"job"`
	Slot int64  `json:"slot"`
	ID   string `json:"id"` // claim id, hexadecimal

	// Fields of a claim.
	After       int    `json:"after,omitempty"`
	Instance    string `json:"instance,omitempty"`
	Reason      string `json:"reason,omitempty"`
	HistorySize int    `json:"historySize,omitempty"`
	Fingerprint string `json:"fingerprint,omitempty"`
	Schedule    string `json:"schedule,omitempty"`
	ByHand      bool   `json:"byHand,omitempty"`

	// Fields of a finish.
	Outcome string `json:"outcome,omitempty"`
	Error   string `json:"error,omitempty"`
}

func claimEntry(q *store.ClaimRequest) entry {
	return entry{
		Kind: kindClaim, Job: q.Job, Slot: q.Slot, ID: q.ID.String(), After: q.After,
		Instance: q.Instance, Reason: q.Reason.String(), HistorySize: q.HistorySize, Fingerprint: q.Fingerprint,
		Schedule: q.Schedule, ByHand: q.ByHand,
	}
}

func finishEntry(q *store.FinishRequest) entry {
	return entry{
		Kind: kindFinish, Job: q.Job, Slot: q.Slot, ID: q.ID.String(),
		Outcome: q.Outcome.String(), Error: store.CutError(q.Error),
	}
}

// reason parses e.Reason. An unknown reason is not an error, because the reason is informational
// and must not invalidate the claim.
func (e *entry) reason() store.Reason {
	r := store.ReasonScheduled
	_ = r.UnmarshalText([]byte(e.Reason))
	return r
}

// status returns the run's status after this finish.
func (e *entry) status() store.Status {
	o := store.OutcomeInterrupted
	_ = o.UnmarshalText([]byte(e.Outcome))
	return o.Status()
}

// encode returns the record as JSON. It cannot fail, because requests have already been validated.
func (r *record) encode() []byte {
	b, err := json.Marshal(r)
	if err != nil {
		panic(fmt.Sprintf("rabbitmqstore: encode a record: %v", err))
	}
	return b
}

// errForeign means that a message is not an anarchon record.
var errForeign = errors.New("not an anarchon record")

// decode parses a record. If the record has a newer format, only Format is set in the result.
func decode(b []byte) (*record, error) {
	r := new(record)
	err := json.Unmarshal(b, r) // fills in the other fields even if one has the wrong type
	switch {
	case r.Writer != "" && r.Format > storeFormat:
		return &record{Format: r.Format}, nil
	case err != nil || r.Format < 1 || r.Writer == "":
		return nil, errForeign
	}
	return r, nil
}
