package cli

import (
	"os"
	"path/filepath"
	"testing"
)

// A go.work in a parent directory is ignored, whether or not it lists the source.
func TestBuildInWorkspace(t *testing.T) {
	for name, uses := range map[string]string{"listed": "use ./module\n", "not listed": ""} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			root := filepath.Join(dir, "module")
			cache := t.TempDir()
			for file, text := range map[string]string{
				"go.work":                "go 1.27\n" + uses,
				"module/go.mod":          "module example.com/m\n\ngo 1.27\n",
				"module/program/main.go": "package main\n\nfunc main() {}\n",
			} {
				file = filepath.Join(dir, file)
				if err := os.MkdirAll(filepath.Dir(file), 0o700); err != nil {
					t.Fatal(err)
				}
				if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}

			file := filepath.Join(cache, "program")
			if err := goBuild(t.Context(), &source{root: root}, file, "program"); err != nil {
				t.Fatal(err)
			}
			if why := WhyNotExecutable(file); why != "" {
				t.Error(why)
			}
		})
	}
}
