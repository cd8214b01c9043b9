package cli

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

func TestPluginDirectory(t *testing.T) {
	goCache, err := exec.CommandContext(t.Context(), "go", "env", "GOCACHE").Output()
	if err != nil {
		t.Fatal(err)
	}
	t.Setenv("GOCACHE", strings.TrimSpace(string(goCache)))
	t.Setenv("XDG_CACHE_HOME", t.TempDir())

	for name, c := range map[string]struct{ source, wantErr string }{
		"main package": {"package main\n\nfunc main() { print(\"built\") }\n", ""},
		"library":      {"package m\n", "must contain a package main"},
		"broken":       {"package main\n\nfunc main() { typo() }\n", "undefined: typo"},
		"no Go files":  {"", "has no Go files"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			t.Chdir(dir)
			for file, text := range map[string]string{"go.mod": "module example.com/m\n\ngo 1.27\n", "main.go": c.source} {
				if text == "" {
					continue
				}
				if err := os.WriteFile(filepath.Join(dir, file), []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}

			file, err := Plugin(t.Context(), ".")
			if c.wantErr != "" {
				if ExitCode(err) != ExitUsage || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("got %v; want a usage error with %q", err, c.wantErr)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}

			if out, err := exec.CommandContext(t.Context(), file).CombinedOutput(); string(out) != "built" {
				t.Errorf("the executable printed %q, %v", out, err)
			}
		})
	}
}

func TestPluginDirectoryWithProgram(t *testing.T) {
	for name, c := range map[string]struct{ settings, otherFile, wantErr string }{
		"program":         {"program: plugin.sh\nvariants: {default: {}}", "README", ""},
		"beside Go files": {"program: plugin.sh", "conformance_test.go", ""},
		"missing":         {"program: typo.sh", "README", "typo.sh: there is no such file"},
		"outside":         {"program: ../plugin.sh", "README", "in this directory or below"},
		"broken settings": {"program: [", "README", "conformance.yaml: yaml:"},
		"no program":      {"variants: {}", "README", `names a "program"`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Chdir(t.TempDir())
			for file, text := range map[string]string{settingsFile: c.settings, "plugin.sh": "", c.otherFile: ""} {
				if err := os.WriteFile(file, []byte(text), 0o700); err != nil {
					t.Fatal(err)
				}
			}

			file, err := Plugin(t.Context(), ".")
			if c.wantErr != "" {
				if ExitCode(err) != ExitUsage || !strings.Contains(err.Error(), c.wantErr) {
					t.Errorf("got %v; want a usage error with %q", err, c.wantErr)
				}
				return
			}

			if want, _ := filepath.Abs("plugin.sh"); file != want {
				t.Errorf("got %q, %v; want %q", file, err, want)
			}
		})
	}
}
