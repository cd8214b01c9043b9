package storekit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
)

// checkInProcess checks the settings of a backend that is to run in this process, and
// returns the plugin's name.
func (p Plugin) checkInProcess() (string, error) {
	name := cmp.Or(p.Name, "in process")
	switch {
	case p.Path != "":
		return name, fmt.Errorf("InProcess and Path (%s) are both set; set InProcess to run the backend in this process, or Path to run a file", clip(p.Path))
	case p.SHA256 != "":
		return name, errors.New("SHA256 is the sum of a plugin's file, and with InProcess there is none; leave one of them out")
	}
	b, err := p.InProcess.make(Env{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return name, err
	}
	if p.Name == "" {
		err = sheltered("Info", func() { name = b.Info().Name })
	}
	return name, err
}

// make makes a backend, whatever the factory does.
func (f Factory) make(env Env) (b Backend, err error) {
	err = sheltered("the factory", func() { b = f(env) })
	if err == nil && b == nil {
		err = errors.New("the factory made no backend: it returned nil")
	}
	return b, err
}

// inside makes a backend in this process, and asks what it is.
func (l *launcher) inside(ctx context.Context) (*generation, error) {
	log := &hostLog{queue: l.log}
	// The same way to the host's log as from a process: bounded, and without secrets.
	logger := pluginLogger(&lineWriter{emit: log.stderr}, levelOf(l.log.logger))
	b, err := l.spec.InProcess.make(Env{Logger: logger})
	if err != nil {
		return nil, err
	}
	proc := &process{here: true, log: log, done: make(chan struct{})}
	g := &generation{proc: proc, log: log, server: newServer(b, logger)}
	return g, g.ask(ctx, l)
}
