package mysqlstore

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
	"github.com/anarchon-go/anarchon/storekit/record"
)

// Version is the plugin's version.
const Version = "0.2.0"

// Plugin is the backend. Prefer [New] to Plugin.New, which logs changes of server to
// the default logger instead of the logger in its environment.
var Plugin = record.Plugin{
	Name: "mysql", Version: Version, Open: open,
	Options: slices.Concat(
		[]storekit.Option{
			{
				Name: "url", Type: storekit.TypeString, Required: true, Secret: true,
				Help: "The database, as mysql://[user[:password]@]host[:port]/database, or as the Go driver has it, user:password@tcp(host:3306)/database. It must exist. Hosts with commas: the primary is used, and the others must be read-only or nodes of the same cluster.",
			},
			{Name: "username", Type: storekit.TypeString, Help: "The user, if not in url."},
			{Name: "password", Type: storekit.TypeString, Secret: true, Help: "The user's password, if not in url; best as @file, which is read again for each connection."},
		},
		backend.TLSOptions("mysqls"),
		[]storekit.Option{
			{
				Name: "table", Type: storekit.TypeString, Default: defaultTable,
				Help: "The table, made if missing and the user may; the default is good for one store per database.",
			},
			{
				Name: "poolSize", Type: storekit.TypeInt, Default: "6", Min: new(int64(2)), Max: new(int64(1000)),
				Help: "The most connections; calls go in batches, so that few are enough.",
			},
			{
				Name: "connectTimeout", Type: storekit.TypeDuration, Default: "4s", Min: new(int64(100)), Max: new(time.Minute.Milliseconds()),
				Help: "How long each host of the url may take to let the plugin in.",
			},
			{
				Name: "create", Type: storekit.TypeBool, Default: "true",
				Help: "Make the table if it is not there; false refuses to, for programs that only look.",
			},
		},
	),
}

const defaultTable = "anarchon"

// New makes a backend that is not configured yet. It is a [storekit.Factory].
func New(env storekit.Env) storekit.Backend {
	p := Plugin
	if env.Logger != nil {
		p.Open = openWith(env.Logger)
	}
	return p.New(env)
}

// Info says what the plugin is, with all of its options. It does no I/O.
func Info() storekit.Info { return New(storekit.Env{}).Info() }
