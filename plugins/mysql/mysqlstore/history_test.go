package mysqlstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestHistoryBatch(t *testing.T) {
	backendtest.HistoryBatch(t, mustStart(t, freshOptions(t)))
}
