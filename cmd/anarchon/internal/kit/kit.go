// Package kit has the commands that need what the others don't: the conformance suite and a
// library for containers. They are a program of their own, anarchon-kit,
// so that whoever only looks at a store downloads and compiles none of it.
package kit

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/conformance/subject"
	"github.com/anarchon-go/anarchon/internal/cli"
)

// Commands are the commands by their names.
var Commands = map[string]func() *cobra.Command{
	"conform": conformCommand, "scenarios": scenariosCommand,
}

// choice marks the error of a variant that is not there as a fault of the command line.
func choice(err error) error {
	var c *subject.ChoiceError
	if errors.As(err, &c) {
		return cli.Usage(err)
	}
	return err
}
