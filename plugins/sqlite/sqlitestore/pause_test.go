package sqlitestore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPauseBatch(t *testing.T) {
	backendtest.PauseBatch(t, open(t, testSettings(t)))
}
