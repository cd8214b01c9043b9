package mysqlstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPauseBatch(t *testing.T) {
	backendtest.PauseBatch(t, mustStart(t, freshOptions(t)).(backendtest.Batcher))
}
