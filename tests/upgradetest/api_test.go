package upgradetest

import (
	"cmp"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestExportedAPI checks that a program that follows the previous release's manual compiles with the
// current packages, and that constants keep their values.
func TestExportedAPI(t *testing.T) {
	t.Parallel()
	exportData := func(v *version) string {
		file := filepath.Join(temp, v.name+".export")
		compile(t, v.dir(t), apidiff(t), "-m", "-w", file, module)
		return file
	}
	changes := run(t, ".", apidiff(t), "-m", "-incompatible", exportData(previous), exportData(current))

	root := previous.dir(t)
	manual := run(t, root, "grep", "-rhI", "--exclude-dir=internals", "--exclude=*_test.go", "", "README.md", "docs", "examples")
	deprecated := func(pkg string) []string { return deprecatedNames(t, filepath.Join(root, pkg)) }
	if broken := promised(changes, manual, upgradeSteps(t), deprecated); len(broken) > 0 {
		t.Errorf("these changes break programs that follow the manual:\n%s\n"+
			"Keep the name or, if users gain, give the upgrade step in CHANGELOG.md, with the name as `package.Name`.", strings.Join(broken, "\n"))
	}
}

func apidiff(t *testing.T) string {
	return current.build(t, "apidiff", "golang.org/x/exp/cmd/apidiff", "build", "-modfile=tools/pinned/go.mod")
}

// apiChange matches a line of apidiff, and captures the package and the name, such as (*Store).Pause.
var apiChange = regexp.MustCompile(`^- (?:\./|package ` + module + `/)([\w/]+)\.?([^:,]*)`)

// promised filters the changes that apidiff reports as incompatible. It keeps those in a package that
// the manual uses, unless the name was deprecated or the changelog mentions it.
func promised(changes, manual, changelog string, deprecated func(pkg string) []string) (broken []string) {
	for line := range strings.Lines(changes) {
		line = strings.TrimSpace(line)
		if m := apiChange.FindStringSubmatch(line); m != nil {
			pkg, name := m[1], strings.NewReplacer("(*", "", ")", "").Replace(m[2])
			isInManual := regexp.MustCompile("[/`]" + pkg + "[\"`)]|\\b" + path.Base(pkg) + `\.[A-Z]`).MatchString(manual) // its path, or one of its names
			isAnnounced := strings.Contains(changelog, "`"+strings.TrimSuffix(path.Base(pkg)+"."+name, ".")+"`")
			isExample := strings.HasPrefix(pkg, "examples/")
			if !isInManual || isAnnounced || isExample || slices.Contains(deprecated(pkg), name) {
				continue
			}
		}
		if line != "" {
			broken = append(broken, line)
		}
	}
	return broken
}

// deprecatedNames returns the deprecated names of the package in dir, a field or a method as Type.Name.
func deprecatedNames(t *testing.T, dir string) (names []string) {
	add := func(doc *ast.CommentGroup, prefix string, idents ...*ast.Ident) {
		for _, ident := range idents {
			if strings.Contains("\n"+doc.Text(), "\nDeprecated:") {
				names = append(names, prefix+ident.Name)
			}
		}
	}

	for _, file := range must(filepath.Glob(filepath.Join(dir, "*.go")))(t) {
		var owner string       // the type whose fields are visited, with a dot
		var group *ast.GenDecl // has the comment of a declaration without parentheses
		ast.Inspect(must(parser.ParseFile(token.NewFileSet(), file, nil, parser.ParseComments))(t), func(node ast.Node) bool {
			switch n := node.(type) {
			case *ast.GenDecl:
				group = n
			case *ast.TypeSpec:
				owner = n.Name.Name + "."
				add(cmp.Or(n.Doc, group.Doc), "", n.Name)
			case *ast.ValueSpec:
				add(cmp.Or(n.Doc, group.Doc), "", n.Names...)
			case *ast.Field:
				add(n.Doc, owner, n.Names...)
			case *ast.FuncDecl:
				receiver := ""
				if n.Recv != nil {
					receiver = strings.TrimPrefix(types.ExprString(n.Recv.List[0].Type), "*") + "."
				}
				add(n.Doc, receiver, n.Name)
				return false
			}
			return true
		})
	}
	return names
}

func TestPromised(t *testing.T) {
	changes := `- ./core/store.IsUnknown: changed from func(error) bool to func(error, ...int) bool
- ./core/store.LateTolerance: value changed from 10000000000 to 11000000000
- ./core/store.(*Old).Method: removed
- ./core/store.Announced: removed
- ./core/unmentioned.Name: removed
- ./examples/recipes.Hello: removed
- package ` + module + `/core/coretest: removed
- package ` + module + `/conformance/matrix: removed

`
	want := []string{
		"- ./core/store.IsUnknown: changed from func(error) bool to func(error, ...int) bool",
		"- ./core/store.LateTolerance: value changed from 10000000000 to 11000000000",
		"- package " + module + "/core/coretest: removed",
	}
	manual := `store.Store recipes.Hello import "` + module + `/core/coretest"`
	got := promised(changes, manual, "`store.Announced` is removed.", func(string) []string { return []string{"Old.Method"} })
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
}
