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

// TestLogLinesAreExplained checks that docs/operations/log-messages.md has a row for every message
// that a host or a plugin logs, and no row for a message that is never logged. A row matches a
// message by prefix.
func TestLogLinesAreExplained(t *testing.T) {
	page, err := os.ReadFile(at("docs/operations/log-messages.md"))
	if err != nil {
		t.Fatal(err)
	}
	var documented []string
	for row := range strings.Lines(string(page)) {
		if text, ok := strings.CutPrefix(row, "| `"); ok {
			text, _, _ = strings.Cut(text, "`")
			documented = append(documented, text)
		}
	}
	lines := logLines(t, at("cmd/anarchon/internal/croncmd"), at("cmd/anarchon/internal/shell"), at("core"), at("storekit"), at("plugins"))
	if len(lines) == 0 {
		t.Error("no log line was found in the source")
	}
	for _, line := range slices.Sorted(maps.Keys(lines)) {
		if !slices.ContainsFunc(documented, func(text string) bool { return len(text) >= 8 && strings.HasPrefix(line, text) }) {
			t.Errorf("docs/operations/log-messages.md does not explain %q (%s)", line, lines[line])
		}
	}
	for _, text := range documented {
		if strings.Contains(text, " ") && !slices.ContainsFunc(slices.Collect(maps.Keys(lines)), func(line string) bool { return strings.HasPrefix(line, text) }) {
			t.Errorf("docs/operations/log-messages.md explains %q, which is never logged", text)
		}
	}
}

// TestSkipReasonsAreExplained checks that docs/operations/log-messages.md has a row for every
// core.SkipReason.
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
			if text := literalText(v.Values[0]); !strings.Contains(string(page), "\n| "+text+" |") {
				t.Errorf("docs/operations/log-messages.md does not explain the reason %q", text)
			}
		}
		return true
	})
	if reasons == 0 {
		t.Error("no skip reason was found in the source")
	}
}

// logLines returns the log messages in the Go files below roots, mapped to their source positions.
// Parts of a message that are computed at run time appear as "…".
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
				text := logMessage(n)
				if f, ok := n.(*ast.FuncDecl); ok && f.Name.Name == "logLine" && f.Recv == nil { // core.logLine returns the message for each event
					ast.Inspect(f, func(n ast.Node) bool {
						if r, ok := n.(*ast.ReturnStmt); ok && len(r.Results) == 2 {
							if text := literalText(r.Results[0]); strings.Trim(text, "…") != "" {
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

// logMessage returns the message if n is a logging call, and "" otherwise.
func logMessage(n ast.Node) string {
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
	return literalText(call.Args[at])
}

// literalText returns the text of a string expression, with "…" in place of each operand that is
// not a literal.
func literalText(e ast.Expr) string {
	switch e := e.(type) {
	case *ast.BasicLit:
		if text, err := strconv.Unquote(e.Value); err == nil && e.Kind == token.STRING {
			return text
		}
	case *ast.BinaryExpr:
		return literalText(e.X) + literalText(e.Y)
	}
	return "…"
}
