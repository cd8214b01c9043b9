package output

import (
	"strings"
	"testing"
)

func TestParagraphIndentsAllButCommands(t *testing.T) {
	got := Paragraph("full\x1b; run:\n\tvacuum --all\nCERTIFIED\n")
	if want := "full\\x1b; run:\n\tvacuum --all\n  CERTIFIED"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestParagraphRowKeepsCommandsAndColumns(t *testing.T) {
	table := NewTable("store", "Redis")
	table.ParagraphRow("  warning", "first run:\n\tCONFIG SET a b\nthen wait")
	table.Row("  kind", "lease")

	var got strings.Builder
	table.Print(&got)
	want := "store      Redis\n  warning  first run:\n\tCONFIG SET a b\n    then wait\n  kind     lease\n"
	if got.String() != want {
		t.Errorf("got\n%s\nwant\n%s", &got, want)
	}
}
