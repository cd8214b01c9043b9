package sqlitestore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestPageListsOptions(t *testing.T) { backendtest.PageListsOptions(t, Info()) }
