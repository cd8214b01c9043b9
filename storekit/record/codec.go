package record

import (
	"cmp"
	"errors"
	"fmt"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
	jsonv1 "github.com/go-json-experiment/json/v1"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// Format is the format of what this package stores. Within a major version data only
// grows: fields are added, and those that a version does not know are written back.
const Format = 1

// jobDoc is a job's record. It is there once something was granted, or the job was paused;
// then it has no newest slot.
type jobDoc struct {
	Format      int          `json:"format"`
	Job         string       `json:"job"`
	Newest      *ms          `json:"newest,omitzero"` // slot ever granted
	LastToken   store.Token  `json:"lastToken,omitzero"`
	Runs        []attemptDoc `json:"runs"` // that go on, by slot: the last attempt of each
	Ended       int          `json:"ended"`
	HistorySize int          `json:"historySize,omitzero"`
	Fingerprint string       `json:"fingerprint,omitzero"`
	Gaps        []ms         `json:"gaps,omitempty"` // the last two: from, to, from, to; see [rules.Job.KeptGaps]
	OlderGaps   []ms         `json:"olderGaps,omitempty"`
	PausedFrom  ms           `json:"pausedFrom,omitzero"`
	PausedUntil ms           `json:"pausedUntil,omitzero"`
	PausedBy    string       `json:"pausedBy,omitzero"`
	PausedWhy   string       `json:"pausedWhy,omitzero"`
	Repeats     uint64       `json:"repeats,omitzero"` // see [page.needsBarrier]; older versions write it back unchanged
	Outcome     outcome      `json:",embed"`
	Others      more         `json:",embed"`
}

// outcome is how the run of the newest slot ended, so that those who claim it after that need
// not read the history. It counts while its token is the last one: a version that does not know
// it writes it back as it was.
type outcome struct {
	Token  store.Token  `json:"outcomeOf,omitzero"`
	Status store.Status `json:"outcome,omitzero"`
}

// attemptDoc is an attempt: in its job's record, or, once it is over, in its own.
type attemptDoc struct {
	Format int    `json:"format,omitzero"` // these two in a record of its own
	Job    string `json:"job,omitzero"`

	Slot       ms            `json:"slot"`
	Attempt    int           `json:"attempt"`
	Status     store.Status  `json:"status"`
	Holder     string        `json:"holder"`
	Started    ms            `json:"started"`
	LeaseEnd   ms            `json:"leaseEnd"`
	Ended      ms            `json:"ended,omitzero"`
	HandedOver bool          `json:"handedOver,omitzero"`
	Error      string        `json:"error,omitzero"`
	Reason     store.Reason  `json:"reason"`
	Overlap    store.Overlap `json:"overlap"`
	LeaseMS    int64         `json:"leaseMs"`
	Max        int           `json:"maxAttempts"`
	Counted    int           `json:"counted"`
	Token      store.Token   `json:"token"`
	Claim      string        `json:"claim"`
	Schedule   string        `json:"schedule,omitzero"`
	ByHand     bool          `json:"byHand,omitzero"`
	Others     more          `json:",embed"`
}

// claimDoc says which job a claim id was granted for, while it must not come for another.
type claimDoc struct {
	Format int    `json:"format"`
	Job    string `json:"job"`
}

// claimedFor returns the job that the record of a claim id names.
func claimedFor(r Record) (job string, err error) {
	var doc claimDoc
	if err := unmarshal(r.Data, &doc); err != nil || doc.Job == "" {
		return "", damaged(r.Key, cmp.Or(err, errors.New("it names no job")))
	}
	return doc.Job, nil
}

// more are the fields of an object that a newer version wrote.
type more = jsontext.Value

// dialect is the JSON of records. The package is Go 1.27's encoding/json/v2, which keeps unknown
// fields by itself, and reads in one pass.
var dialect = json.JoinOptions(
	json.Deterministic(true), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true),
	jsonv1.FormatByteArrayAsArray(true), jsonv1.FormatDurationAsNano(true),
)

func unmarshal(doc []byte, into any) error { return json.Unmarshal(doc, into, dialect) }

// strictly reads an object that must have no other fields.
func strictly(doc []byte, into any) error {
	return json.Unmarshal(doc, into, dialect, json.RejectUnknownMembers(true))
}

func marshal(v any, options ...json.Options) []byte {
	doc, err := json.Marshal(v, append(options, dialect)...)
	if err != nil {
		panic(err) // these types can't fail, and a panic of a call costs that call
	}
	return doc
}

// plain writes a request without its zero fields, so that one that a later version adds is
// met by older ones only if it is used.
func plain(q any) jsontext.Value { return marshal(q, json.OmitZeroStructFields(true)) }

func docOf(a *rules.Attempt, others more) attemptDoc {
	return attemptDoc{
		Slot: ms(a.Slot), Attempt: a.Attempt, Status: a.Status, Holder: a.Instance, Started: ms(a.StartedAt), LeaseEnd: ms(a.LeaseEnd),
		Ended: ms(a.EndedAt), HandedOver: a.HandedOver, Error: a.Error, Reason: a.Reason, Overlap: a.Overlap,
		LeaseMS: a.Lease, Max: a.Max, Counted: a.Counted, Token: a.Token, Claim: a.Claim.String(),
		Schedule: a.Schedule, ByHand: a.ByHand, Others: others,
	}
}

// attempt reads the record of an attempt that is over. It is never written again.
func (f found) attempt(key string) (a *rules.Attempt, err error) {
	var doc attemptDoc
	if err = unmarshal(f[key], &doc); err == nil {
		a, err = doc.attempt()
	}
	if err != nil {
		return nil, damaged(key, err)
	}
	return a, nil
}

func (doc *attemptDoc) attempt() (a *rules.Attempt, err error) {
	a = &rules.Attempt{
		Entry: rules.Entry{
			Slot: int64(doc.Slot), Attempt: doc.Attempt, Token: doc.Token, Instance: doc.Holder, Reason: doc.Reason, Status: doc.Status,
			HandedOver: doc.HandedOver, StartedAt: int64(doc.Started), EndedAt: int64(doc.Ended), Error: doc.Error, ByHand: doc.ByHand,
		},
		Overlap: doc.Overlap, Lease: doc.LeaseMS, LeaseEnd: int64(doc.LeaseEnd), Max: doc.Max, Counted: doc.Counted,
		Unfinished: doc.Job == "", // else it would be in its job's record
		Schedule:   doc.Schedule,
	}
	if a.Claim, err = store.ParseClaimID(doc.Claim); err != nil {
		return nil, err
	}
	return a, errors.Join(checkFormat(max(1, doc.Format)), a.Check())
}

// checkFormat judges the number that a record, or the store, says.
func checkFormat(n int) error {
	switch {
	case n < 1:
		return fmt.Errorf("format %d; it must be a number from 1", n)
	case n > Format:
		return fmt.Errorf("%w: it has format %d, and this version knows up to %d; upgrade this instance", store.ErrStoreFormat, n, Format)
	}
	return nil
}
