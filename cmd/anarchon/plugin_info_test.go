package main

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/cli"
)

func TestPluginUsage(t *testing.T) {
	for args, want := range map[string]int{
		"plugin info":                         cli.ExitUsage,
		"plugin info a b":                     cli.ExitUsage,
		"plugin info ./no/such/plugin":        cli.ExitUsage,
		"plugin info sqlite -config nonsense": cli.ExitUsage,
		"plugin bench":                        cli.ExitUsage,
		"plugin bench sqlite -for 1ms":        cli.ExitUsage,
		"plugin bench sqlite -callers 0":      cli.ExitUsage,
		"plugin bench ./no/such/plugin -json": cli.ExitUsage,
		"plugin --help":                       cli.ExitOK,
	} {
		if got := cli.Run(t.Context(), rootCommand(), strings.Fields(args), t.Output(), t.Output()); got != want {
			t.Errorf("anarchon %s: exit code %d, want %d", args, got, want)
		}
	}
}
