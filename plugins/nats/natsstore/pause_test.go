package natsstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPauseBatch(t *testing.T) {
	s := ownServer(t, "jetstream: enabled")
	backendtest.PauseBatch(t, openAny(t, withLease(map[string]any{"url": s.url})).(backendtest.Batcher))
}
