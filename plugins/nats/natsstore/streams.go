package natsstore

import (
	"math"
	"strconv"
	"time"

	"github.com/nats-io/nats.go/jetstream"
)

// Keys of the metadata by which a stream is known as one of ours.
const (
	metaFormat    = "anarchon.format"
	metaNamespace = "anarchon.namespace"
	metaRole      = "anarchon.stream" // claims, history or lease
)

const (
	roleClaims  = "claims"
	roleHistory = "history"
	roleLease   = "lease"
)

// Minimum of a stream's max_msg_size: no record is greater, fields of later
// versions included.
const minMessageSize = 64 << 10

// noLimit is what the server says where there is none.
const noLimit = -1

// margin is how much longer than the window messages are kept, for servers whose
// clocks differ or are set.
func margin(window time.Duration) time.Duration {
	return min(max(window/10, time.Second), 30*time.Second)
}

// windowOf is the longest window whose slots a stream with this age keeps; 0 is no limit.
func windowOf(maxAge time.Duration) time.Duration {
	if maxAge <= 0 {
		return math.MaxInt64
	}
	// The margin is a tenth, within its bounds.
	return max(time.Millisecond, min(max(maxAge/11*10, maxAge-30*time.Second), maxAge-time.Second))
}

// stream is what all streams have in common: no limit but one message for a subject, and if one
// is ever full it refuses, and does not forget.
func (s *settings) stream(name, role, keeps string, subjects ...string) *jetstream.StreamConfig {
	c := &jetstream.StreamConfig{
		Name:              name,
		Description:       "anarchon: " + keeps + "; do not edit",
		Subjects:          subjects,
		Retention:         jetstream.LimitsPolicy,
		Discard:           jetstream.DiscardNew,
		MaxMsgs:           noLimit,
		MaxBytes:          noLimit,
		MaxMsgsPerSubject: 1,
		MaxMsgSize:        noLimit,
		MaxConsumers:      noLimit,
		Storage:           jetstream.FileStorage,
		Replicas:          s.replicas,
		DenyDelete:        true,
		Metadata:          map[string]string{metaFormat: strconv.Itoa(Format), metaNamespace: token(s.namespace), metaRole: role},
	}
	if s.memory && role != roleLease {
		c.Storage = jetstream.MemoryStorage
	}
	return c
}

// claimsConfig is the stream that remembers. Messages leave it by age only.
//
// Its sequences count from 1, and tokens from its era. JetStream's first_seq would
// do without eras, but NATS 2.10 empties a stream that has one when it restarts.
func (s *settings) claimsConfig(e era) *jetstream.StreamConfig {
	c := s.stream(s.layout.claims, roleClaims, "who runs which slot", s.layout.all(e))
	c.MaxAge, c.MaxMsgsPerSubject, c.DenyPurge = s.window+margin(s.window), noLimit, true
	return c
}

// historyConfig is the stream of what became of the runs: the server copies the
// claims stream into it, and it keeps the last message of each slot.
func (s *settings) historyConfig() *jetstream.StreamConfig {
	c := s.stream(s.layout.history, roleHistory, "what became of the runs")
	c.Discard, c.Sources = jetstream.DiscardOld, []*jetstream.StreamSource{{Name: s.layout.claims}}
	return c
}

// leaseConfig is the stream of the strategy lease: a subject for each record, and its last
// message. Its subjects are all of the namespace's: the server then lets the two
// strategies not use one namespace.
func (s *settings) leaseConfig() *jetstream.StreamConfig {
	c := s.stream(s.layout.lease, roleLease, "who runs what, and what became of it", s.layout.root+">")
	c.AllowDirect = true
	return c
}
