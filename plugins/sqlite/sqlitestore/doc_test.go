package sqlitestore

import (
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/optiontable"
)

// TestPageListsOptions checks that docs/stores/sqlite.md contains the generated table of options.
func TestPageListsOptions(t *testing.T) {
	b, err := os.ReadFile("../../../docs/stores/sqlite.md")
	if err != nil {
		t.Fatal(err)
	}
	if table := optiontable.Of(Info().Options); !strings.Contains(string(b), table) {
		t.Errorf("docs/stores/sqlite.md must have this table, line by line:\n%s", table)
	}
}
