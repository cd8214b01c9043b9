package rabbitmqstore

import (
	"slices"
	"time"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/base/version"
	"github.com/anarchon-go/anarchon/storekit"
	"github.com/anarchon-go/anarchon/storekit/backend"
)

// storeFormat is the newest format of the log that this version reads and writes.
// Within a major version a format only grows.
const storeFormat = 1

const maxHistoryTTL = 30 * 24 * time.Hour

// Info returns the plugin's name, version and options. It does no I/O.
func Info() storekit.Info {
	millis := func(d time.Duration) *int64 { return new(d.Milliseconds()) }
	return storekit.Info{
		Name:    "rabbitmq",
		Version: version.Number,
		Options: slices.Concat([]storekit.Option{
			{
				Name: "url", Type: storekit.TypeString, Secret: true, Default: "amqp://127.0.0.1:5672",
				Help: "The broker URL: amqp://[user:password@]host[:port][/vhost], or amqps:// for TLS. " +
					"Separate the nodes of a cluster with commas: host,host,host. The default is a broker on this host.",
			},
			{Name: "vhost", Type: storekit.TypeString, Help: "The virtual host, if not in url. Empty means /."},
			{
				Name: "username",
				Type: storekit.TypeString,
				Help: "The user, if not in url. Empty means guest, which brokers accept only from their own host.",
			},
			{
				Name:   "password",
				Type:   storekit.TypeString,
				Secret: true,
				Help:   "The user's password, if not in url; prefer @file, which is reread for each connection.",
			},
		}, backend.TLSOptions("amqps"), []storekit.Option{
			{
				Name: "namespace", Type: storekit.TypeString, Default: "default",
				Help: "Separates the jobs of services that share a vhost; each namespace has its own log. " +
					"Required for services and anarchon cron.",
			},
			{
				Name: "slotTtl", Type: storekit.TypeDuration, Default: "5m", Min: new(int64(1000)), Max: millis(maxHistoryTTL),
				Help: "How long a slot is remembered after it was granted. " +
					"It must exceed every job's jitter plus MaxLate plus 20 s. The default covers the scheduler's defaults.",
			},
			{
				Name: "historyTtl", Type: storekit.TypeDuration, Default: "24h", Min: new(int64(1000)), Max: millis(maxHistoryTTL),
				Help: "How long a new log keeps history. The plugin reads that much of the log at every start, " +
					"so choose a lower value before the first start of a busy namespace.",
			},
			{
				Name: "callTimeout", Type: storekit.TypeDuration, Default: "2s", Min: new(int64(10)), Max: millis(time.Minute),
				Help: "Timeout for one call, unless the caller's deadline is earlier. " +
					"The default allows for a slow disk or a leader election after a crash.",
			},
			{
				Name: "create", Type: storekit.TypeBool, Default: "true",
				Help: "Create the log if it does not exist. Read-only programs set this to false.",
			},
		}),
	}
}

// settings holds the validated options.
type settings struct {
	nodes           []target                 // at least one; they differ only in their address
	readNodes       func() ([]target, error) // rereads the options and the files they refer to
	create          bool
	namespace       string
	slotTTL         time.Duration
	historyTTL      time.Duration
	callTimeout     time.Duration
	retentionMargin time.Duration // see retention; one minute except in tests
}

// readSettings reads the options and makes the checks that the schema cannot express. It also loads
// the TLS certificate files.
func readSettings(cfg storekit.Config) (settings, error) {
	s := settings{
		namespace:       cfg.String("namespace"),
		slotTTL:         cfg.Duration("slotTtl"),
		historyTTL:      cfg.Duration("historyTtl"),
		callTimeout:     cfg.Duration("callTimeout"),
		retentionMargin: time.Minute,
		create:          cfg.Bool("create"),
		readNodes:       func() ([]target, error) { return readTargets(cfg) },
	}
	if err := store.CheckName("namespace", s.namespace); err != nil {
		return s, err
	}

	var err error
	s.nodes, err = s.readNodes()
	return s, err
}

// retention returns how long the log keeps records, which is also how much of it is read at
// startup. It is at least twice slotTtl plus a minute, so that correcting the broker's clock by
// less than slotTtl plus a minute loses no claim.
func (s settings) retention() time.Duration {
	return max(s.historyTTL, 2*s.slotTTL+s.retentionMargin).Round(time.Second)
}
