package natsstore

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// describe says what the claim-only strategy can do. It has no clock: the time of a message
// is the server's, but the answer to a publish does not tell it.
func (b *Backend) describe(ctx context.Context, version string, h *home) store.Description {
	s, d := &b.settings, b.observe(ctx, version, h.forbidden, h.claims, h.history)
	d.Kind, d.Memory, d.Clock = store.KindClaimOnly, store.Memory{Window: min(s.window, windowOf(h.claims.MaxAge))}, store.ClockNone
	d.Fenced, d.History, d.Format = true, true, Format
	d.Settings = append(d.Settings, store.Setting{Name: "duplicateWindow", Value: store.FormatDuration(s.window)})
	return d
}

// observe says what is seen of a server and of the streams of a strategy, the deciding one
// first.
func (b *Backend) observe(ctx context.Context, version string, forbidden error, streams ...*jetstream.StreamConfig) store.Description {
	s := &b.settings
	d := store.Description{
		Product:  "NATS " + version,
		Warnings: warnings(s, version, streams...),
		Settings: []store.Setting{
			{Name: "namespace", Value: s.namespace},
			{Name: "subjects", Value: strings.Join(streams[0].Subjects, " ")},
			{Name: "callTimeout", Value: store.FormatDuration(s.callTimeout)},
		},
	}
	for _, c := range streams {
		d.Settings = append(d.Settings,
			store.Setting{Name: c.Name + " storage", Value: strings.ToLower(c.Storage.String())},
			store.Setting{Name: c.Name + " replicas", Value: strconv.Itoa(c.Replicas)},
			store.Setting{Name: c.Name + " max_age", Value: ageText(c)},
		)
	}
	if forbidden != nil {
		d.Warnings = append(d.Warnings, "this user may look, and run no jobs: "+bare(forbidden).Error())
	}
	if used, limit := b.api.room(ctx, streams[0].Storage); limit > 0 && used >= limit/5*4 {
		d.Warnings = append(d.Warnings, fmt.Sprintf("the account uses %d of the %d bytes that it may store; when it is full no slot is granted: raise its limit, or remove streams that nobody needs", used, limit))
	}
	return d
}

// describeEmpty adds d, the description of the planned streams, to the refusal of a namespace
// that has none of them. If one of the streams exists, the namespace is damaged or is being
// set up, and the refusal is returned unchanged.
func (b *Backend) describeEmpty(ctx context.Context, refusal error, d store.Description, planned ...*jetstream.StreamConfig) error {
	ctx, cancel := context.WithTimeout(ctx, maxSetUpPatience)
	defer cancel()
	for _, stream := range planned {
		if have, err := b.lookUp(ctx, stream.Name); have != nil || err != nil {
			return refusal
		}
	}
	// A read-only user may not list streams, which says nothing about the service.
	if names, err := b.neighbours(ctx, planned[0]); err == nil && len(names) > 0 {
		d.Warnings = append(d.Warnings, emptystore.CannotStart+bare(b.neighbourError(planned[0], names)).Error())
	}
	hasJetStream, _ := b.link.conn.ConnectedServerJetStream()
	if s := &b.settings; s.replicas > 1 && s.domain == "" && hasJetStream && b.link.conn.ConnectedClusterName() == "" {
		d.Warnings = append(d.Warnings, fmt.Sprintf("%sreplicas is %d, but the server is not part of a cluster; set replicas to 1, or name a cluster in url", emptystore.CannotStart, s.replicas))
	}
	return &emptystore.Error{Err: refusal, Description: d}
}

func ageText(c *jetstream.StreamConfig) string {
	if c.MaxAge <= 0 {
		return "no limit"
	}
	return store.FormatDuration(c.MaxAge)
}

func warnings(s *settings, version string, streams ...*jetstream.StreamConfig) (all []string) {
	for _, have := range streams {
		if err := s.check(have); err != nil { // all but a program that only looks are refused for it
			all = append(all, emptystore.CannotStart+bare(err).Error())
		}
	}
	claims, history := streams[0], streams[len(streams)-1]
	warn := func(cond bool, text string) {
		if cond {
			all = append(all, text)
		}
	}
	memory := claims.Storage == jetstream.MemoryStorage
	warn(memory, "storage: stream "+claims.Name+" lies in memory: if all servers that hold it stop, every slot is forgotten and may run a second time, and the history is gone; for a memory that outlives them remove the streams and set storage to file")
	warn(!memory && history.Storage == jetstream.MemoryStorage, "storage: stream "+history.Name+" lies in memory: if all servers that hold it stop, the history is gone; remove it, and set storage to file")
	warn(!memory && claims.Replicas < 2, "sync_interval: the server answers before it syncs to the disk (every 2 minutes by default; a client can't see the setting). A process that is killed forgets nothing, but a host that loses power forgets the slots of that time, and they may run a second time; set sync_interval: always in the server's jetstream block")
	warn(!memory && claims.Replicas >= 2, "sync_interval: servers answer before they sync to the disk (every 2 minutes by default; a client can't see the setting), and replicas do not make up for it: one host that loses power and comes back while another is slow or cut off can make the cluster forget slots, which may then run a second time; set sync_interval: always in the jetstream block of every server")
	warn(version == versionUnreported, "version: stream "+claims.Name+" is on another server, which runs NATS 2.10 and does not report its patch version; releases before 2.10.23 may lose acknowledged messages when they are killed: check that server, or upgrade it to 2.11 or newer")
	parts, _ := backend.Older(version, "2.11")
	warn(parts && claims.Replicas >= 2, "replicas: in a cluster of NATS "+version+" conditional publishes, which claims are, can make the copies of a stream differ when a leader changes, and then a slot may be granted twice; upgrade the servers to 2.11 or newer")
	warn(claims.Replicas < 2, "replicas: stream "+claims.Name+" lies on one server: while it is down no slot is granted, and a lost disk forgets them all; in a cluster set replicas to 3")
	warn(s.insecure, "insecureSkipVerify: the server's certificate is not checked, so whoever is in between can read and change everything; name its authority in caFile instead")
	return all
}
