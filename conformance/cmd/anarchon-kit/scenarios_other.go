//go:build !unix

package main

import (
	"errors"

	"github.com/spf13/cobra"
)

func scenariosCommand() *cobra.Command {
	return &cobra.Command{
		Use:                "scenarios",
		Hidden:             true,
		DisableFlagParsing: true, // otherwise "unknown flag" would replace the explanation
		RunE: func(*cobra.Command, []string) error {
			return errors.New("the scenarios command needs Unix signals and is not supported on this system")
		},
	}
}
