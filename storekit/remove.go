package storekit

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os/exec"
	"strings"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
)

// Remover is implemented by backends that can remove a namespace: see [Remove].
type Remover interface {
	// Remove removes the namespace that cfg names, with all that is in it. It is called
	// once, in place of Configure and the verbs; only Close follows. An error says what is
	// left, and how to remove it by the store's own tools.
	Remove(ctx context.Context, cfg Config) error
}

// Remove removes the namespace that p.Config names by its option namespace, with all that
// is in it, through a process of the plugin that does nothing else. It is for programs that
// try a store in a namespace of their own. Nobody may use the namespace meanwhile. The
// error says what is left. ctx bounds it.
func Remove(ctx context.Context, p Plugin) error {
	if _, named := p.Config["namespace"]; !named {
		return fmt.Errorf("plugin %s: %w: the configuration names no namespace to remove, and the default one may be a service's; give the option namespace", p.shownName(), store.ErrInvalid)
	}
	l, err := newLauncher(p)
	if err != nil {
		return err
	}
	if l.spec.InProcess != nil {
		// A driver may not hear of the end of ctx.
		_, err = within(ctx, func() (any, error) { return nil, removeBy(ctx, p.InProcess, bytes.NewReader(l.config.values)) })
	} else if err = checkSum(l.path, l.spec.SHA256); err == nil {
		err = l.removeByProcess(ctx)
	}
	if err != nil {
		return fmt.Errorf("plugin %s: %w", l.name, err)
	}
	return nil
}

// removeByProcess starts a process that removes the namespace.
func (l *launcher) removeByProcess(ctx context.Context) error {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	var said bytes.Buffer
	cmd := exec.CommandContext(ctx, l.path, l.args...)
	cmd.Env = append(l.env, cookieKey+"="+cookieValue, envRemove+"=1")
	cmd.Stdin, cmd.Stderr, cmd.WaitDelay = bytes.NewReader(l.config.values), &said, time.Second
	// A plugin that does not know the question serves, and says where on its first line.
	cmd.Stdout = writerFunc(func([]byte) { cancel(errCantRemove) })
	if err := cmd.Run(); err != nil {
		if cause := context.Cause(ctx); cause != nil {
			return cause
		}
		return fmt.Errorf("%s (%w)", clip(strings.TrimSpace(said.String())), err)
	}
	return nil
}

var errCantRemove = errors.New("it can't remove a namespace; use the store's own tools")

type writerFunc func([]byte)

func (f writerFunc) Write(b []byte) (int, error) { f(b); return len(b), nil }

// removeTimeout bounds a plugin's process that removes a namespace, also if its host is gone.
const removeTimeout = 30 * time.Second

// removeNamespace is what a plugin's process does for [Remove]. It returns the exit code.
func removeNamespace(factory Factory, config io.Reader, stderr io.Writer) int {
	ctx, cancel := context.WithTimeout(context.Background(), removeTimeout)
	defer cancel()
	if err := removeBy(ctx, factory, config); err != nil {
		fmt.Fprintln(stderr, err)
		return 1
	}
	return 0
}

func removeBy(ctx context.Context, factory Factory, config io.Reader) error {
	b, err := factory.make(Env{Logger: slog.New(slog.DiscardHandler)})
	if err != nil {
		return err
	}
	remover, ok := b.(Remover)
	if !ok {
		return errCantRemove
	}
	raw, err := io.ReadAll(config)
	if err != nil {
		return err
	}
	cfg, err := ParseConfig(b.Info().Options, raw)
	if err != nil {
		return err
	}
	if err := errors.Join(remover.Remove(ctx, cfg), b.Close(ctx)); err != nil {
		var secrets scrubber
		secrets.learn(b.Info().Options, settings{values: raw})
		return errors.New(secrets.scrub(err.Error())) // drivers quote passwords
	}
	return nil
}
