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
	"github.com/spf13/pflag"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/emptystore"
	"github.com/anarchon-go/anarchon/storekit"
)

// storeFlags are the flags of the commands that open a store.
type storeFlags struct {
	plugin string
	config cli.Config
	env    []string
	url    cli.Store

	flags      *pflag.FlagSet
	resolved   bool // plugin and config already include the URL
	fromScheme bool // the URL's scheme selected the plugin
}

func (s *storeFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&s.plugin, "plugin", "sqlite", "the plugin's name, executable or source directory, or the path of a service that embeds its plugin; the scheme of -store overrides the default")
	s.addOptions(cmd)
}

// addOptions is like add but omits -plugin, for commands that take the plugin as an argument.
func (s *storeFlags) addOptions(cmd *cobra.Command) {
	s.flags = cmd.Flags()
	s.url.Add(cmd)
	s.config.Add(cmd)
	cmd.Flags().StringArrayVar(&s.env, "env", nil, "pass an environment variable to the plugin, `NAME` or NAME=value, such as the one that selects a service's backend; repeatable")
}

// find locates the plugin, builds it if necessary, and reads its metadata.
func (s *storeFlags) find(ctx context.Context) (p inspectedPlugin, err error) {
	if p.Path, err = s.executable(ctx); err != nil {
		return p, err
	}
	p.Config, p.Env = s.config.Values(), s.env
	p.Logger = slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelWarn}))
	p.info, err = storekit.Inspect(ctx, p.Plugin)
	return p, err
}

// open opens an existing store without creating one.
func (s *storeFlags) open(ctx context.Context) (*openedStore, error) {
	p, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	return p.openExisting(ctx)
}

// openReadOnly is open for commands that only read; see [inspectedPlugin.openReadOnly].
func (s *storeFlags) openReadOnly(ctx context.Context) (*openedStore, error) {
	p, err := s.find(ctx)
	if err != nil {
		return nil, err
	}
	return p.openReadOnly(ctx)
}

// inspectedPlugin is a configured plugin together with its metadata.
type inspectedPlugin struct {
	storekit.Plugin
	info storekit.Inspection
}

func (p inspectedPlugin) has(option string) bool {
	return slices.ContainsFunc(p.info.Options, func(o storekit.Option) bool { return o.Name == option })
}

// isUnset reports whether the plugin has the option and the configuration does not set it.
func (p inspectedPlugin) isUnset(option string) bool { return p.has(option) && p.Config[option] == nil }

// value returns an option's configured value, or its default.
func (p inspectedPlugin) value(option string) string {
	if v, given := p.Config[option]; given {
		return fmt.Sprint(v)
	}
	for _, o := range p.info.Options {
		if o.Name == option {
			return o.Default
		}
	}
	return ""
}

// with returns a copy of p with the option set to value.
func (p inspectedPlugin) with(option, value string) inspectedPlugin {
	p.Config = maps.Collect(maps.All(p.Config))
	p.Config[option] = value
	return p
}

// withDefault sets the option if the plugin has it and the user has not set it.
func (p inspectedPlugin) withDefault(option, value string) inspectedPlugin {
	if p.isUnset(option) {
		return p.with(option, value)
	}
	return p
}

// openedStore is an open store together with its description.
type openedStore struct {
	*storekit.Client
	plugin inspectedPlugin
	desc   store.Description
}

func (p inspectedPlugin) open(ctx context.Context) (*openedStore, error) {
	client, err := storekit.Open(ctx, p.Plugin)
	if err != nil {
		return nil, err
	}
	about, err := client.Describe(ctx)
	if err != nil {
		client.Close()
		return nil, err
	}
	return &openedStore{client, p, about}, nil
}

// openExisting opens the store without creating it, so that a typo in a path does not create a
// database.
func (p inspectedPlugin) openExisting(ctx context.Context) (*openedStore, error) {
	o, err := p.withDefault("create", "false").open(ctx)
	return o, p.addHint(err, storeMissing)
}

// openReadOnly is openExisting for commands that only read. A server that no service has used yet
// opens as an empty store, which [emptystore.Is] recognizes, unless the user set the option
// create.
func (p inspectedPlugin) openReadOnly(ctx context.Context) (*openedStore, error) {
	if p.isUnset("create") {
		p.Env = append(slices.Clip(p.Env), emptystore.Env+"=1")
	}
	return p.openExisting(ctx)
}

// emptyStoreNote is what commands print about a server that no service has used yet.
const emptyStoreNote = "The store is empty: no service has used it yet. If one has, check -config for a typo."

// describe opens the store, reads its description and closes it.
func (p inspectedPlugin) describe(ctx context.Context) (store.Description, error) {
	o, err := p.open(ctx)
	if err != nil {
		return store.Description{}, err
	}
	defer o.Close()
	return o.desc, nil
}

// Hints for a store that does not exist.
const (
	storeMissing  = "the store does not exist, and this command does not create one"
	doesNotCreate = "this command does not create a store; add -config create=true"
)

// addHint extends an error from opening the store with what to change on the command line. It lists
// the missing required options, or appends noStore if the store does not exist and create=false
// came from the command and not from the user.
func (p inspectedPlugin) addHint(err error, noStore string) error {
	placeholders := map[string]string{"path": "FILE", "url": "URL"}
	var lacking []string
	for _, o := range p.info.Options {
		if o.Required && p.isUnset(o.Name) {
			lacking = append(lacking, "-config "+o.Name+"="+cmp.Or(placeholders[o.Name], "…"))
		}
	}
	switch {
	case err != nil && len(lacking) > 0:
		if p.Config["url"] == nil && p.Config["path"] == nil && (p.has("url") || p.has("path")) {
			return fmt.Errorf("%w\nno store is selected; give -store URL, or %s", err, strings.Join(lacking, " "))
		}
		return fmt.Errorf("%w\ngive %s", err, strings.Join(lacking, " "))
	case p.isUnset("create") && isMissingStore(err):
		return fmt.Errorf("%w\n%s", err, noStore)
	}
	return err
}

// isMissingStore reports whether err means that the store does not exist and create=false prevented
// its creation.
func isMissingStore(err error) bool {
	return err != nil && strings.Contains(err.Error(), "create=false")
}
