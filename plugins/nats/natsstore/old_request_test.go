package natsstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestOldRequestIsRefused(t *testing.T) {
	t.Parallel()
	backendtest.OldRequestIsRefused(t, open(t, options(t)))
}
