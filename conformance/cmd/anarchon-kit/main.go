// Command anarchon-kit implements the commands conform and scenarios, which test plugins. The anarchon
// command starts it for them, so that users who only inspect a store do not have to download and
// compile the suite and a container library.
package main

import (
	_ "time/tzdata" // for machines without time zone data, such as small images

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/internal/cli"
)

func main() { cli.Main(rootCommand()) }

// rootCommand returns the program's commands. After a change to their help, regenerate the
// command-line reference:
//
//	go test ./conformance/cmd/anarchon-kit -run CommandReference -update
func rootCommand() *cobra.Command {
	root := &cobra.Command{
		Use:     "anarchon",
		Short:   "anarchon-kit is the part of anarchon that tests plugins",
		Example: "  anarchon conform ./mybackend",
		Version: version.String(),
	}
	root.AddCommand(conformCommand(), scenariosCommand())

	cli.Finish(root)
	return root
}
