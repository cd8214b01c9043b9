// Command anarchon-kit implements the commands conform and scenarios, which test plugins. The
// anarchon command starts it for them. It also includes the command store setup.
package main

import (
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
		Long:    "anarchon-kit is the part of anarchon that tests plugins and sets up databases.",
		Version: version.String(),
	}
	root.AddCommand(setup.Command())
	for _, command := range kit.Commands {
		root.AddCommand(command())
	}

	cli.Finish(root)
	cli.Main(root)
}
