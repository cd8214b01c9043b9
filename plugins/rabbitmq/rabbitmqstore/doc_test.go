package rabbitmqstore

import (
	"os"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/optiontable"
)

// The table of options in the docs must match the option schema.
func TestPageListsOptions(t *testing.T) {
	const page = "docs/stores/rabbitmq.md"
	text, err := os.ReadFile("../../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	table := optiontable.Of(Info().Options)
	if !strings.Contains(string(text), table) {
		t.Errorf("%s must have this table, line by line:\n%s", page, table)
	}
}
