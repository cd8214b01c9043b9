package natsstore

import (
	"github.com/nats-io/nats.go/jetstream"

	"github.com/anarchon-go/anarchon/storekit/backend"
)

const (
	// metaServerVersion is the metadata key under which a stream's leader reports its version,
	// from NATS 2.11 on.
	metaServerVersion = "_nats.ver"
	// versionUnknown stands for the version of a remote server that has no stream yet.
	versionUnknown = "unknown"
	// versionUnreported stands for the version of a remote server that keeps stream metadata,
	// as 2.10 and newer do, but does not report its version there.
	versionUnreported = "2.10.x"
)

// expectedVersion returns the version of the server that would hold new streams. The connected
// server's version does not count if that server only forwards requests, as a leaf node does.
func (b *claimOnlyBackend) expectedVersion() string {
	conn, _ := b.link.current()
	if hasJetStream, _ := conn.ConnectedServerJetStream(); !hasJetStream || b.settings.domain != "" {
		return versionUnknown
	}
	return conn.ConnectedServerVersion()
}

// streamVersion returns the version of the server that leads a stream. The stream must have
// been probed, which determines whether it is local.
func (b *claimOnlyBackend) streamVersion(stream *jetstream.StreamConfig) string {
	if version := stream.Metadata[metaServerVersion]; version != "" {
		return version
	}

	conn, _ := b.link.current()
	version := conn.ConnectedServerVersion()
	if older, _ := backend.Older(version, "2.11"); older && b.api.isLocal() {
		return version
	}
	return versionUnreported
}
