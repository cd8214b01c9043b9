package doctest

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const configurationPage = "docs/reference/configuration.md"

const configurationIntro = `# Configuration

<!-- Generated from doc comments by "go test ./internal/e2e/doctest -run TestConfigurationIsCurrent -update". Do not edit. -->

A job needs only a name, a schedule and a handler. Every other field has a default, which its zero value selects.

The keys of ` + "`Plugin.Config`" + ` depend on the store. See [PostgreSQL](../stores/postgres.md), [MySQL](../stores/mysql.md), [SQLite](../stores/sqlite.md), [Redis](../stores/redis.md), [NATS](../stores/nats.md) or [RabbitMQ](../stores/rabbitmq.md).

[Timing and clocks](timing-and-clocks.md) explains how the timing settings constrain each other, and [Guarantees and limits](guarantees.md) lists the stores that support leases.
`

// TestConfigurationIsCurrent checks that the configuration reference matches the doc comments of
// the configuration structs. With -update, it rewrites the page.
func TestConfigurationIsCurrent(t *testing.T) {
	var page strings.Builder
	page.WriteString(configurationIntro)
	for _, name := range []string{"core.Job", "core.Options", "core.Timing", "storekit.Plugin"} {
		doc, fields := findStruct(t, name)
		fmt.Fprintf(&page, "\n## %s\n\n%s\n\n| Field | Type | Default | Meaning |\n|---|---|---|---|\n", name, commentToMarkdown(doc.Text()))
		for _, field := range fields {
			typ := types.ExprString(field.Type)
			for _, id := range field.Names {
				if !id.IsExported() {
					continue
				}
				def, meaning := splitDefault(commentToMarkdown(field.Doc.Text()), typ)
				if def == "" || meaning == "" {
					t.Fatalf(`%s.%s needs a doc comment with its meaning and either "The default is X." or "Required."`, name, id.Name)
				}
				fmt.Fprintf(&page, "| `%s` | `%s` | %s | %s |\n", id.Name, typ, def, meaning)
			}
		}
	}
	if *update {
		if err := os.WriteFile(at(configurationPage), []byte(page.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	got, err := os.ReadFile(at(configurationPage))
	if err != nil {
		t.Fatal(err)
	}
	if string(got) != page.String() {
		t.Errorf("%s is out of date; run: go test ./internal/e2e/doctest -run %s -update", configurationPage, t.Name())
	}
}

// findStruct returns the doc comment and the fields of a struct type such as "core.Job".
func findStruct(t *testing.T, qualified string) (*ast.CommentGroup, []*ast.Field) {
	t.Helper()
	dir, name, _ := strings.Cut(qualified, ".")
	paths, err := filepath.Glob(at(dir + "/*.go"))
	if err != nil {
		t.Fatal(err)
	}
	for _, path := range paths {
		if strings.HasSuffix(path, "_test.go") {
			continue
		}
		file, err := parser.ParseFile(token.NewFileSet(), path, nil, parser.ParseComments)
		if err != nil {
			t.Fatal(err)
		}
		for _, decl := range file.Decls {
			gen, ok := decl.(*ast.GenDecl)
			if !ok || gen.Tok != token.TYPE {
				continue
			}
			for _, spec := range gen.Specs {
				spec := spec.(*ast.TypeSpec)
				if s, ok := spec.Type.(*ast.StructType); ok && spec.Name.Name == name {
					return gen.Doc, s.Fields.List
				}
			}
		}
	}
	t.Fatalf("struct %s not found", qualified)
	return nil, nil
}

var (
	docLinkPattern     = regexp.MustCompile(`\[([A-Z][\w.]*)\]`)
	docPathPattern     = regexp.MustCompile(`\bdocs/([\w/-]+\.md)`)
	defaultSentence    = regexp.MustCompile(` The default is (.+?)\.( |$)`)
	zeroValueByType    = map[string]string{"string": "`\"\"`", "bool": "`false`", "int": "`0`", "time.Duration": "`0`"}
	nillableTypePrefix = regexp.MustCompile(`^(\[\]|\*|map\[|func\()`)
)

// commentToMarkdown converts a doc comment to one line that fits into a table cell.
func commentToMarkdown(comment string) string {
	text := strings.Join(strings.Fields(comment), " ")
	text = docLinkPattern.ReplaceAllString(text, "`$1`")
	text = docPathPattern.ReplaceAllString(text, "[$0](../$1)")
	return strings.NewReplacer("|", `\|`, "$", `\$`).Replace(text)
}

// splitDefault separates a field's default from the rest of its comment. If the comment names no
// default, the default is the zero value of typ, or "" if typ does not reveal its zero value.
func splitDefault(comment, typ string) (def, meaning string) {
	if meaning, ok := strings.CutSuffix(comment, " Required."); ok {
		return "required", meaning
	}
	if m := defaultSentence.FindStringSubmatch(comment); m != nil {
		return m[1], strings.Replace(comment, m[0], m[2], 1)
	}
	if nillableTypePrefix.MatchString(typ) {
		return "`nil`", comment
	}
	return zeroValueByType[typ], comment
}
