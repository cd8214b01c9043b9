// Package kit implements the commands that depend on the conformance suite and on a container
// library. They are built into a separate program, anarchon-kit, so that users who only inspect a
// store do not have to download and compile those dependencies.
package kit

import (
	"errors"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/conformance/subject"
)

// Commands maps each command's name to its constructor.
var Commands = map[string]func() *cobra.Command{
	"conform": conformCommand, "scenarios": scenariosCommand,
}

// asUsageError turns the error for an unknown variant into a usage error.
func asUsageError(err error) error {
	var c *subject.ChoiceError
	if errors.As(err, &c) {
		return cli.Usage(err)
	}
	return err
}
