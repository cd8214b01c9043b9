package doctest

import (
	"fmt"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestCommandsExist checks that the make targets and paths in the shell blocks of README.md and
// CONTRIBUTING.md exist.
func TestCommandsExist(t *testing.T) {
	docs := documents(t)
	targets := makeTargets(t)
	commands := 0

	for _, name := range []string{"README.md", "CONTRIBUTING.md"} {
		d, ok := docs[name]
		if !ok {
			t.Errorf("%s is missing", name)
		}
		for _, b := range d.blocks {
			if b.info != "sh" {
				continue
			}
			for line := range strings.Lines(b.text) {
				commands++
				if err := checkCommand(line, targets); err != nil {
					t.Errorf("%s:%d: command %s: %v", name, b.line, strings.TrimSpace(line), err)
				}
			}
		}
	}

	if commands == 0 {
		t.Error("no command found: are the shell blocks marked sh?")
	}
}

// TestStoreSetupHasAnEffect checks that no page advises "anarchon store setup" as if it changed the
// store. Without -run it only prints SQL and succeeds, so running the command would not show the error.
// With -run it needs -store, because it may otherwise connect to the driver's default server.
func TestStoreSetupHasAnEffect(t *testing.T) {
	mention := regexp.MustCompile("(?m)`anarchon store setup[^`]*`( prints)?|^ *anarchon store setup.*")
	effect := regexp.MustCompile(` -run .*-store | \| | prints$`)

	for name := range documents(t) {
		if name == "docs/reference/command-line.md" { // it describes the command itself
			continue
		}
		for _, command := range mention.FindAllString(readPage(t, name), -1) {
			if !effect.MatchString(command) {
				t.Errorf("%s: %s does not set up the reader's store; add -run -store URL, pipe it to a client, or say that it prints", name, command)
			}
		}
	}
}

// checkCommand returns an error if line names a make target or a repository path (an argument that
// starts with ./ or .ci/) that does not exist. It skips paths that start with ./my, which the
// reader creates, and paths in ./bin, which are build outputs.
func checkCommand(line string, targets []string) error {
	line, _, _ = strings.Cut(strings.TrimSpace(line), "#")
	words := strings.Fields(line)
	for i, w := range words {
		isMakeArgument := words[0] == "make" && i > 0
		isOption := strings.HasPrefix(w, "-") || strings.Contains(w, "=")
		if isMakeArgument && !isOption && !slices.Contains(targets, w) {
			return fmt.Errorf("the Makefile has no target %q", w)
		}

		if _, value, ok := strings.Cut(w, "="); ok {
			w = value
		}
		w = strings.TrimSuffix(w, "/...")
		isPath := strings.HasPrefix(w, "./") || strings.HasPrefix(w, ".ci/")
		isCreatedLater := strings.HasPrefix(w, "./my") || strings.HasPrefix(w, "./bin/")
		if !isPath || isCreatedLater {
			continue
		}
		if _, err := os.Stat(at(path.Clean(w))); err != nil {
			return fmt.Errorf("%s does not exist", w)
		}
	}
	return nil
}

func makeTargets(t *testing.T) []string {
	t.Helper()
	text, err := os.ReadFile(at("Makefile"))
	if err != nil {
		t.Fatal(err)
	}

	var targets []string
	for _, m := range regexp.MustCompile(`(?m)^([a-z][a-z-]*):(?:[^=]|$)`).FindAllStringSubmatch(string(text), -1) {
		targets = append(targets, m[1])
	}
	if !slices.Contains(targets, "test") {
		t.Fatalf("the Makefile's targets are %q; want test among them", targets)
	}
	return targets
}

func TestCheckCommand(t *testing.T) {
	targets := []string{"test", "bench"}
	tests := []struct {
		line string
		want bool
	}{
		{"make test", true},
		{"make -j2 test CGO_ENABLED=1", true},
		{"make tset", false},
		{"go test ./core/...", true},
		{"go test ./kore/...", false},
		{"go test ./internal -plugin=./internal", true},
		{"go test ./internal -plugin=./plugins/none", false},
		{"go test ./internal -plugin=./mybackend", true},
		{"./bin/anarchon demo # built by make", true},
		{".ci/none", false},
		{"# a remark", true},
		{"", true},
	}

	for _, tt := range tests {
		if err := checkCommand(tt.line, targets); (err == nil) != tt.want {
			t.Errorf("checkCommand(%q) = %v, want success: %v", tt.line, err, tt.want)
		}
	}
}
