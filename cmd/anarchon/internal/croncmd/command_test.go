package croncmd

import (
	"os/user"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cmdtest"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/crontab"
)

// Stores remember the names that were generated without MAILTO and MAILFROM.
func TestMailVariablesDoNotAffectGeneratedNames(t *testing.T) {
	const text = "MAILTO=z\n0 1 * * * sh a\nMAILTO=a\nMAILFROM=b\n0 2 * * * sh a\n"
	var memories []map[string]nameMemory
	for _, text := range []string{text, strings.ReplaceAll(text, "MAIL", "# MAIL")} {
		file, err := crontab.Load(cmdtest.WriteFile(t, filepath.Join(t.TempDir(), "crontab"), text), crontab.Options{Zone: time.UTC})
		if err != nil {
			t.Fatal(err)
		}

		named, memory := decideNames(*file, nil, true)
		if got := joinNames(named); got != "sh sh:2" {
			t.Errorf("%q: the names are %q, want sh and sh:2", text, got)
		}
		memories = append(memories, memory)
	}

	if !reflect.DeepEqual(memories[0], memories[1]) {
		t.Errorf("the store remembers %v with the variables, and %v without", memories[0], memories[1])
	}
}

func TestOnlyLineWithoutUserInheritsHome(t *testing.T) {
	self, err := user.Current()
	if err != nil {
		t.Skip(err)
	}

	for name, want := range map[string]bool{"": true, self.Username: false, "another-user": false} {
		env := lineEnv(crontab.Job{User: name}, []string{"HOME=/srv"})
		if got := slices.Contains(env, "HOME=/srv"); got != want {
			t.Errorf("user %q inherits HOME: %t, want %t", name, got, want)
		}
	}
}
