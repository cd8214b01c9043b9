package storekit

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"path/filepath"
	"strings"

	"github.com/anarchon-go/anarchon/internal/base/textutil"
	"github.com/anarchon-go/anarchon/internal/stores/pluginfile"
)

// runFromShell handles a plugin that was started by a user instead of a host. It returns the exit
// code.
func runFromShell(factory Factory, args []string, stdout, stderr io.Writer) int {
	info := factory(Env{Logger: slog.New(slog.DiscardHandler)}).Info()
	info.Protocols = []int{ProtocolVersion}
	if info.Strategies == nil { // [] rather than null
		info.Strategies = []string{}
	}
	if info.Options == nil {
		info.Options = []Option{}
	}

	verb := ""
	if len(args) == 2 {
		verb = strings.TrimLeft(args[1], "-")
	}
	switch verb {
	case "describe":
		out, err := json.MarshalIndent(info, "", "  ")
		if err != nil {
			fmt.Fprintln(stderr, err)
			return 1
		}
		fmt.Fprintf(stdout, "%s\n", out)
		return 0
	case "version":
		fmt.Fprintf(stdout, "%s%s %s (plugin protocol %d)\n", pluginfile.Prefix, info.Name, info.Version, ProtocolVersion)
		return 0
	case "help", "h":
		printUsage(info, args[0], stdout)
		return 0
	}

	if len(args) > 1 {
		fmt.Fprintf(stderr, "unknown arguments %q\n\n", args[1:])
	}
	printUsage(info, args[0], stderr)
	return 2
}

func printUsage(info Info, arg0 string, w io.Writer) {
	program := filepath.Base(arg0)
	fmt.Fprintf(w, `This is %s %s, a store plugin of anarchon. It is not meant to be run directly.
A program that uses anarchon starts it like this:

	plugin, err := storekit.Open(ctx, storekit.Plugin{Name: %q})

Commands:

	%s describe     print the plugin's name, version and options as JSON
	%s --version

`, info.Name, info.Version, info.Name, program, program)

	if len(info.Options) == 0 {
		fmt.Fprintln(w, "This plugin has no options.")
		return
	}
	fmt.Fprintln(w, "Options:")
	for _, o := range info.Options {
		textutil.WriteItem(w, o.String(), o.Help)
	}
}
