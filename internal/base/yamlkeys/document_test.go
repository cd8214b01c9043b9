package yamlkeys

import (
	"fmt"
	"strings"
	"testing"
)

func TestDocument(t *testing.T) {
	for _, c := range []struct{ text, fault string }{
		{"name: x", ""},
		{"---\nname: x\n...\n", ""},
		{"", ""},
		{"# nothing\n", ""},
		{"name: x\n---\nname: y\n", "line 2: a second document begins"},
		{"name: x\n---\n", "a second document begins"},
		{"name: x\n---\n[", "yaml: line "},
		{"a: b\nname: caf\xe9 noir\n", `line 2: the byte 0xe9 after "name: caf" is not UTF-8; save the file as UTF-8`},
		{"```yaml\nname: x\n```\n", "line 1: ``` is a Markdown code fence"},
		{"a:\n  b: 1\n\tc: 2\n", "line 3: indented with a tab; YAML allows only spaces"},
		{"a: b\nname:\u00a0x\n", "line 2: the space in column 6 is U+00A0; replace it with an ASCII space"},
		{"a: 1\n# a\u00a0b\n\t# c\nname: [\n", "yaml: line "}, // odd whitespace in comments is not the cause
	} {
		node, err := Document([]byte(c.text))
		if c.fault == "" {
			wantNode := strings.Contains(c.text, "name")
			if err != nil || (node != nil) != wantNode {
				t.Errorf("Document(%q) = %v, %v; want no error, and a node: %t", c.text, node, err, wantNode)
			}
		} else if err == nil || !strings.Contains(err.Error(), c.fault) {
			t.Errorf("%q: %v; want %q", c.text, err, c.fault)
		}
	}
}

func TestSyntaxErrorNamesTheLineOfTheMistake(t *testing.T) {
	const validLines = 29
	valid := "jobs:\n" + strings.Repeat("  - name: backup\n    command: backup.sh\n", validLines/2)
	want := fmt.Sprintf("yaml: line %d:", validLines+1)

	for mistake, line := range map[string]string{
		"a key is indented too little":    "   timeout: 1h",
		"a key is indented too much":      "     timeout: 1h",
		"an entry is indented too little": " - name: report",
		"an entry lacks its dash":         "  name: report",
		"text follows a quoted value":     `    timeout: "1" h`,
		"a value contains a colon":        "    timeout: a: b",
		"an alias is unknown":             "    timeout: *long",
	} {
		_, err := Document([]byte(valid + line + "\n  - name: last\n"))
		if err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("%s: error = %v, want one that starts with %q", mistake, err, want)
		}
	}
}
