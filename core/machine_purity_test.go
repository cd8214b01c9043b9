package core

import (
	"go/ast"
	"go/parser"
	"go/token"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// machineImports are the packages that the machine's files may import. Packages for
// locks, contexts and I/O are deliberately absent.
var machineImports = []string{
	"cmp", "errors", "fmt", "maps", "math", "math/rand/v2", "slices", "strings", "time",
	"github.com/anarchon-go/anarchon/core/internal/inflight",
	"github.com/anarchon-go/anarchon/core/internal/splitmix",
	"github.com/anarchon-go/anarchon/core/internal/timerheap",
	"github.com/anarchon-go/anarchon/core/store",
	"github.com/anarchon-go/anarchon/core/internal/controller",
	"github.com/anarchon-go/anarchon/internal/control",
}

// TestMachineIsPure checks that the machine's files use no clock, goroutine, channel
// operation, lock or global source of randomness. The scripts and the simulation are
// reproducible only as long as that holds.
func TestMachineIsPure(t *testing.T) {
	files, err := filepath.Glob("machine*.go")
	if err != nil {
		t.Fatal(err)
	}
	controllerFiles, err := filepath.Glob("internal/controller/*.go")
	if err != nil {
		t.Fatal(err)
	}
	files = append(files, controllerFiles...)
	files = slices.DeleteFunc(files, func(name string) bool { return strings.HasSuffix(name, "_test.go") })
	if len(files) == 0 {
		t.Fatal("no file matches machine*.go")
	}
	fset := token.NewFileSet()
	for _, name := range files {
		file, err := parser.ParseFile(fset, name, nil, parser.SkipObjectResolution)
		if err != nil {
			t.Fatal(err)
		}
		ast.Inspect(file, func(n ast.Node) bool {
			if what := impurity(n); what != "" {
				t.Errorf("%s: the machine must not use %s; move it to the driver", fset.Position(n.Pos()), what)
			}
			return true
		})
	}
}

// impurity describes n if the machine must not use it, and returns "" otherwise.
func impurity(n ast.Node) string {
	switch n := n.(type) {
	case *ast.ImportSpec:
		if n.Name != nil { // an alias would hide the package from isImpure
			return "an import alias"
		}
		if !slices.Contains(machineImports, strings.Trim(n.Path.Value, `"`)) {
			return "package " + n.Path.Value
		}
	case *ast.GoStmt:
		return "a goroutine"
	case *ast.SelectStmt, *ast.SendStmt:
		return "a channel operation"
	case *ast.UnaryExpr:
		if n.Op == token.ARROW {
			return "a channel operation"
		}
	case *ast.SelectorExpr:
		if pkg, ok := n.X.(*ast.Ident); ok && isImpure(pkg.Name, n.Sel.Name) {
			return pkg.Name + "." + n.Sel.Name
		}
	}
	return ""
}

// isImpure reports whether pkg.name reads a clock or a global source of randomness.
func isImpure(pkg, name string) bool {
	switch pkg {
	case "time":
		return slices.Contains([]string{"Now", "Since", "Until", "Sleep", "After", "AfterFunc", "Tick", "NewTimer", "NewTicker"}, name)
	case "rand":
		return name != "Rand"
	case "store":
		return name == "NewClaimID"
	}
	return false
}
