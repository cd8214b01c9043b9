package redisstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPauseBatch(t *testing.T) {
	backendtest.PauseBatch(t, open(t, fresh(t)))
}
