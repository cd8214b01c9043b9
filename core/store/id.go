package store

import (
	"crypto/rand"
	"encoding/hex"
	"fmt"
	"time"
)

// Token is a fencing token. Every grant carries one, and within a job each grant has a greater
// token than all earlier grants. 0 means that the backend does not support fencing.
type Token int64

// ClaimID is the idempotency key of a claim: 128 random bits. The caller generates it once per
// claim, never derives it from other data or persists it, and resends it unchanged if the response
// is lost. The ID lets the store distinguish a winner that is retrying from a competitor.
type ClaimID [16]byte

// NewClaimID returns a new random ID. It is safe for concurrent use.
func NewClaimID() ClaimID {
	var id ClaimID
	rand.Read(id[:]) // never returns an error; crypto/rand crashes the program instead
	return id
}

// IsZero reports whether id is the zero value, which is not a valid ID.
func (id ClaimID) IsZero() bool { return id == ClaimID{} }

// String returns the id as 32 hexadecimal digits.
func (id ClaimID) String() string { return hex.EncodeToString(id[:]) }

// ParseClaimID parses the output of [ClaimID.String].
func ParseClaimID(s string) (ClaimID, error) {
	var id ClaimID
	if hex.DecodedLen(len(s)) != len(id) {
		return id, fmt.Errorf("store: claim id %q has %d characters; it must have 32 hexadecimal digits", clip(s), len(s))
	}
	if _, err := hex.Decode(id[:], []byte(s)); err != nil {
		return ClaimID{}, fmt.Errorf("store: claim id %q: %w", clip(s), err)
	}
	return id, nil
}

// Time converts Unix milliseconds, such as a slot or a reading of the store's clock, to a time in
// UTC.
func Time(ms int64) time.Time { return time.UnixMilli(ms).UTC() }
