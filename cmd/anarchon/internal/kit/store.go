package kit

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/cmd/anarchon/internal/setup"
	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

func storeCommand() *cobra.Command { return setup.Command(runSetup) }

// setter sets up the database of a plugin through its driver.
type setter struct {
	info   func() storekit.Info
	run    func(ctx context.Context, cfg storekit.Config, role string) error
	made   string // the message of success, with %q for the schema or table
	grants func(object, role string) (string, error)
}

var setters = map[string]setter{
	"postgres": {
		info: postgresstore.Info, run: postgresstore.Setup,
		made:   fmt.Sprintf("Schema %%q is set up: plugin postgres %s, format %d.", postgresstore.Version, postgresstore.Format),
		grants: postgresstore.GrantsSQL,
	},
	"mysql": {
		info: mysqlstore.Info, run: mysqlstore.Setup,
		made:   "Table %q is set up: plugin mysql " + mysqlstore.Version + ".",
		grants: func(table, role string) (string, error) { return mysqlstore.GrantSQL(table, role) + ";", nil },
	},
}

// runSetup is the [setup.Runner] that uses the linked drivers.
func runSetup(cmd *cobra.Command, plugin string, config map[string]any, role string) error {
	s := setters[plugin]
	cfg, err := storekit.ReadConfig(s.info().Options, config)
	if err != nil {
		return cli.Usage(err)
	}
	if err := s.run(cmd.Context(), cfg, role); err != nil {
		return err
	}
	heading := fmt.Sprintf("Granted to %q:", role)
	if role == "" {
		heading = "A role that does not own it needs (-role NAME grants it):"
		role = "NAME"
	}
	object := cfg.String(setup.Plugins[plugin].Object.Name)
	grants, err := s.grants(object, role)
	if err != nil {
		return err
	}
	fmt.Fprintf(cmd.OutOrStdout(), s.made+"\n%s\n  %s\n", object, heading, strings.ReplaceAll(strings.TrimSpace(grants), "\n", "\n  "))
	return nil
}
