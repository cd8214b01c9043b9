package mysqlstore

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

// TestPageListsOptions checks that docs/stores/mysql.md contains the generated table of options and
// mentions every server setting in the store's description.
func TestPageListsOptions(t *testing.T) {
	backendtest.PageListsOptions(t, Info())
	text := backendtest.ReadPage(t, Info())
	for _, name := range settings {
		if !strings.Contains(text, "`"+name) {
			t.Errorf("docs/stores/mysql.md does not mention %s", name)
		}
	}
}
