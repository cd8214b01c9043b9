package plugincmd

import (
	"embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/internal/cli"
)

// newBackendFiles has a copy of each template's example, which cannot be embedded directly because
// it is outside this directory. A test keeps the copies identical.
//
//go:embed newbackend
var newBackendFiles embed.FS

// ExampleBackend is the backend's name in every template.
const ExampleBackend = "mybackend"

// backendTemplate is a module that new-backend can write.
type backendTemplate struct {
	example string // directory in examples and in newBackendFiles
	inRoot  bool   // the example is part of the root module
	store   string // what the backend uses, for the output
}

var (
	storeTemplate     = backendTemplate{example: "mybackend", store: "a SQLite file"}
	cellsTemplate     = backendTemplate{example: "mongodb", store: "MongoDB"}
	claimOnlyTemplate = backendTemplate{example: "claimonly", store: "Redis", inRoot: true}
)

// NewBackendCommand returns the command new-backend.
func NewBackendCommand() *cobra.Command {
	var checkout string
	var cells, claimOnly bool
	cmd := &cobra.Command{
		Use:   "new-backend NAME",
		Short: "Create a backend from a template that already conforms",
		Long: `Creates the directory NAME with a Go module: a lease backend that stores records in a
SQLite file, and its conformance test. Adapt the code that reads and writes records to
your store; docs/backends/writing-a-backend.md explains how, and what to check first.

With -cells, the backend uses MongoDB instead, and its test needs a container engine.
Start from that template if your store can compare-and-set a record, but cannot write
500 records in one transaction. etcd is such a store. It also has no clock to read, so a
backend for etcd is safe only while the clocks of all hosts are synchronized.

With -claim-only, the backend only decides which instance runs a slot. It is the shortest
template. It uses Redis, and its test needs a container engine.`,
		Example: `  # Start a backend for a store with transactions
  anarchon new-backend mybackend -anarchon ../anarchon

  # Start a backend for a store with compare-and-set
  anarchon new-backend -cells etcd -anarchon ../anarchon`,
		Args: cli.One("give the new backend's name, such as mybackend"),
		RunE: func(cmd *cobra.Command, args []string) error {
			template := storeTemplate
			switch {
			case cells && claimOnly:
				return cli.Usagef("-cells and -claim-only select different templates; give one of them")
			case cells:
				template = cellsTemplate
			case claimOnly:
				template = claimOnlyTemplate
			}
			return newBackend(cmd.OutOrStdout(), template, args[0], checkout)
		},
	}

	cmd.Flags().StringVar(&checkout, "anarchon", "", "path of an anarchon checkout for the module to use; needed until anarchon is published")
	cmd.Flags().BoolVar(&cells, "cells", false, "use the template for compare-and-set stores, which implements record.Cells")
	cmd.Flags().BoolVar(&claimOnly, "claim-only", false, "use the template for a claim-only backend")
	return cmd
}

func newBackend(out io.Writer, template backendTemplate, name, checkout string) error {
	if !regexp.MustCompile(`^[a-z][a-z0-9-]{0,39}$`).MatchString(name) {
		return cli.Usagef("the name is %q; it must have 1 to 40 lower case letters, digits and hyphens, and start with a letter, "+
			"because it is used as a directory name, a program name and an option value", name)
	}

	files, err := moduleFiles(template, name, checkout)
	if err != nil {
		return err
	}
	if err := os.Mkdir(name, 0o755); err != nil {
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s already exists; choose another name, or remove it", name)
		}
		return err
	}

	err = fs.WalkDir(newBackendFiles, "newbackend/"+template.example, func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := newBackendFiles.ReadFile(path)
		files[strings.TrimSuffix(d.Name(), ".txt")] = strings.ReplaceAll(string(text), ExampleBackend, name)
		return err
	})
	if err != nil {
		return err
	}

	// The example needs images that only a checkout can build.
	files["conformance.yaml"] = strings.NewReplacer(
		"image: mongodb-", "image: mongo:",
		"image: redis-", "image: redis:",
		"disk: {preload: true}", `# disk: {preload: true} # needs "make images IMAGES=disk-stall" in the anarchon repository`,
	).Replace(files["conformance.yaml"])

	for file, text := range files {
		if err := os.WriteFile(filepath.Join(name, file), []byte(text), 0o644); err != nil {
			return err
		}
	}

	fmt.Fprintf(out, "Created %s, a backend that uses %s. Test it, then adapt main.go:\n\n  cd %s\n", name, template.store, name)
	if checkout == "" {
		fmt.Fprintln(out, "  go get github.com/anarchon-go/anarchon@latest\n  go mod tidy")
	}
	fmt.Fprintln(out, "  go test")
	return nil
}

// moduleFiles returns the contents of go.mod and, given a checkout, go.sum. With the checkout's
// versions, the new module needs no additional downloads.
func moduleFiles(template backendTemplate, name, checkout string) (map[string]string, error) {
	module := "module example.org/" + name + "\n"
	if checkout == "" {
		return map[string]string{"go.mod": module + "\ngo 1.27.0\n"}, nil
	}

	dir, err := filepath.Abs(checkout)
	if err != nil {
		return nil, err
	}
	source := filepath.Join(dir, "examples", template.example)
	dependency := ""
	if template.inRoot {
		source = dir
		dependency = fmt.Sprintf("\nrequire %[1]s v0.0.0\n\nreplace %[1]s => %q\n", version.Module, dir)
	}

	files := map[string]string{}
	for _, file := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(source, file))
		if err != nil {
			return nil, cli.Usagef("-anarchon is %q; it must be the root of a checkout of anarchon: %w", checkout, err)
		}
		files[file] = string(text)
	}

	// Replace the module line, and make the example's relative path to anarchon absolute.
	_, rest, _ := strings.Cut(files["go.mod"], "\n")
	files["go.mod"] = module + strings.Replace(rest, "anarchon => ../..", fmt.Sprintf("anarchon => %q", dir), 1) + dependency
	return files, nil
}
