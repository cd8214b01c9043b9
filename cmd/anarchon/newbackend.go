package main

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

	"github.com/anarchon-go/anarchon/internal/cli"
)

// The files are those of examples/mybackend, which is a module of its own and can't be
// embedded from there; a test compares them.
//
//go:embed newbackend
var newBackendFiles embed.FS

const exampleBackend = "mybackend"

func newBackendCommand() *cobra.Command {
	var checkout string
	cmd := &cobra.Command{
		Use:   "new-backend NAME",
		Short: "Write the folder of a new backend, which passes the conformance suite",
		Long: `Makes the folder NAME with a Go module: a lease backend that keeps records in a SQLite
file, and the test that proves it. Change how it reads and writes records into what your
store needs; docs/writing-a-backend.md says how, and what to look up first.`,
		Example: `  anarchon new-backend mysql -anarchon ../anarchon`,
		Args:    cli.One("give the new backend's name, such as mysql"),
		RunE: func(cmd *cobra.Command, args []string) error {
			return newBackend(cmd.OutOrStdout(), args[0], checkout)
		},
	}
	cmd.Flags().StringVar(&checkout, "anarchon", "", "a checkout of anarchon, which the module then uses; default: its newest release")
	return cmd
}

func newBackend(out io.Writer, name, checkout string) error {
	if !regexp.MustCompile(`^[a-z][a-z0-9-]{0,39}$`).MatchString(name) {
		return cli.Usagef("the name is %q; it must have 1 to 40 lower case letters, digits and hyphens, and begin with a letter: it becomes a folder, a program and an option's value", name)
	}
	files, err := moduleFiles(name, checkout)
	if err != nil {
		return err
	}
	if err := os.Mkdir(name, 0o755); err != nil {
		if errors.Is(err, fs.ErrExist) {
			return fmt.Errorf("%s is there already; choose another name, or remove it", name)
		}
		return err
	}
	err = fs.WalkDir(newBackendFiles, "newbackend", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		text, err := newBackendFiles.ReadFile(path)
		files[strings.TrimSuffix(d.Name(), ".txt")] = strings.ReplaceAll(string(text), exampleBackend, name)
		return err
	})
	if err != nil {
		return err
	}
	for file, text := range files {
		if err := os.WriteFile(filepath.Join(name, file), []byte(text), 0o644); err != nil {
			return err
		}
	}
	fmt.Fprintf(out, "%s is a backend on a SQLite file. Prove it, then make it yours in main.go:\n\n  cd %s\n", name, name)
	if checkout == "" {
		fmt.Fprintln(out, "  go get github.com/anarchon-go/anarchon@latest\n  go mod tidy")
	}
	fmt.Fprintln(out, "  go test -v .")
	return nil
}

// moduleFiles are go.mod and, with a checkout, its go.sum: then nothing is downloaded that
// the checkout has not needed itself.
func moduleFiles(name, checkout string) (map[string]string, error) {
	module := "module example.org/" + name + "\n"
	if checkout == "" {
		return map[string]string{"go.mod": module + "\ngo 1.26.0\n"}, nil
	}
	dir, err := filepath.Abs(checkout)
	if err != nil {
		return nil, err
	}
	files := map[string]string{}
	for _, file := range []string{"go.mod", "go.sum"} {
		text, err := os.ReadFile(filepath.Join(dir, "examples", exampleBackend, file))
		if err != nil {
			return nil, cli.Usagef("-anarchon is %q; it must be the root of a checkout of anarchon: %w", checkout, err)
		}
		files[file] = string(text)
	}
	_, rest, _ := strings.Cut(files["go.mod"], "\n")
	files["go.mod"] = module + strings.Replace(rest, "anarchon => ../..", fmt.Sprintf("anarchon => %q", dir), 1)
	return files, nil
}
