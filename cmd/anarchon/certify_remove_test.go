package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// thirdParty is another author's backend. It stores its data with the SQLite backend, and its
// behavior selects a bug. With "quiet-sqlite", it passes for the bundled plugin and has no warning.
type thirdParty struct {
	storekit.Backend
	behavior string
}

// envThirdParty makes the test binary serve thirdParty with the given behavior.
const envThirdParty = "ANARCHON_TEST_THIRD_PARTY"

func init() {
	if behavior := os.Getenv(envThirdParty); behavior != "" {
		storekit.Serve(func(env storekit.Env) storekit.Backend {
			b := thirdParty{sqlitestore.New(env), behavior}
			if behavior == "lacks-remove" {
				return struct{ storekit.Backend }{b}
			}
			return b
		})
		os.Exit(0)
	}
}

func (b thirdParty) Info() storekit.Info {
	info := b.Backend.Info()
	if b.behavior != "quiet-sqlite" {
		info.Name = "thirdparty"
	}
	return info
}

func (b thirdParty) Configure(ctx context.Context, cfg storekit.Config) error {
	switch b.behavior {
	case "unreachable":
		return store.ErrUnavailable
	case "escapes-in-error":
		return errors.New(textWithEscapes)
	}
	return b.Backend.Configure(ctx, cfg)
}

const (
	thirdPartyWarning = "a crash loses claims"
	thirdPartyCommand = "mydb vacuum --database 'a, or b' --tables jobs,attempts"
	textWithEscapes   = "full \x1b]0;title\a \u009b2J" // would set a terminal's title, and clear its screen
)

func (b thirdParty) Describe(ctx context.Context) (store.Description, error) {
	d, err := b.Backend.Describe(ctx)
	d.Warnings = []string{thirdPartyWarning}
	switch b.behavior {
	case "quiet-sqlite":
		d.Warnings = nil
	case "command-in-warning":
		d.Warnings = []string{"the table is full; run:\n\t" + thirdPartyCommand + "\nand restart the server"}
	case "escapes-in-warning":
		d.Warnings = []string{textWithEscapes}
	}
	return d, err
}

func (b thirdParty) Remove(ctx context.Context, cfg storekit.Config) error {
	switch b.behavior {
	case "unreachable":
		return store.ErrUnavailable
	case "checks-options": // like Redis
		if strings.HasSuffix(cfg.String("namespace"), "-short") && cfg.Bool("create") {
			return errors.New("the namespace has another memory window")
		}
	case "kills-host":
		return signalProcess(os.Getppid(), syscall.SIGKILL)
	case "hangs-up": // as if the terminal closed during the first Remove of each namespace
		if os.Mkdir(cfg.String("path")+"."+cfg.String("namespace"), 0o700) == nil {
			err := errors.Join(signalProcess(os.Getppid(), syscall.SIGHUP), signalProcess(os.Getpid(), syscall.SIGHUP))
			<-ctx.Done()
			return err
		}
	case "removes-nothing":
		return nil
	case "removes-all", "removes-all-and-fails":
		files, err := filepath.Glob(cfg.String("path") + "*")
		for _, f := range files {
			err = errors.Join(err, os.Remove(f))
		}
		if b.behavior == "removes-all-and-fails" {
			return errors.New("connection lost")
		}
		return err
	}
	return b.Backend.(storekit.Remover).Remove(ctx, cfg)
}

func signalProcess(pid int, s os.Signal) error {
	p, err := os.FindProcess(pid)
	if err != nil {
		return err
	}
	return p.Signal(s)
}

// thirdPartyArgs returns the arguments that certify thirdParty on the database at path.
func thirdPartyArgs(t *testing.T, behavior, path string, more ...string) []string {
	t.Helper()
	return slices.Concat([]string{"certify"}, thirdPartyFlags(t, behavior, path), more)
}

// thirdPartyFlags returns the flags that open the database at path with thirdParty.
func thirdPartyFlags(t *testing.T, behavior, path string) []string {
	t.Helper()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	return []string{"-plugin", self, "-env", envThirdParty + "=" + behavior, "-config", "path=" + path}
}

