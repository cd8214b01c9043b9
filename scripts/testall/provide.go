package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os/exec"
	"slices"
	"strings"
	"sync"
)

// provider prepares the prerequisites of tasks (images and Python) one at a time, while the first
// tests already run.
type provider struct {
	mu      sync.Mutex
	done    map[string]error // prerequisite -> nil if it is ready, or why it is unavailable
	changed chan struct{}    // receives a value when done changes
}

func newProvider() *provider {
	return &provider{done: map[string]error{}, changed: make(chan struct{}, 1)}
}

// sortedNeeds returns the prerequisites of all tasks, the most widely needed first.
func sortedNeeds(tasks []task) []string {
	waiting := map[string]int{}
	var all []string
	for _, t := range tasks {
		for _, n := range t.needs {
			if waiting[n]++; waiting[n] == 1 {
				all = append(all, n)
			}
		}
	}
	slices.SortStableFunc(all, func(a, b string) int { return waiting[b] - waiting[a] })
	return all
}

func (p *provider) provide(needs []string, out io.Writer) {
	var images []string
	for _, need := range needs {
		if isImage(need) {
			images = append(images, need)
			continue
		}
		p.resolve(need, runScript(out, "scripts/require.sh", need))
	}
	if len(images) == 0 {
		return
	}
	err := runScript(out, "scripts/require.sh", "engine")
	if err == nil {
		progress := &lineWriter{out: out, onLine: func(line string) {
			if name, ok := strings.CutSuffix(line, " is ready"); ok {
				p.resolve(strings.TrimPrefix(name, "images: "), nil)
			}
		}}
		err = runScript(progress, slices.Insert(images, 0, "scripts/images.sh")...)
	}
	for _, image := range images {
		if !p.allResolved([]string{image}) {
			p.resolve(image, err)
		}
	}
}

// resolve records that a prerequisite is ready, or unavailable if err is not nil.
func (p *provider) resolve(need string, err error) {
	p.mu.Lock()
	p.done[need] = err
	p.mu.Unlock()
	select {
	case p.changed <- struct{}{}:
	default:
	}
}

// lineWriter copies its input to out and calls onLine for each complete line.
type lineWriter struct {
	out     io.Writer
	onLine  func(string)
	partial []byte
}

func (l *lineWriter) Write(b []byte) (int, error) {
	l.partial = append(l.partial, b...)
	for {
		line, rest, ok := bytes.Cut(l.partial, []byte("\n"))
		if !ok {
			return l.out.Write(b)
		}
		l.onLine(string(line))
		l.partial = bytes.Clone(rest)
	}
}

func isImage(need string) bool { return need != "python" }

// allResolved reports whether every prerequisite is known to be ready or unavailable.
func (p *provider) allResolved(needs []string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(needs, func(n string) bool { _, ok := p.done[n]; return !ok })
}

// firstError returns the error of the first unavailable prerequisite, or nil.
func (p *provider) firstError(needs []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range needs {
		if err := p.done[n]; err != nil {
			return err
		}
	}
	return nil
}

// runScript runs a script and copies its output to out. If the script fails, the error is the last
// line of its stderr.
func runScript(out io.Writer, command ...string) error {
	var errs bytes.Buffer
	cmd := exec.Command(command[0], command[1:]...)
	out = &lockedWriter{w: out} // stdout and stderr are copied by separate goroutines
	cmd.Stdout, cmd.Stderr = out, io.MultiWriter(out, &errs)
	err := cmd.Run()
	if err == nil {
		return nil
	}
	lines := strings.Split(strings.TrimSpace(errs.String()), "\n")
	if last := lines[len(lines)-1]; last != "" {
		return errors.New(last)
	}
	return fmt.Errorf("%s: %w", strings.Join(command, " "), err)
}

type lockedWriter struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *lockedWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
