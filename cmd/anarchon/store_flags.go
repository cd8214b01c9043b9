package main

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit"
)

// storeFlags are those of the commands that open a store.
type storeFlags struct {
	plugin string
	config cli.Config
	env    []string
}

func (s *storeFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.plugin, "plugin", "sqlite", "the plugin: a name, or a path, also of a service that carries its plugin")
	s.addOptions(cmd)
}

// addOptions is add for a command whose argument is the plugin.
func (s *storeFlags) addOptions(cmd *cobra.Command) {
	s.config.Add(cmd)
	cmd.Flags().StringArrayVar(&s.env, "env", nil, "pass a variable on to the plugin, `NAME` or NAME=value, such as the one by which a service chooses its backend; repeatable")
}

// find finds the plugin, builds it if need be, and asks it what it is.
func (s *storeFlags) find(ctx context.Context) (p inspected, err error) {
	if p.Path, err = cli.Plugin(ctx, s.plugin); err != nil {
		return p, err
	}
	p.Config, p.Env = s.config.Values(), s.env
	p.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	p.found, err = storekit.Inspect(ctx, p.Plugin)
	return p, err
}

// open opens the store, and makes none.
func (s *storeFlags) open(ctx context.Context) (*opened, error) {
	p, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	return p.look(ctx)
}

// openReadOnly is open for commands that only read; see [inspected.openReadOnly].
func (s *storeFlags) openReadOnly(ctx context.Context) (*opened, error) {
	p, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	return p.openReadOnly(ctx)
}

// inspected is a plugin with its configuration, and what it says of itself.
type inspected struct {
	storekit.Plugin
	found storekit.Inspection
}

func (p inspected) has(option string) bool {
	return slices.ContainsFunc(p.found.Options, func(o storekit.Option) bool { return o.Name == option })
}

// leaves tells if the plugin has an option that the configuration leaves out.
func (p inspected) leaves(option string) bool { return p.has(option) && p.Config[option] == nil }

// value is that of an option, as given or by default.
func (p inspected) value(option string) string {
	if v, given := p.Config[option]; given {
		return fmt.Sprint(v)
	}
	for _, o := range p.found.Options {
		if o.Name == option {
			return o.Default
		}
	}
	return ""
}

// with returns the plugin with another value of an option.
func (p inspected) with(option, value string) inspected {
	p.Config = maps.Collect(maps.All(p.Config))
	p.Config[option] = value
	return p
}

// withDefault is with, where the plugin has the option and the user does not say otherwise.
func (p inspected) withDefault(option, value string) inspected {
	if p.leaves(option) {
		return p.with(option, value)
	}
	return p
}

// opened is a store that has said what it is.
type opened struct {
	*storekit.Client
	plugin inspected
	about  store.Description
}

func (p inspected) open(ctx context.Context) (*opened, error) {
	client, err := storekit.Open(ctx, p.Plugin)
	if err != nil {
		return nil, err
	}
	about, err := client.Describe(ctx)
	if err != nil {
		client.Close()
		return nil, err
	}
	return &opened{client, p, about}, nil
}

// look opens the store, and makes none: a slip in a path must not make a database.
func (p inspected) look(ctx context.Context) (*opened, error) {
	o, err := p.withDefault("create", "false").open(ctx)
	return o, p.remedy(err, onlyLooks)
}

// openReadOnly is look for commands that only read. A server that no service has used yet
// opens as an empty store, which [emptystore.Is] recognizes, unless the user set the option
// create.
func (p inspected) openReadOnly(ctx context.Context) (*opened, error) {
	if p.leaves("create") {
		p.Env = append(slices.Clip(p.Env), emptystore.Env+"=1")
	}
	return p.look(ctx)
}

// emptyStoreNote is what commands print about a server that no service has used yet.
const emptyStoreNote = "The store is empty: no service has used it yet. If one has, check -config for a typo."

// describe opens the store for a moment, and returns what it is.
func (p inspected) describe(ctx context.Context) (store.Description, error) {
	o, err := p.open(ctx)
	if err != nil {
		return store.Description{}, err
	}
	defer o.Close()
	return o.about, nil
}

// What commands say of a store that is not there.
const (
	onlyLooks     = "there is no store there, and this command makes none"
	doesNotCreate = "this command does not create a store; add -config create=true"
)

// remedy adds to why a plugin did not open its store what to change on the command line: the
// required options that it lacks, and what to know, in the words given, of a store that
// create=false forbids to make, if the command said so and not the user.
func (p inspected) remedy(err error, noStore string) error {
	placeholders := map[string]string{"path": "FILE", "url": "URL"}
	var lacking []string
	for _, o := range p.found.Options {
		if o.Required && p.leaves(o.Name) {
			lacking = append(lacking, "-config "+o.Name+"="+cmp.Or(placeholders[o.Name], "…"))
		}
	}
	switch {
	case err != nil && len(lacking) > 0:
		return fmt.Errorf("%w\ngive %s", err, strings.Join(lacking, " "))
	case p.leaves("create") && isNotThere(err):
		return fmt.Errorf("%w\n%s", err, noStore)
	}
	return err
}

// isNotThere tells that a store was not opened since it is not there and create=false.
func isNotThere(err error) bool { return err != nil && strings.Contains(err.Error(), "create=false") }
