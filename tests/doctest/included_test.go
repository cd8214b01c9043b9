package doctest

import (
	"flag"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"strings"
	"testing"
)

// TestShownCodeIsTheFile checks that code blocks match their source, which is compiled and tested.
// A block below <!-- file: PATH --> must equal that file. A block below <!-- file: PATH#NAME -->
// must equal the declaration of NAME in that file, including its doc comment.
func TestShownCodeIsTheFile(t *testing.T) {
	shown := 0
	for _, d := range documents(t) {
		for _, b := range d.blocks {
			if b.file == "" {
				continue
			}

			shown++
			text, err := readSource(b.file)
			if err != nil {
				t.Errorf("%s:%d: reading the source: %v", d.path, b.line, err)
				continue
			}
			if b.text == text {
				continue
			}

			if !*update {
				t.Errorf("%s:%d: the code block differs from %s; run: go test ./tests/doctest -update", d.path, b.line, b.file)
				continue
			}
			if err := replaceBlock(d.path, b, text); err != nil {
				t.Error(err)
			}
		}
	}

	if shown == 0 {
		t.Error("no document has a <!-- file: PATH --> marker")
	}
}

var update = flag.Bool("update", false, "update the code excerpts in the docs from their source files")

// replaceBlock replaces the content of block b in the document at path with text.
func replaceBlock(path string, b block, text string) error {
	old, err := os.ReadFile(at(path))
	if err != nil {
		return err
	}

	head := fmt.Sprintf("<!-- file: %s -->\n```%s\n", b.file, b.info)
	if strings.Count(string(old), head) != 1 {
		return fmt.Errorf("%s must include %s exactly once for -update to find the block", path, b.file)
	}
	return os.WriteFile(at(path), []byte(strings.Replace(string(old), head+b.text, head+text, 1)), 0o644)
}

// readSource returns the file for a reference "PATH", or one declaration for "PATH#NAME".
func readSource(ref string) (string, error) {
	path, name, hasName := strings.Cut(ref, "#")
	text, err := os.ReadFile(at(path))
	if err != nil || !hasName {
		return string(text), err
	}

	set := token.NewFileSet()
	file, err := parser.ParseFile(set, path, text, parser.ParseComments)
	if err != nil {
		return "", err
	}

	for _, decl := range file.Decls {
		doc, found := declares(decl, name)
		if !found {
			continue
		}

		from := decl.Pos()
		if doc != nil {
			from = doc.Pos()
		}
		return string(text[set.Position(from).Offset:set.Position(decl.End()).Offset]) + "\n", nil
	}
	return "", fmt.Errorf("%s declares no %s", path, name)
}

func declares(decl ast.Decl, name string) (doc *ast.CommentGroup, found bool) {
	switch d := decl.(type) {
	case *ast.FuncDecl:
		return d.Doc, d.Name.Name == name
	case *ast.GenDecl:
		for _, spec := range d.Specs {
			switch s := spec.(type) {
			case *ast.TypeSpec:
				found = found || s.Name.Name == name
			case *ast.ValueSpec:
				for _, n := range s.Names {
					found = found || n.Name == name
				}
			}
		}
		return d.Doc, found
	}
	return nil, false
}

func TestSourceOfADeclaration(t *testing.T) {
	got, err := readSource("tests/doctest/included_test.go#answer")
	if want := fmt.Sprintf("// answer is shown by the test above.\nconst answer = %d\n", answer); err != nil || got != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}

	if _, err := readSource("tests/doctest/included_test.go#nothing"); err == nil {
		t.Error("readSource succeeded for a declaration that does not exist")
	}
}

// answer is shown by the test above.
const answer = 42
