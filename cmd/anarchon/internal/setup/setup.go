// Package setup implements the command "store setup", which both anarchon and anarchon-kit have.
package setup

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/storekit"
)

// Command returns the command "store".
func Command() *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "store",
		Short: "Prepare a store before a service uses it",
	})
	cmd.AddCommand(storeSetupCommand())
	return cmd
}

// setter sets up the store of a plugin, which may need rights that a service has not.
type setter struct {
	info  func() storekit.Info
	place string // the option that names what is made
	made  string // says that it is, with its name for %q
	// sql makes it, and grants it to a role if one is named; grants are those statements alone.
	sql, grants func(place, role string) (string, error)
	run         func(ctx context.Context, cfg storekit.Config, role string) error
}

var setters = map[string]setter{
	"postgres": {
		info: postgresstore.Info, place: "schema", sql: postgresstore.SetupSQL, run: postgresstore.Setup,
		made:   fmt.Sprintf("Schema %%q is set up: plugin postgres %s, format %d.", postgresstore.Version, postgresstore.Format),
		grants: postgresstore.GrantsSQL,
	},
	"mysql": {
		info: mysqlstore.Info, place: "table", sql: mysqlstore.SetupSQL, run: mysqlstore.Setup,
		made:   "Table %q is set up: plugin mysql " + mysqlstore.Version + ".",
		grants: func(table, role string) (string, error) { return mysqlstore.GrantSQL(table, role) + ";", nil },
	},
}

func storeSetupCommand() *cobra.Command {
	var (
		config    cli.Config
		role      string
		run, echo bool
	)
	cmd := &cobra.Command{
		Use:   "setup PLUGIN",
		Short: "Print or run the SQL that makes what a plugin needs in a database, for a service whose role must not",
		Long: `setup prints the SQL that makes the schema of the plugin postgres and everything in
it, or brings an older one up to date, for psql; or the table of the plugin mysql, for the
client mysql or mariadb. With -run it connects as -config says, and does it. With -role it
also grants that role, or user, what a service needs: none of it is a right to change the
schema. Without, it says which rights those are.

The other plugins make what they need at their first start.`,
		Example: `  anarchon store setup postgres -role billing | psql -v ON_ERROR_STOP=1 "$OWNER_URL"
  anarchon store setup postgres -run -role billing -config url=@owner-url.txt
  anarchon store setup mysql -role billing@10.0.0.% | mysql -u root -p billing`,
		Args: cli.OnePlugin,
		RunE: func(cmd *cobra.Command, args []string) error {
			if run && echo {
				return cli.Usagef("-print and -run exclude each other")
			}
			s, known := setters[args[0]]
			if !known {
				return nothingToSetUp(args[0])
			}
			values := config.Values()
			for _, o := range s.info().Options {
				if o.Required && !run && values[o.Name] == nil {
					values[o.Name] = "-" // which server it is does not matter to the script
				}
			}
			cfg, err := storekit.ReadConfig(s.info().Options, values)
			if err != nil {
				return cli.Usage(err)
			}
			place := cfg.String(s.place)
			if !run {
				script, err := s.sql(place, role)
				fmt.Fprint(cmd.OutOrStdout(), script)
				return err
			}
			if err := s.run(cmd.Context(), cfg, role); err != nil {
				return err
			}
			heading := fmt.Sprintf("Granted to %q:", role)
			if role == "" {
				heading = "A role that does not own it needs (-role NAME grants it):"
				role = "NAME"
			}
			grants, err := s.grants(place, role)
			if err != nil {
				return err
			}
			fmt.Fprintf(cmd.OutOrStdout(), s.made+"\n%s\n  %s\n", place, heading, strings.ReplaceAll(strings.TrimSpace(grants), "\n", "\n  "))
			return nil
		},
	}
	f := cmd.Flags()
	f.BoolVar(&echo, "print", false, "print the SQL (the default); of -config only schema or table counts")
	f.BoolVar(&run, "run", false, "run it")
	f.StringVar(&role, "role", "", "a role, or user, that shall be able to use what is made; it must exist")
	config.Add(cmd)
	return cmd
}

// selfMade are the plugins that need no rights for their set-up other than those
// for their work.
var selfMade = []string{"nats", "rabbitmq", "redis", "sqlite"}

// nothingToSetUp refuses a plugin that has no set-up of its own.
func nothingToSetUp(plugin string) error {
	if slices.Contains(selfMade, plugin) {
		return cli.Usagef("plugin %s has nothing to set up: it makes what it needs at its first start", plugin)
	}
	return cli.Usagef("store setup knows no plugin %q; it is for mysql and postgres", plugin)
}
