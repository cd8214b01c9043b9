package main

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/kit"
)

// listedCommands holds the placeholders from before TestMain replaces them.
var listedCommands = kitCommands

// The placeholders in the help match the commands of anarchon-kit.
func TestKitIsListed(t *testing.T) {
	if a, b := slices.Sorted(maps.Keys(listedCommands)), slices.Sorted(maps.Keys(kit.Commands)); !slices.Equal(a, b) {
		t.Fatalf("the help lists %q, but anarchon-kit has %q", a, b)
	}

	for name, command := range kit.Commands {
		real, listed := command(), listedCommands[name]()
		if !listed.IsAvailableCommand() {
			t.Errorf("%s is hidden from the help", name)
		}
		if listed.Use != real.Use || listed.Short != real.Short {
			t.Errorf("%s is listed as %q: %q; anarchon-kit defines it as %q: %q", name, listed.Use, listed.Short, real.Use, real.Short)
		}
	}
}

func TestIsForKit(t *testing.T) {
	for line, want := range map[string]bool{
		"conform ./mine": true, "help scenarios": true, "help conform verify": true,
		"__complete conform -": true, "__completeNoDesc conform v": true,

		"": false, "help": false, "runs conform": false, "-plugin conform": false,
		"__complete conform": false, "help runs": false, "demo": false, "store setup postgres": false,
	} {
		if got := isForKit(strings.Fields(line)); got != want {
			t.Errorf("isForKit(%q) = %t, want %t", line, got, want)
		}
	}
}
