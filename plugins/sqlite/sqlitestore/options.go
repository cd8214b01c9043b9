package sqlitestore

import (
	"time"

	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/storekit"
)

// storeFormat is the newest store format that this version reads and writes. Within a major version,
// changes to a format are only additive.
const storeFormat = 1

const (
	defaultNamespace = "default"
	defaultBusy      = 5 * time.Second
)

// Info returns the plugin's name, version and options. It does no I/O.
func Info() storekit.Info {
	low, high := int64(1), int64(60_000)
	return storekit.Info{
		Name:    "sqlite",
		Version: version.Number,
		Options: []storekit.Option{
			{
				Name: "path", Type: storekit.TypeString, Required: true,
				Help: "The database file, created if missing. " +
					"A relative path is resolved against the service's working directory. " +
					"The directory must exist and be on a local disk.",
			},
			{
				Name: "namespace", Type: storekit.TypeString, Default: defaultNamespace,
				Help: "Separates the jobs of services that share a file.",
			},
			{
				Name: "busyTimeout", Type: storekit.TypeDuration, Default: defaultBusy.String(), Min: &low, Max: &high,
				Help: "How long a call waits for the file's write lock, unless the call's deadline comes first. " +
					"The default covers a short disk stall.",
			},
			{
				Name: "create", Type: storekit.TypeBool, Default: "true",
				Help: "Create the file and its tables if they are missing. Set to false in programs that only read.",
			},
		},
	}
}