// A Remove that deletes everything does not run unless the user opts in, and is then a fault.
func TestCertifyProtectsServiceFromRemove(t *testing.T) {
	if testing.Short() {
		t.Skip("waits 10 s for a store to forget")
	}
	t.Parallel()

	plugin, path := populatedStore(t, time.Hour)
	var result struct {
		Certified                    bool
		Faults, Warnings, LeftBehind []string
	}

	// By default, certify leaves its namespace behind, and the service keeps its runs.
	code, out, errs := runCommand(t, thirdPartyArgs(t, "removes-all", path, "-json")...)
	if err := json.Unmarshal([]byte(out), &result); err != nil || code != cli.ExitOK {
		t.Fatalf("exit code %d, %v; want success and JSON\n%s%s", code, err, out, errs)
	}
	if !result.Certified {
		t.Fatalf("Certified = false, want true\n%s%s", out, errs)
	}
	if len(result.LeftBehind) != 1 {
		t.Fatalf("LeftBehind = %q, want one namespace", result.LeftBehind)
	}
	if len(result.Warnings) != 2 || result.Warnings[1] != thirdPartyWarning {
		t.Fatalf("Warnings = %q, want two, ending with %q", result.Warnings, thirdPartyWarning)
	}
	for _, want := range []string{"thirdparty has no conformance certificate", result.LeftBehind[0] + " is left behind", "neither restarted nor filled"} {
		if !strings.Contains(errs, want) {
			t.Errorf("the messages lack %q:\n%s", want, errs)
		}
	}

	// "first line" is in the error of a run of populatedStore.
	if _, out, errs := runCommand(t, "runs", "-plugin", plugin, "-config", "path="+path, "n"); !strings.Contains(out, "first line") {
		t.Errorf("the service lost its runs:\n%s%s", out, errs)
	}

	// With -trust-remove, certify calls Remove and finds the fault.
	code, out, errs = runCommand(t, thirdPartyArgs(t, "removes-all", path, "-json", "-trust-remove")...)
	if err := json.Unmarshal([]byte(out), &result); err != nil || code != cli.ExitFailed {
		t.Fatalf("-trust-remove: exit code %d, %v; want failure and JSON\n%s%s", code, err, out, errs)
	}
	if result.Certified {
		t.Error("-trust-remove: Certified = true, want false")
	}
	if want := "Remove is unsafe"; !strings.Contains(strings.Join(result.Faults, ""), want) {
		t.Errorf("-trust-remove: Faults = %q, want %q", result.Faults, want)
	}
}

func TestCertifyWithoutRemoveDoesNotSuggestTrust(t *testing.T) {
	if testing.Short() {
		t.Skip("waits 5 s for a store to forget")
	}
	t.Parallel()

	code, out, errs := runCommand(t, thirdPartyArgs(t, "lacks-remove", filepath.Join(t.TempDir(), "jobs.db"), "-config", "create=true")...)
	wantExitCode(t, code, cli.ExitOK, errs)
	wantText(t, errs, "with the store's own tools")
	wantNoText(t, errs, "-trust-remove")
	if !strings.Contains(out, "warning: "+thirdPartyWarning) {
		t.Errorf("the report lacks the store's warning:\n%s", out)
	}
}

func TestCertifyVerifiesRemove(t *testing.T) {
	t.Parallel()
	for behavior, want := range map[string]string{
		"correct":               "removed namespace default-certify-0",
		"removes-all":           "Remove is unsafe",
		"removes-all-and-fails": "Remove is unsafe",
		"removes-nothing":       "still has its run",
	} {
		path := filepath.Join(t.TempDir(), "jobs.db")
		args := thirdPartyArgs(t, behavior, path, "-config", "create=true", "-remove", "default-certify-0")
		code, out, errs := runCommand(t, args...)

		correct := behavior == "correct"
		if succeeded := code == cli.ExitOK; succeeded != correct {
			t.Errorf("%s: exit code %d, want success only for a correct Remove:\n%s", behavior, code, errs)
		}
		if leftBehind := strings.Contains(errs, "left behind"); leftBehind == correct {
			t.Errorf("%s: left behind = %v, want %v:\n%s", behavior, leftBehind, !correct, errs)
		}
		if !strings.Contains(out+errs, want) {
			t.Errorf("%s: want %q in:\n%s%s", behavior, want, out, errs)
		}
	}
}

func TestCertifyWithoutConnectionLeavesNothing(t *testing.T) {
	for _, flags := range [][]string{nil, {"-trust-remove"}} {
		code, _, errs := runCommand(t, thirdPartyArgs(t, "unreachable", filepath.Join(t.TempDir(), "jobs.db"), flags...)...)
		if code != cli.ExitNoResult || strings.Contains(errs, "left behind") {
			t.Errorf("%q: exit code %d, want %d and nothing left behind: %s", flags, code, cli.ExitNoResult, errs)
		}
	}
}
