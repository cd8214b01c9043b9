package redisstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestHistoryBatch(t *testing.T) {
	backendtest.HistoryBatch(t, open(t, fresh(t).with(options{"strategy": strategyLease})))
}
