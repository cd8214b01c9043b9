// Package plugincmd implements the commands for plugin authors: plugin info, plugin bench and
// new-backend.
package plugincmd

import (
	"context"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/output"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/storeflags"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/storekit"
)

// Command returns the command plugin.
func Command() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "plugin",
		Short: "Inspect or benchmark a plugin",
		Example: `  anarchon plugin info sqlite
  anarchon plugin bench -store redis://localhost:6379`,
	})
	cmd.AddCommand(pluginInfoCommand(), pluginBenchCommand())
	return cmd
}

func pluginInfoCommand() *cobra.Command {
	return withPluginReport(&storeflags.Flags{}, inspect, &cobra.Command{
		Use:   "info [NAME|PATH]",
		Short: "Show a plugin's version and options, and describe its store",
		Example: `  # List the options that -config accepts
  anarchon plugin info sqlite

  # With -store or -config, also open and describe the store
  anarchon plugin info ./bin/anarchon-plugin-redis -store redis://localhost:6379`,
	})
}

// withPluginReport makes cmd print a report about the plugin that its argument or its store's URL names.
func withPluginReport[R output.Report](
	where *storeflags.Flags, collect func(context.Context, storeflags.Plugin) (R, error), cmd *cobra.Command,
) *cobra.Command {
	where.AddOptions(cmd)
	cmd.Args = where.URL.PluginArgument
	return output.WithReport(cmd, func(ctx context.Context, args []string) (output.Report, error) {
		if err := where.ResolveArgument(args); err != nil {
			return nil, err
		}
		p, err := where.Find(ctx)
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
	SHA256 string              `json:"sha256"` // of the file
	Size   int64               `json:"size"`   // bytes
	Store  *output.StoreReport `json:"store"`  // null if it was not opened
}

// inspect collects a plugin's metadata. It also opens the store if the plugin has a configuration
// or needs none.
func inspect(ctx context.Context, p storeflags.Plugin) (*pluginReport, error) {
	file, err := os.ReadFile(p.Info.Path)
	if err != nil {
		return nil, err
	}
	r := &pluginReport{Inspection: p.Info, SHA256: fmt.Sprintf("%x", sha256.Sum256(file)), Size: int64(len(file))}
	if !p.IsConfigured() && len(r.Options) > 0 {
		return r, nil
	}

	plugin, err := p.OpenReadOnly(ctx)
	if err != nil {
		return nil, err
	}
	defer plugin.Close()

	r.Store = new(output.NewStoreReport(plugin.Description))
	if r.Store.Kind == store.KindLease {
		runs, err := plugin.Unfinished(ctx, store.UnfinishedRequest{})
		if err != nil {
			return nil, err
		}
		r.Store.Unfinished = new(len(runs.Runs))
	}
	return r, nil
}

func (r *pluginReport) Print(out io.Writer) {
	t := output.NewTable(r.Name+" "+r.Version, "plugin protocol "+strings.Trim(fmt.Sprint(r.Protocols), "[]"))
	t.Row("file", r.Path)
	t.Row("SHA-256", r.SHA256)
	t.Row("size", fmt.Sprintf("%.1f MB", float64(r.Size)/1e6))
	if len(r.Strategies) > 0 {
		t.Row("strategies", strings.Join(r.Strategies, ", "))
	}
	t.Print(out)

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
	r.Store.Table().Print(out)
}
