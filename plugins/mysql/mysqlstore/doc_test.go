package mysqlstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPageListsOptions(t *testing.T) { backendtest.PageListsOptions(t, Info()) }

func TestPageNamesSettings(t *testing.T) {
	backendtest.PageNamesSettings(t, Info(), "max_connections", "sync_binlog = 1", "read_only = ON", "AFTER_SYNC")
}
