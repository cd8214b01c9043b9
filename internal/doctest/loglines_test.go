package doctest

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// TestLogLinesAreExplained: whoever is woken by a line that a host or a plugin writes finds
// it in docs/operations/log-messages.md, by its beginning, with what to do.
func TestLogLinesAreExplained(t *testing.T) {
	page, err := os.ReadFile(at("docs/operations/log-messages.md"))
	if err != nil {
		t.Fatal(err)
	}
	var told []string
	for row := range strings.Lines(string(page)) {
		if text, ok := strings.CutPrefix(row, "| `"); ok {
			text, _, _ = strings.Cut(text, "`")
			told = append(told, text)
		}
	}
	lines := logLines(t, at("core"), at("storekit"), at("plugins"))
	if len(lines) == 0 {
		t.Error("no log line was found in the source")
	}
	for _, line := range slices.Sorted(maps.Keys(lines)) {
		if !slices.ContainsFunc(told, func(text string) bool { return len(text) >= 8 && strings.HasPrefix(line, text) }) {
			t.Errorf("docs/operations/log-messages.md does not explain %q (%s)", line, lines[line])
		}
	}
	for _, text := range told {
		if strings.Contains(text, " ") && !slices.ContainsFunc(slices.Collect(maps.Keys(lines)), func(line string) bool { return strings.HasPrefix(line, text) }) {
			t.Errorf("docs/operations/log-messages.md explains %q, which nothing writes", text)
		}
	}
}

// TestSkipReasonsAreExplained: docs/operations/log-messages.md has a row for every reason to skip a slot.
func TestSkipReasonsAreExplained(t *testing.T) {
	page, err := os.ReadFile(at("docs/operations/log-messages.md"))
	if err != nil {
		t.Fatal(err)
	}
	file, err := parser.ParseFile(token.NewFileSet(), at("core/event.go"), nil, 0)
	if err != nil {
		t.Fatal(err)
	}
	reasons := 0
	ast.Inspect(file, func(n ast.Node) bool {
		v, ok := n.(*ast.ValueSpec)
		if !ok {
			return true
		}
		if kind, ok := v.Type.(*ast.Ident); ok && kind.Name == "SkipReason" {
			reasons++
			if text := textOf(v.Values[0]); !strings.Contains(string(page), "\n| "+text+" |") {
				t.Errorf("docs/operations/log-messages.md does not explain the reason %q", text)
			}
		}
		return true
	})
	if reasons == 0 {
		t.Error("no skip reason was found in the source")
	}
}

// logLines finds the texts of log lines in the Go files below some folders, each with its
// place. What is not known before the program runs is "…".
func logLines(t *testing.T, roots ...string) map[string]string {
	t.Helper()
	found := map[string]string{}
	files := token.NewFileSet()
	for _, root := range roots {
		err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case d.IsDir() && slices.Contains([]string{"internal", "tamper", "testdata", "coretest"}, d.Name()):
				return filepath.SkipDir
			case d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go"):
				return nil
			}
			file, err := parser.ParseFile(files, path, nil, 0)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				text := lineOf(n)
				if f, ok := n.(*ast.FuncDecl); ok && f.Name.Name == "logLine" && f.Recv == nil { // core's, of events
					ast.Inspect(f, func(n ast.Node) bool {
						if r, ok := n.(*ast.ReturnStmt); ok && len(r.Results) == 2 {
							if text := textOf(r.Results[0]); strings.Trim(text, "…") != "" {
								found[text] = files.Position(r.Pos()).String()
							}
						}
						return true
					})
				}
				if strings.Trim(text, "…") != "" {
					found[text] = files.Position(n.Pos()).String()
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return found
}

// lineOf returns the text that a call writes into a log, "" for any other node.
func lineOf(n ast.Node) string {
	call, ok := n.(*ast.CallExpr)
	if !ok {
		return ""
	}
	f, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return ""
	}
	at, known := map[string]int{"Debug": 0, "Info": 0, "Warn": 0, "Error": 0, "warn": 0, "logHost": 1, "LogAttrs": 2}[f.Sel.Name]
	if !known || at >= len(call.Args) {
		return ""
	}
	return textOf(call.Args[at])
}

// textOf is what is known of a string before the program runs.
func textOf(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
			return text
		}
	case *ast.BinaryExpr:
		return textOf(e.X) + textOf(e.Y)
	}
	return "…"
}
