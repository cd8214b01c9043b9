package record

import (
	"cmp"
	jsonv1 "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"

	"github.com/anarchon-go/anarchon/core/rules"
	"github.com/anarchon-go/anarchon/core/store"
)

// storeFormat is the version of the stored data. Within a major version, fields are only added, and a
// version preserves the fields that it does not know.
const storeFormat = 1

// jobDoc is a job's stored record. It exists once the job has been granted or paused. A job that
// was only paused has no Newest.
type jobDoc struct {
	Format      int           `json:"format"`
	Job         string        `json:"job"`
	Newest      *ms           `json:"newest,omitzero"` // the newest slot ever granted
	LastToken   store.Token   `json:"lastToken,omitzero"`
	Runs        []attemptDoc  `json:"runs"` // the last attempt of each unfinished run, sorted by slot
	Ended       int           `json:"ended"`
	HistorySize int           `json:"historySize,omitzero"`
	Fingerprint string        `json:"fingerprint,omitzero"`
	Gaps        []ms          `json:"gaps,omitempty"` // the last two: from, to, from, to; see [rules.Job.KeptGaps]
	OlderGaps   []ms          `json:"olderGaps,omitempty"`
	PausedFrom  ms            `json:"pausedFrom,omitzero"`
	PausedUntil ms            `json:"pausedUntil,omitzero"`
	PausedBy    string        `json:"pausedBy,omitzero"`
	PausedWhy   string        `json:"pausedWhy,omitzero"`
	Repeats     uint64        `json:"repeats,omitzero"` // see [jobState.needsBarrier]
	Outcome     outcome       `json:",embed"`
	Others      unknownFields `json:",embed"`
}

// outcome records how the run of the newest slot ended, so that later claims of that slot need not
// read the history. It is valid only while Token equals the job's last token, because an older
// version preserves the fields without updating them.
type outcome struct {
	Token  store.Token  `json:"outcomeOf,omitzero"`
	Status store.Status `json:"outcome,omitzero"`
}

// attemptDoc is a stored attempt. It is part of the job's record until it ends, and then has its
// own.
type attemptDoc struct {
	Format int    `json:"format,omitzero"` // Format and Job are set only in a separate record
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
	Others     unknownFields `json:",embed"`
}

// claimDoc names the job that holds a claim id. While the job holds the id, no other job may use
// it.
type claimDoc struct {
	Format int    `json:"format"`
	Job    string `json:"job"`
}

// claimedFor returns the job that the record of a claim id names.
func claimedFor(r Record) (job string, err error) {
	var doc claimDoc
	if err := unmarshal(r.Data, &doc); err != nil || doc.Job == "" {
		return "", damagedError(r.Key, cmp.Or(err, errors.New("the field \"job\" is missing or empty")))
	}
	return doc.Job, nil
}

// unknownFields holds the members of a JSON object that a newer version wrote.
type unknownFields = jsontext.Value

// jsonOptions configures the encoding of records. Version 2 of package json is used because it
// preserves unknown fields and decodes in one pass.
var jsonOptions = json.JoinOptions(
	json.Deterministic(true), jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true),
	jsonv1.FormatByteArrayAsArray(true), jsonv1.FormatDurationAsNano(true),
)

func unmarshal(doc []byte, into any) error { return json.Unmarshal(doc, into, jsonOptions) }

// unmarshalStrict is like unmarshal but rejects unknown fields.
func unmarshalStrict(doc []byte, into any) error {
	return json.Unmarshal(doc, into, jsonOptions, json.RejectUnknownMembers(true))
}

func marshal(v any, options ...json.Options) []byte {
	doc, err := json.Marshal(v, append(options, jsonOptions)...)
	if err != nil {
		panic(err) // unreachable for this package's types; a panic fails only the current call
	}
	return doc
}

// marshalRequests omits zero fields, so that an older version meets a newly added field only in
// requests that use it.
func marshalRequests(q any) jsontext.Value { return marshal(q, json.OmitZeroStructFields(true)) }

func docOf(a *rules.Attempt, others unknownFields) attemptDoc {
	return attemptDoc{
		Slot:       ms(a.Slot),
		Attempt:    a.Attempt,
		Status:     a.Status,
		Holder:     a.Instance,
		Started:    ms(a.StartedAt),
		LeaseEnd:   ms(a.LeaseEnd),
		Ended:      ms(a.EndedAt),
		HandedOver: a.HandedOver,
		Error:      a.Error,
		Reason:     a.Reason,
		Overlap:    a.Overlap,
		LeaseMS:    a.Lease,
		Max:        a.Max,
		Counted:    a.Counted,
		Token:      a.Token,
		Claim:      a.Claim.String(),
		Schedule:   a.Schedule,
		ByHand:     a.ByHand,
		Others:     others,
	}
}

// attempt decodes the record of an ended attempt. Such a record is never rewritten, so its unknown
// fields are not kept.
func (byKey recordMap) attempt(key string) (a *rules.Attempt, err error) {
	var doc attemptDoc
	if err := unmarshal(byKey[key], &doc); err != nil {
		return nil, damagedError(key, err)
	}

	a, err = doc.attempt()
	if err != nil {
		return nil, damagedError(key, err)
	}
	return a, nil
}

func (doc *attemptDoc) attempt() (a *rules.Attempt, err error) {
	a = &rules.Attempt{
		Entry: rules.Entry{
			Slot:       int64(doc.Slot),
			Attempt:    doc.Attempt,
			Token:      doc.Token,
			Instance:   doc.Holder,
			Reason:     doc.Reason,
			Status:     doc.Status,
			HandedOver: doc.HandedOver,
			StartedAt:  int64(doc.Started),
			EndedAt:    int64(doc.Ended),
			Error:      doc.Error,
			ByHand:     doc.ByHand,
		},
		Overlap:    doc.Overlap,
		Lease:      doc.LeaseMS,
		LeaseEnd:   int64(doc.LeaseEnd),
		Max:        doc.Max,
		Counted:    doc.Counted,
		Unfinished: doc.Job == "", // only ended attempts have a separate record, which names the job
		Schedule:   doc.Schedule,
	}

	a.Claim, err = store.ParseClaimID(doc.Claim)
	if err != nil {
		return nil, err
	}
	return a, errors.Join(checkFormat(max(1, doc.Format)), a.Check())
}

// checkFormat validates the format number of a record or of the store.
func checkFormat(n int) error {
	switch {
	case n < 1:
		return fmt.Errorf("the format is %d, but must be a positive integer", n)
	case n > storeFormat:
		return fmt.Errorf("%w: the data has format %d, but this version supports only up to %d; upgrade this instance",
			store.ErrStoreFormat, n, storeFormat)
	}
	return nil
}
