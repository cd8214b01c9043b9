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

// provider makes what tasks need, one after the other, beside the first tests.
type provider struct {
	mu   sync.Mutex
	done map[string]error // by need
	news chan struct{}    // gets one when something is there, or can't be
}

func newProvider() *provider {
	return &provider{done: map[string]error{}, news: make(chan struct{}, 1)}
}

// order are all needs of the tasks, those first that most of them wait for.
func order(tasks []task) []string {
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
		p.tell(need, script(out, "scripts/require.sh", need))
	}
	if len(images) == 0 {
		return
	}
	err := script(out, "scripts/require.sh", "engine")
	if err == nil {
		heard := &lines{out: out, hear: func(line string) {
			if name, ok := strings.CutSuffix(line, " is there"); ok {
				p.tell(strings.TrimPrefix(name, "images: "), nil)
			}
		}}
		err = script(heard, slices.Insert(images, 0, "scripts/images.sh")...)
	}
	for _, image := range images {
		if !p.tried([]string{image}) {
			p.tell(image, err)
		}
	}
}

// tell says that something is there, or why it can't be had.
func (p *provider) tell(need string, err error) {
	p.mu.Lock()
	p.done[need] = err
	p.mu.Unlock()
	select {
	case p.news <- struct{}{}:
	default:
	}
}

// lines hears each line that passes on its way to out.
type lines struct {
	out  io.Writer
	hear func(string)
	half []byte
}

func (l *lines) Write(b []byte) (int, error) {
	l.half = append(l.half, b...)
	for {
		line, rest, ok := bytes.Cut(l.half, []byte("\n"))
		if !ok {
			return l.out.Write(b)
		}
		l.hear(string(line))
		l.half = bytes.Clone(rest)
	}
}

func isImage(need string) bool { return need != "python" }

// tried reports whether all that is needed is there, or can't be had.
func (p *provider) tried(needs []string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !slices.ContainsFunc(needs, func(n string) bool { _, ok := p.done[n]; return !ok })
}

// lacks says why something that is needed can't be had.
func (p *provider) lacks(needs []string) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, n := range needs {
		if err := p.done[n]; err != nil {
			return err
		}
	}
	return nil
}

// script runs a helper and shows what it says. The error is the last line of that.
func script(out io.Writer, command ...string) error {
	var errs bytes.Buffer
	cmd := exec.Command(command[0], command[1:]...)
	out = &locked{w: out} // which are written by one goroutine each
	cmd.Stdout, cmd.Stderr = out, io.MultiWriter(out, &errs)
	err := cmd.Run()
	if err == nil {
		return nil
	}
	said := strings.Split(strings.TrimSpace(errs.String()), "\n")
	if last := said[len(said)-1]; last != "" {
		return errors.New(last)
	}
	return fmt.Errorf("%s: %w", strings.Join(command, " "), err)
}

type locked struct {
	mu sync.Mutex
	w  io.Writer
}

func (l *locked) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.w.Write(b)
}
