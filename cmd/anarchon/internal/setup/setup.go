// Package setup implements the command "anarchon store setup". It imports no database driver:
// it prints the SQL itself, and leaves -run to a [Runner].
package setup

import (
	"fmt"
	"slices"

	"github.com/spf13/cobra"

	"github.com/anarchon-go/anarchon/internal/cli"
	"github.com/anarchon-go/anarchon/internal/mysqlschema"
	"github.com/anarchon-go/anarchon/internal/pgschema"
	"github.com/anarchon-go/anarchon/storekit"
)

// Runner connects to the database of one of the [Plugins] and sets it up.
type Runner func(cmd *cobra.Command, plugin string, config map[string]any, role string) error

// Command returns the command "store", which uses runner for -run.
func Command(runner Runner) *cobra.Command {
	cmd := cli.Group(&cobra.Command{
		Use:   "store",
		Short: "Prepare a store before a service uses it",
	})
	cmd.AddCommand(setupCommand(runner))
	return cmd
}

// Plugin describes a plugin whose setup may need privileges that a service lacks.
type Plugin struct {
	// Object is the option that names the schema or table to create.
	Object storekit.Option
	// Ignored names the plugin's other options. The script does not depend on them, but they
	// are accepted, so that the same -config flags work with and without -run.
	Ignored []string

	sql func(object, role string) (string, error)
}

// Plugins are the plugins that have a setup, by name.
var Plugins = map[string]Plugin{
	"postgres": {
		Object: storekit.Option{Name: "schema", Type: storekit.TypeString, Default: pgschema.DefaultSchema},
		Ignored: []string{
			"url", "password", "sslMode", "sslRootCert", "sslCert", "sslKey", "namespace", "poolSize",
			"heartbeatPoolSize", "connectTimeout", "callTimeout", "maxConnLifetime", "create",
		},
		sql: pgschema.Script,
	},
	"mysql": {
		Object: storekit.Option{Name: "table", Type: storekit.TypeString, Default: mysqlschema.DefaultTable},
		Ignored: []string{
			"url", "username", "password", "tls", "caFile", "certFile", "keyFile", "insecureSkipVerify",
			"namespace", "poolSize", "connectTimeout", "create",
		},
		sql: mysqlschema.Script,
	},
}

// script returns the SQL that sets up the store that config names.
func (p Plugin) script(config map[string]any, role string) (string, error) {
	options := []storekit.Option{p.Object}
	for _, name := range p.Ignored {
		options = append(options, storekit.Option{Name: name, Type: storekit.TypeString, Secret: true})
	}
	cfg, err := storekit.ReadConfig(options, config)
	if err != nil {
		return "", cli.Usage(err)
	}
	return p.sql(cfg.String(p.Object.Name), role)
}

func setupCommand(runner Runner) *cobra.Command {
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
			p, known := Plugins[args[0]]
			if !known {
				return nothingToSetUp(args[0])
			}
			if run {
				return runner(cmd, args[0], config.Values(), role)
			}
			script, err := p.script(config.Values(), role)
			fmt.Fprint(cmd.OutOrStdout(), script)
			return err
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
