// Command anarchon-kit implements the commands conform and scenarios, which test plugins. The
// anarchon command starts it for them. It also includes the command store setup.
package main

import (
	"maps"
	"slices"
	_ "time/tzdata" // for machines without time zone data, such as small images

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/kit"
	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/setup"
	"github.com/anarchon-go/anarchon/internal/version"
)

func main() {
	root := &cobra.Command{
		Use:     "anarchon",
		Short:   "anarchon-kit is the part of anarchon that tests plugins and sets up databases",
		Example: "  anarchon conform ./mybackend",
		Version: version.String(),
	}
	for _, name := range slices.Sorted(maps.Keys(kit.Commands)) {
		root.AddCommand(kit.Commands[name]())
	}
	root.AddCommand(setup.Command())

	cli.Finish(root)
	cli.Main(root)
}
