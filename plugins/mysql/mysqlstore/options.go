package mysqlstore

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// Plugin is the backend. Prefer [New] to Plugin.New, which logs changes of server to
// the default logger instead of the logger in its environment.
var Plugin = record.Plugin{
	Name: "mysql", Version: version.Number, Open: openWith(nil),
	Options: slices.Concat(
		[]storekit.Option{
			{
				Name: "url", Type: storekit.TypeString, Required: true, Secret: true,
				Help: "The database, as mysql://[user[:password]@]host[:port]/database, " +
					"or as a DSN of the Go driver, user:password@tcp(host:3306)/database. The database must exist. " +
					"If several hosts are separated by commas, the primary is used, and the others must be read-only or nodes of the same cluster.",
			},
			{Name: "username", Type: storekit.TypeString, Help: "The user, if not in url."},
			{
				Name: "password", Type: storekit.TypeString, Secret: true,
				Help: "The user's password, if not in url. Prefer @file, which is read again for each connection.",
			},
		},
		backend.TLSOptions("mysqls"),
		[]storekit.Option{
			{
				Name: "table", Type: storekit.TypeString, Default: defaultTable,
				Help: "The table's name. A missing table is created at startup if the user has the CREATE privilege. " +
					"Change the name to keep several stores in one database.",
			},
			{
				Name: "poolSize", Type: storekit.TypeInt, Default: "6", Min: new(int64(2)), Max: new(int64(1000)),
				Help: "The maximum number of connections. More than 2 are opened only while calls keep queueing.",
			},
			{
				Name: "connectTimeout", Type: storekit.TypeDuration, Default: "4s", Min: new(int64(100)), Max: new(time.Minute.Milliseconds()),
				Help: "The timeout for connecting and logging in to each host of the url.",
			},
			{
				Name: "create", Type: storekit.TypeBool, Default: "true",
				Help: "Create the table at startup if it is missing. Set to false in programs that only read.",
			},
		},
	),
}

const defaultTable = "anarchon"

// New returns an unconfigured backend. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend {
	p := Plugin
	p.Open = openWith(env.Logger)
	return p.New(env)
}

// Info returns the plugin's name, version and options. It does no I/O.
func Info() storekit.Info { return New(storekit.Env{}).Info() }
