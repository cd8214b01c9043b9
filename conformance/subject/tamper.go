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

	"github.com/anarchon-go/anarchon/conformance/kit"
)

// freshName stands, in the options of a fresh store, for its name.
const freshName = "fresh"

// fresh are the options of a store that is set up anew.
func (p *Plugin) fresh(name string) map[string]any {
	if len(p.variant.Fresh) == 0 {
		return p.in(name)
	}
	return with(p.config, expand(p.variant.Fresh, map[string]string{freshName: name, tmpName: p.data}))
}

// OpenFresh opens a store that is set up when it is first opened.
func (p *Plugin) OpenFresh(ctx context.Context, name string) (kit.Process, error) {
	config := p.fresh(name)
	if p.foreign && len(p.variant.Fresh) > 0 {
		p.mu.Lock()
		p.made[storeOf(p.variant, config)] = true
		p.mu.Unlock()
	}
	return p.open(ctx, config, nil)
}

// workDirVariable tells the program the directory in which the plugin runs, to which
// options that are relative paths refer.
const workDirVariable = "ANARCHON_PLUGIN_WORKDIR"

// Tamper runs the program that the settings name, with what it is to do as its
// last argument and the plugin's options as JSON on its standard input. Its output
// is what it says, line by line.
func (p *Plugin) Tamper(ctx context.Context, name string, what kit.Tampering) ([]string, error) {
	return p.runTamper(ctx, p.fresh(name), what)
}

func (p *Plugin) runTamper(ctx context.Context, config map[string]any, what kit.Tampering) ([]string, error) {
	command, err := p.tamperCommand(ctx)
	if err != nil {
		return nil, err
	}
	cmd := exec.CommandContext(ctx, command[0], append(slices.Clone(command[1:]), string(what))...)
	cmd.Dir = p.dir
	here, err := os.Getwd()
	if err != nil {
		return nil, err
	}
	cmd.Env = append(os.Environ(), workDirVariable+"="+here)
	return runWithOptions(cmd, config)
}

// prepareLimit bounds how long a program may take to build, on a slow machine too.
const prepareLimit = 5 * time.Minute

// Prepare builds the program that changes the store.
func (p *Plugin) Prepare(ctx context.Context, needs kit.Needs) {
	if needs&(kit.NeedTamper|kit.NeedDamage) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, prepareLimit)
	defer cancel()
	_, _ = p.tamperCommand(ctx) // whoever uses it is told the error
}

// tamperCommand is the settings' command. Its first word, if it is a directory, is a Go program,
// which is built, once; else it is a program in PATH, or says itself what is wrong.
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
		into, err := os.MkdirTemp(p.tmp, "tamper") // it may be called as the plugin is
		if err == nil {
			words[0], err = Build(ctx, source, into)
		}
		if err != nil {
			return nil, fmt.Errorf("the program that changes the store: %w", err)
		}
	}
	p.tamper = words
	return words, nil
}

// waitDelay is how long a command's output is still read when it has ended: a process
// that it left behind may hold it open for ever.
const waitDelay = 5 * time.Second

// runWithOptions runs a command with a plugin's options as JSON on its standard
// input, where passwords are nobody else's to see, and returns the lines of its
// output.
func runWithOptions(cmd *exec.Cmd, options map[string]any) ([]string, error) {
	input, err := json.Marshal(options)
	if err != nil {
		return nil, err
	}
	var out, words bytes.Buffer
	cmd.Stdin, cmd.Stdout, cmd.Stderr = bytes.NewReader(input), &out, &words
	cmd.WaitDelay = waitDelay
	if err := cmd.Run(); err != nil {
		return nil, fmt.Errorf("%q: %w: %s", cmd.Args, err, strings.TrimSpace(words.String()))
	}
	text := strings.TrimRight(out.String(), "\n")
	if text == "" {
		return nil, nil
	}
	return strings.Split(text, "\n"), nil
}
