package natsstore

import (
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/store"
)

// record is the body of a message and describes one run. A claim writes it with the status running,
// and a finish writes it again with the outcome.
type record struct {
	ID          string       `json:"id"` // claim id, hexadecimal
	Instance    string       `json:"instance"`
	Reason      string       `json:"reason"` // a later version may store other values; see [record.reason]
	Status      store.Status `json:"status"`
	HistorySize int          `json:"historySize"`
	Fingerprint string       `json:"fingerprint,omitempty"`
	Schedule    string       `json:"schedule,omitempty"` // old records lack Schedule and ByHand
	ByHand      bool         `json:"byHand,omitempty"`

	// A finish adds the following fields. Token and StartedAt preserve the values that were derived
	// from the era, sequence number and timestamp of the claim's message.
	Token     store.Token `json:"token,omitempty"`
	StartedAt int64       `json:"startedAt,omitempty"`
	Error     string      `json:"error,omitempty"`

	// Others holds the fields that this version does not know, so that a finish writes them back.
	Others jsontext.Value `json:",embed"`
}

func claimRecord(q *store.ClaimRequest) *record {
	return &record{
		ID: q.ID.String(), Instance: q.Instance, Reason: q.Reason.String(), Status: store.StatusRunning,
		HistorySize: q.HistorySize, Fingerprint: q.Fingerprint, Schedule: q.Schedule, ByHand: q.ByHand,
	}
}

// reason returns the reason of the claim. An unknown reason is read as scheduled, because no
// decision depends on the reason.
func (r *record) reason() store.Reason {
	var reason store.Reason
	if err := reason.UnmarshalText([]byte(r.Reason)); err != nil {
		return store.ReasonScheduled
	}
	return reason
}

// encode returns the record as JSON. It panics on an invalid status, which callers have ruled out.
func (r *record) encode() []byte {
	b, err := json.Marshal(r)
	if err != nil {
		panic(fmt.Sprintf("natsstore: encode a record: %v", err))
	}
	return b
}

// decodeRecord parses a record, which a later version may have written. An unknown status is an
// error, because decisions depend on the status.
func decodeRecord(b []byte) (*record, error) {
	var r record
	if err := json.Unmarshal(b, &r); err != nil {
		return nil, err
	}

	if r.ID == "" || r.Instance == "" || r.Status == 0 || r.Reason == "" {
		return nil, errors.New("id, instance, status or reason is missing")
	}
	return &r, nil
}

// storedRecord is a record together with the metadata of its message.
type storedRecord struct {
	*record
	seq  uint64      // sequence number in the claims stream; 0 if read from the history stream
	tok  store.Token // fencing token of the grant
	time int64       // timestamp of the message, in Unix milliseconds
}

// startedAt returns the time at which the slot was granted, on the server's clock.
func (s *storedRecord) startedAt() int64 {
	if s.Status == store.StatusRunning {
		return s.time
	}
	return s.StartedAt
}

// attempt converts the record to a history entry.
func (s *storedRecord) attempt(slot int64) store.Attempt {
	a := store.Attempt{
		Slot: slot, Attempt: 1, Token: s.tok, Instance: s.Instance, Reason: s.reason(), Status: s.Status,
		StartedAt: s.startedAt(), Error: s.Error, ByHand: s.ByHand,
	}
	if s.Status != store.StatusRunning {
		a.EndedAt = s.time
	}
	return a
}
