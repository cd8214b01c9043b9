package main

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/textutil"
	"github.com/anarchon-go/anarchon/storekit"
)

func pluginCommand() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "plugin",
		Short: "Inspect or benchmark a plugin",
	})
	cmd.AddCommand(pluginInfoCommand(), pluginBenchCommand())
	return cmd
}

func pluginInfoCommand() *cobra.Command {
	return withPluginReport(&storeFlags{}, inspect, &cobra.Command{
		Use:   "info [NAME|PATH]",
		Short: "Show a plugin's version and options and, with -store or -config, its store",
		Example: `  anarchon plugin info sqlite
  anarchon plugin info ./bin/anarchon-plugin-redis -store redis://localhost:6379`,
	})
}

// withPluginReport makes cmd print a report about the plugin that its argument or its store's URL names.
func withPluginReport[R report](where *storeFlags, collect func(context.Context, inspectedPlugin) (R, error), cmd *cobra.Command) *cobra.Command {
	where.addOptions(cmd)
	cmd.Args = where.url.PluginArgument
	return withReport(cmd, func(ctx context.Context, args []string) (report, error) {
		if err := where.resolveArgument(args); err != nil {
			return nil, err
		}
		p, err := where.find(ctx)
		if err != nil {
			return nil, err
		}
		r, err := collect(ctx, p)
		if err != nil {
			return nil, err
		}
		return r, nil
	})
}

// pluginReport is the result of plugin info.
type pluginReport struct {
	storekit.Inspection
	SHA256 string       `json:"sha256"` // of the file
	Size   int64        `json:"size"`   // bytes
	Store  *storeReport `json:"store"`  // null if it was not opened
}

// storeReport is a plugin's description of its store.
type storeReport struct {
	Kind       store.Kind     `json:"kind"`
	Strategy   string         `json:"strategy"`
	Memory     string         `json:"memory"` // how long a granted slot is remembered
	Clock      store.Clock    `json:"clock"`
	Fenced     bool           `json:"fenced"`
	History    bool           `json:"history"`
	Product    string         `json:"product"`
	Format     int            `json:"format"`
	Settings   []storeSetting `json:"settings"`
	Warnings   []string       `json:"warnings"`
	Unfinished *int           `json:"unfinished"` // number of unfinished runs; null if unknown
}

func reportOf(d store.Description) storeReport {
	r := storeReport{
		Kind: d.Kind, Strategy: d.Strategy, Memory: d.Memory.String(), Clock: d.Clock, Fenced: d.Fenced, History: d.History,
		Product: d.Product, Format: d.Format, Settings: []storeSetting{}, Warnings: append([]string{}, d.Warnings...),
	}
	for _, s := range d.Settings {
		r.Settings = append(r.Settings, storeSetting(s))
	}
	return r
}

type storeSetting struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// inspect collects a plugin's metadata. It also opens the store if the plugin has a configuration
// or needs none.
func inspect(ctx context.Context, p inspectedPlugin) (*pluginReport, error) {
	file, err := os.ReadFile(p.info.Path)
	if err != nil {
		return nil, err
	}
	r := &pluginReport{Inspection: p.info, SHA256: fmt.Sprintf("%x", sha256.Sum256(file)), Size: int64(len(file))}
	if len(p.Config) == 0 && len(r.Options) > 0 {
		return r, nil
	}
	plugin, err := p.openReadOnly(ctx)
	if err != nil {
		return nil, err
	}
	defer plugin.Close()
	r.Store = new(reportOf(plugin.desc))
	if r.Store.Kind == store.KindLease {
		runs, err := plugin.Unfinished(ctx, store.UnfinishedRequest{})
		if err != nil {
			return nil, err
		}
		r.Store.Unfinished = new(len(runs.Runs))
	}
	return r, nil
}

func (r *pluginReport) print(out io.Writer) {
	t := newTable(r.Name+" "+r.Version, "plugin protocol "+strings.Trim(fmt.Sprint(r.Protocols), "[]"))
	t.row("file", r.Path)
	t.row("SHA-256", r.SHA256)
	t.row("size", fmt.Sprintf("%.1f MB", float64(r.Size)/1e6))
	if len(r.Strategies) > 0 {
		t.row("strategies", strings.Join(r.Strategies, ", "))
	}
	t.print(out)
	if len(r.Options) == 0 {
		fmt.Fprintln(out, "\nThe plugin has no options.")
	} else {
		fmt.Fprintln(out, "\noptions")
	}
	for _, o := range r.Options {
		textutil.WriteItem(out, o.String(), o.Help)
	}
	fmt.Fprintln(out)
	if r.Store == nil {
		fmt.Fprintln(out, "The store was not opened: give -config key=value.")
		return
	}
	r.Store.table().print(out)
}

func (r *storeReport) table() *table {
	t := newTable("store", r.Product)
	kind := r.Kind.String()
	if r.Strategy != "" {
		kind += ", strategy " + r.Strategy
	}
	t.row("  kind", kind)
	t.row("  remembers a slot", r.Memory)
	t.row("  clock", r.Clock)
	t.row("  fences stale runners", yesNo(r.Fenced))
	t.row("  keeps history", yesNo(r.History))
	t.row("  format", r.Format)
	for _, s := range r.Settings {
		t.row("  "+s.Name, s.Value)
	}
	if r.Unfinished != nil {
		t.row("  unfinished runs", *r.Unfinished)
	}
	for _, w := range r.Warnings {
		t.row("  warning", w)
	}
	return t
}

func yesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}
