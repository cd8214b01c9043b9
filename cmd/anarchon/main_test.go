package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/kit"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// envBackend lets this program choose its backend as a service may.
const envBackend = "ANARCHON_TEST_BACKEND"

// renamed is a backend under the name that was chosen.
type renamed struct{ storekit.Backend }

func (r renamed) Info() storekit.Info {
	info := r.Backend.Info()
	info.Name = os.Getenv(envBackend)
	return info
}

var programs string // the directory of those that tests build

func TestMain(m *testing.M) {
	if os.Getenv(envBackend) != "" {
		storekit.Embed(func(env storekit.Env) storekit.Backend { return renamed{sqlitestore.New(env)} })
	}
	if os.Getenv(envServerLike) != "" {
		storekit.Embed(func(env storekit.Env) storekit.Backend { return serverLike{sqlitestore.New(env)} })
	}
	storekit.Embed(sqlitestore.New)
	kitCommands = kit.Commands
	var err error
	if programs, err = os.MkdirTemp("", "anarchon-cmd-test-"); err != nil {
		panic(err)
	}
	defer os.RemoveAll(programs)
	m.Run()
}

// built builds a program, once for all tests, into a directory of its own.
func built(name, folder string) func() (string, error) {
	return sync.OnceValues(func() (string, error) {
		path := filepath.Join(programs, name, name)
		if out, err := exec.Command("go", "build", "-ldflags=-w", "-o", path, folder).CombinedOutput(); err != nil {
			return "", fmt.Errorf("go build: %w\n%s", err, out)
		}
		return path, nil
	})
}

var (
	sqlitePlugin = built("anarchon-plugin-sqlite", "../../plugins/sqlite")
	anarchon     = built("anarchon", ".")
)

// TestOutputFails: a command that can't write fails, also one that would go on for ever.
func TestOutputFails(t *testing.T) {
	plugin, path := filled(t, time.Minute)
	reader, out := io.Pipe()
	reader.CloseWithError(errors.New("the disk is full"))
	for _, command := range []string{"runs", "doctor", "runs -follow", "ui -port 0"} {
		var errs strings.Builder
		args := append(strings.Fields(command), "-plugin", plugin, "-config", "path="+path)
		if code := cli.Run(t.Context(), rootCommand(), args, out, &errs); code != cli.ExitFailed || errs.String() != "anarchon: the disk is full\n" {
			t.Errorf("%s: exit code %d, %s", command, code, &errs)
		}
	}
}

// TestBareOption: an option of a plugin without its flag is shown as it must be.
func TestBareOption(t *testing.T) {
	if code, _, errs := said(t, "doctor", "path=jobs.db"); code != cli.ExitUsage || !strings.Contains(errs, "did you mean -config path=jobs.db?") {
		t.Errorf("exit code %d, %s", code, errs)
	}
}

// TestFlagOfWrongKind: what a flag takes is said, not how Go failed to read it.
func TestFlagOfWrongKind(t *testing.T) {
	for args, want := range map[string]string{
		"next @daily -n two":        `-number is "two"; it must be a whole number; see: anarchon next --help`,
		"runs -every 5":             `-every is "5"; it must be a duration with its unit, such as 30s or 5m; see`,
		"scenarios -seed -1":        `-seed is "-1"; it must be a whole number from 0; see`,
		"next @daily --json=please": `-json is "please"; it must be true or false; see`,
	} {
		if code, _, errs := said(t, strings.Fields(args)...); code != cli.ExitUsage || !strings.Contains(errs, want) {
			t.Errorf("%s: exit code %d, %s", args, code, errs)
		}
	}
}

// TestVersionIsAFlag: who types the command that other programs have is told.
func TestVersionIsAFlag(t *testing.T) {
	if code, _, errs := said(t, "version"); code != cli.ExitUsage || !strings.Contains(errs, "anarchon --version") {
		t.Errorf("exit code %d, %s", code, errs)
	}
}

// TestCompletionAfterConfig: to complete a line its flags are read twice, which gives no option
// twice; and -config is offered again.
func TestCompletionAfterConfig(t *testing.T) {
	if _, out, errs := said(t, "__complete", "runs", "--config", "path=jobs.db", "--c"); !strings.HasPrefix(out, "--config\t") {
		t.Errorf("it offers %q; %s", out, errs)
	}
	if code, _, errs := said(t, "runs", "-config", "path=a", "-config", "path=a"); code != cli.ExitUsage || !strings.Contains(errs, `"path" twice`) {
		t.Errorf("exit code %d, %s", code, errs)
	}
}
