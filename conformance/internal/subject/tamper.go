package subject

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/conformance/internal/kit"
	"github.com/anarchon-go/anarchon/storekit"
)

// freshName is the placeholder for a fresh store's name in the "fresh" options.
const freshName = "fresh"

// freshConfig returns the plugin options for a new, unused store with the given name.
func (p *Plugin) freshConfig(name string) map[string]any {
	if len(p.variant.Fresh) == 0 {
		return p.configIn(name)
	}
	return withOptions(p.config, expand(p.variant.Fresh, map[string]string{freshName: name}))
}

// OpenFresh starts a plugin process on the named store, which is created on first use.
func (p *Plugin) OpenFresh(ctx context.Context, name string) (kit.Process, error) {
	return p.openFresh(ctx, name, p.freshConfig(name))
}

// OpensMissing reports whether the plugin opens the named fresh store, which does not exist yet,
// for a command that only reads. hasOption reports that the plugin declares the option create.
// Both results are false if fresh stores are only namespaces.
func (p *Plugin) OpensMissing(ctx context.Context, name string) (opened, hasOption bool) {
	if !p.variant.createsStores() {
		return false, false
	}

	config := p.freshConfig(name)
	hasOption = slices.ContainsFunc(p.options, func(o storekit.Option) bool { return o.Name == "create" })
	if hasOption {
		config["create"] = "false"
	}

	process, err := p.openFresh(ctx, name, config)
	if err == nil {
		_ = process.Close(ctx) // Complaints reports a process that remains
	} else if hasOption {
		p.untrack(config) // there is nothing to drop, and the tamper program would refuse the store too
	}
	return err == nil, hasOption
}

func (p *Plugin) openFresh(ctx context.Context, name string, config map[string]any) (kit.Process, error) {
	if p.userSupplied && p.variant.createsStores() {
		p.mu.Lock()
		p.createdStores[storeKey(p.variant, config)] = name
		p.mu.Unlock()
	}

	return p.open(ctx, config, nil)
}

// workDirVariable passes the plugin's working directory to the tamper program, so that the program
// can resolve options that are relative paths.
const workDirVariable = "ANARCHON_PLUGIN_WORKDIR"

// Tamper runs the "tamper" program from the settings file and returns its output lines. The program
// receives the operation as its last argument and the plugin's options as JSON on standard input.
// Tamper refuses every operation except a dump if the program reaches other namespaces of a store
// that the suite did not create.
func (p *Plugin) Tamper(ctx context.Context, name string, what kit.Tampering) ([]string, error) {
	if what != kit.Dump {
		if err := p.checkIsolation(ctx); err != nil {
			return nil, err
		}
	}
	return p.runTamper(ctx, p.freshConfig(name), what)
}

func (p *Plugin) runTamper(ctx context.Context, config map[string]any, what kit.Tampering) ([]string, error) {
	command, err := p.tamperCommand(ctx)
	if err != nil {
		return nil, err
	}
	return p.runProgram(ctx, command, config, string(what))
}

// runProgram runs a tamper command with additional arguments, and returns its output lines.
func (p *Plugin) runProgram(ctx context.Context, command []string, config map[string]any, args ...string) ([]string, error) {
	cmd := exec.CommandContext(ctx, command[0], slices.Concat(command[1:], args)...)
	cmd.Dir = p.dir
	here, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	cmd.Env = append(os.Environ(), workDirVariable+"="+here)

	return runWithOptions(cmd, config)
}

// prepareTimeout limits the build of the tamper program. It allows for a slow machine.
const prepareTimeout = 5 * time.Minute

// Prepare builds the tamper program in advance if needs requires it.
func (p *Plugin) Prepare(ctx context.Context, needs kit.Needs) {
	if needs&(kit.NeedTamper|kit.NeedDamage) == 0 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, prepareTimeout)
	defer cancel()
	_, _ = p.tamperCommand(ctx) // the check that uses the program reports the error
}

// tamperCommand returns the "tamper" command from the settings file. If the first word names a
// directory, tamperCommand builds it once as a Go program. Otherwise the word is left for os/exec
// to resolve or reject.
func (p *Plugin) tamperCommand(ctx context.Context) ([]string, error) {
	p.building.Lock()
	defer p.building.Unlock()
	if p.tamper != nil {
		return p.tamper, nil
	}

	words := slices.Clone(p.variant.Tamper)
	source := words[0]
	if !filepath.IsAbs(source) {
		source = filepath.Join(p.dir, source)
	}
	if st, err := os.Stat(source); err == nil && st.IsDir() {
		into, err := os.MkdirTemp(p.tmp, "tamper") // separate directory: the binary may have the plugin's name
		if err == nil {
			words[0], err = Build(ctx, source, into)
		}
		if err != nil {
			return nil, fmt.Errorf("building the tamper program: %w", err)
		}
	}

	p.tamper = words
	return words, nil
}

// waitDelay limits how long a command's output is read after the command exits, because a leftover
// child process could keep the pipe open forever.
const waitDelay = 5 * time.Second

// runWithOptions runs cmd and returns its output lines. It passes the plugin's options as JSON on
// standard input, where other users cannot see passwords.
func runWithOptions(cmd *exec.Cmd, config map[string]any) ([]string, error) {
	options, err := readOptions(config)
	if err != nil {
		return nil, err
	}
	input, err := json.Marshal(options)
	if err != nil {
		return nil, err
	}

	var out, stderr bytes.Buffer
	cmd.Stdin = bytes.NewReader(input)
	cmd.Stdout = &out
	cmd.Stderr = &stderr
	cmd.WaitDelay = waitDelay
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%q: %w: %s", cmd.Args, err, strings.TrimSpace(stderr.String()))
	}

	text := strings.TrimRight(out.String(), "\n")
	if text == "" {
		return nil, nil
	}
	return strings.Split(text, "\n"), nil
}
