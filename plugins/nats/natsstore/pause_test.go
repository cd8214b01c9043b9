package natsstore

import (
	"testing"

	"github.com/nats-io/nats-server/v2/server"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPauseBatch(t *testing.T) {
	s := ownServer(t, &server.Options{JetStream: true, StoreDir: t.TempDir()})
	backendtest.PauseBatch(t, openAny(t, withLease(map[string]any{"url": s.ClientURL()})).(backendtest.Batcher))
}
