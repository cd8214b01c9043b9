package storekit

import (
	"bytes"
	"encoding/json"
	"errors"
	"flag"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

var update = flag.Bool("update", false, "rewrite the golden files")

func TestRunFromShell(t *testing.T) {
	for _, c := range []struct {
		name string
		args []string
		code int
	}{
		{"describe", []string{"describe"}, 0},
		{"version", []string{"--version"}, 0},
		{"help", []string{"--help"}, 0},
		{"nothing", nil, 2},
		{"unknown", []string{"serve", "-v"}, 2},
	} {
		t.Run(c.name, func(t *testing.T) {
			var out, errOut bytes.Buffer
			code := runFromShell(newFake, append([]string{"/usr/lib/anarchon-plugin-fake"}, c.args...), &out, &errOut)
			if code != c.code {
				t.Errorf("exit code %d; want %d", code, c.code)
			}
			used, unused := &out, &errOut
			if code != 0 {
				used, unused = unused, used
			}
			if used.Len() == 0 || unused.Len() > 0 {
				t.Errorf("stdout %q, stderr %q; want only stdout on success, and only stderr on failure", &out, &errOut)
			}

			got := append(out.Bytes(), errOut.Bytes()...)
			golden := filepath.Join("testdata", "byhand_"+c.name+".txt")
			if *update {
				if err := os.WriteFile(golden, got, 0o644); err != nil {
					t.Fatal(err)
				}
			}

			want, err := os.ReadFile(golden)
			if err != nil {
				t.Fatal(err)
			}
			if !bytes.Equal(got, want) {
				t.Errorf("got\n%s\nwant\n%s", got, want)
			}
		})
	}
}

// TestStartedInAShell runs a plugin's process as a user would.
func TestStartedInAShell(t *testing.T) {
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}

	cmd := exec.Command(self, "describe")
	cmd.Env = append(os.Environ(), envActAs+"=plugin")
	out, err := cmd.Output()
	if err != nil {
		t.Fatal(err)
	}

	var info Info
	if err := json.Unmarshal(out, &info); err != nil {
		t.Fatalf("decode %s: %v", out, err)
	}
	if info.Name != "fake" {
		t.Errorf("Name = %q, want fake", info.Name)
	}
	if len(info.Options) != 4 {
		t.Errorf("got %d options, want 4", len(info.Options))
	}
	if info.Protocols[0] != ProtocolVersion {
		t.Errorf("Protocols = %v, want %v first", info.Protocols, ProtocolVersion)
	}

	cmd = exec.Command(self)
	cmd.Env = append(os.Environ(), envActAs+"=plugin")
	err = cmd.Run()
	if exit, ok := errors.AsType[*exec.ExitError](err); !ok || exit.ExitCode() != 2 {
		t.Errorf("without arguments: %v; want exit code 2", err)
	}
}
