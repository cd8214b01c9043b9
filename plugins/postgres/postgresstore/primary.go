package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/anarchon-go/anarchon/storekit/backend"
)

// hostCheckInterval is how often the hosts of a url are checked for a second primary.
const hostCheckInterval = time.Minute

// serverIdentity identifies the server behind an address.
type serverIdentity struct {
	address  string
	writable bool
	started  string // start time; equal for two addresses of one server, such as two poolers
	system   string // system identifier, which standbys share; empty if the role may not read it
	timeline uint64 // WAL timeline, which each promotion increases; 0 on a standby or if unreadable
}

func readIdentity(ctx context.Context, conn *pgconn.PgConn) (serverIdentity, error) {
	id := serverIdentity{address: conn.Conn().RemoteAddr().String()}
	row, err := queryRow(ctx, conn, "SELECT current_setting('transaction_read_only'), extract(epoch FROM pg_postmaster_start_time())")
	if err != nil {
		return id, err
	}
	id.writable, id.started = string(row[0]) == "off", string(row[1])
	row, err = queryRow(ctx, conn, "SELECT system_identifier FROM pg_control_system()")
	switch state := sqlState(err); {
	case err == nil:
		id.system = string(row[0])
	case state != noPrivilege && state != noFunction:
		return id, err
	}
	if id.writable {
		id.timeline, err = readTimeline(ctx, conn)
		return id, err
	}
	return id, nil
}

// readTimeline returns the timeline of a primary, or 0 if the server rejects the query, as a
// managed service may. The timeline is the first eight hexadecimal digits of a WAL file name.
// pg_control_checkpoint() is not used because it lags after a promotion until the next checkpoint.
func readTimeline(ctx context.Context, conn *pgconn.PgConn) (uint64, error) {
	row, err := queryRow(ctx, conn, "SELECT left(pg_walfile_name(pg_current_wal_lsn()), 8)")
	if err != nil {
		if sqlState(err) != "" && !conn.IsClosed() {
			return 0, nil
		}
		return 0, err
	}
	timeline, _ := strconv.ParseUint(string(row[0]), 16, 32) // 0 for a name of another form
	return timeline, nil
}

func queryRow(ctx context.Context, conn *pgconn.PgConn, query string) ([][]byte, error) {
	results, err := conn.Exec(ctx, query).ReadAll()
	if err != nil {
		return nil, err
	}
	if len(results) != 1 || len(results[0].Rows) != 1 {
		return nil, fmt.Errorf("%s did not return exactly one row", query)
	}
	return results[0].Rows[0], nil
}

// primaryGuard keeps a backend whose url names several hosts on one primary and its standbys.
// Instances that wrote to two different servers would each run every slot.
type primaryGuard struct {
	log *slog.Logger

	mu        sync.Mutex
	current   serverIdentity    // the server that was last accepted; zero before the first connection
	systems   map[string]string // the system identifier that was last seen at each address
	timelines map[string]uint64 // the highest timeline seen for each system identifier
}

func newPrimaryGuard(log *slog.Logger) *primaryGuard {
	return &primaryGuard{log: log, systems: map[string]string{}, timelines: map[string]uint64{}}
}

// guardHosts checks the hosts of the url and returns their guard, or nil if there is only one host.
func guardHosts(ctx context.Context, set settings, log *slog.Logger) (*primaryGuard, error) {
	cfg, err := set.parse()
	if err != nil || !hasSeveralHosts(cfg.ConnConfig) {
		return nil, errs.NotApplied("start", err)
	}
	g := newPrimaryGuard(log)
	return g, g.checkHosts(ctx, set)
}

// warnings returns a warning if the role cannot read the server's system identifier, which the
// guard needs to recognize unrelated servers. The receiver may be nil.
func (g *primaryGuard) warnings() []string {
	if g == nil {
		return nil
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.current.system != "" {
		return nil
	}
	return []string{"the role may not call pg_control_system(), so the plugin cannot check that the hosts of the url are one primary and its standbys; grant EXECUTE on the function"}
}

// validate is the driver's ValidateConnect hook. After an error the driver tries the next host.
func (g *primaryGuard) validate(ctx context.Context, conn *pgconn.PgConn) error {
	id, err := readIdentity(ctx, conn)
	if err != nil {
		return err
	}
	if !id.writable {
		return errors.New("read only connection") // as the driver words it; see remedy
	}
	return g.accept(id)
}

// accept makes a writable server the current one, unless it belongs to another cluster or is a
// former primary. An address of the current cluster may change its system identifier, because
// pg_upgrade does that.
func (g *primaryGuard) accept(id serverIdentity) error {
	g.mu.Lock()
	defer g.mu.Unlock()
	previous := g.current
	if previous.system != "" && id.system != previous.system && g.systems[id.address] != previous.system {
		return fmt.Errorf("the server is not a promoted standby of %s: its system identifier is %q, not %q; "+
			"name only one primary and its standbys in the url, or restart all instances if the database has moved",
			previous.address, id.system, previous.system)
	}
	if highest := g.timelines[id.system]; id.timeline != 0 && id.timeline < highest {
		return fmt.Errorf("the server is a former primary: its timeline is %d, but the cluster has moved to timeline %d; "+
			"stop the server or make it a standby, or restart all instances if the failover was undone on purpose", id.timeline, highest)
	}
	g.recordTimeline(id)
	if previous.address != "" && previous.address != id.address && previous.started != id.started {
		g.log.Warn("the PostgreSQL primary changed", "from", previous.address, "to", id.address)
	}
	g.current, g.systems[id.address] = id, id.system
	return nil
}

// recordTimeline raises the highest known timeline of the server's cluster. The caller holds g.mu.
func (g *primaryGuard) recordTimeline(id serverIdentity) {
	if id.system != "" {
		g.timelines[id.system] = max(g.timelines[id.system], id.timeline)
	}
}

// checkHosts returns an error if the hosts of the url lead to more than one writable server.
func (g *primaryGuard) checkHosts(ctx context.Context, set settings) error {
	primaries := g.findPrimaries(ctx, set)
	if len(primaries) > 1 {
		primaries = g.findPrimaries(ctx, set) // the first round may have overlapped a failover
	}
	if len(primaries) <= 1 {
		return nil
	}
	return backend.Invalid("postgres: %s are different servers that all accept writes, so instances could each run every slot; "+
		"name only one primary and its standbys in the url, and stop a former primary or make it a standby", strings.Join(primaries, " and "))
}

// findPrimaries queries all hosts concurrently and returns one address for each writable server.
// It skips the hosts that it cannot query.
func (g *primaryGuard) findPrimaries(ctx context.Context, set settings) []string {
	cfg, err := set.parse()
	if err != nil {
		return nil // connecting reports the error
	}
	var wg sync.WaitGroup
	primaries := map[serverIdentity]string{}
	for _, host := range splitHosts(&cfg.ConnConfig.Config) {
		wg.Go(func() {
			id, err := probeHost(ctx, host)
			if err != nil {
				return
			}
			g.mu.Lock()
			defer g.mu.Unlock()
			// Keep the record of a member of the current cluster, which accept needs after an upgrade.
			if g.current.system == "" || g.systems[id.address] != g.current.system {
				g.systems[id.address] = id.system
			}
			if id.writable {
				g.recordTimeline(id)
				primaries[serverIdentity{started: id.started, system: id.system}] = id.address
			}
		})
	}
	wg.Wait()
	return slices.Sorted(maps.Values(primaries))
}

func probeHost(ctx context.Context, host *pgconn.Config) (serverIdentity, error) {
	ctx, cancel := context.WithTimeout(ctx, host.ConnectTimeout)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, host)
	if err != nil {
		return serverIdentity{}, err
	}
	defer conn.Close(ctx)
	return readIdentity(ctx, conn)
}

// splitHosts returns one configuration for each host, with that host's TLS fallbacks.
func splitHosts(cfg *pgconn.Config) []*pgconn.Config {
	var hosts []*pgconn.Config
	first := &pgconn.FallbackConfig{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}
	for _, f := range append([]*pgconn.FallbackConfig{first}, cfg.Fallbacks...) {
		if i := slices.IndexFunc(hosts, func(h *pgconn.Config) bool { return h.Host == f.Host && h.Port == f.Port }); i >= 0 {
			hosts[i].Fallbacks = append(hosts[i].Fallbacks, f)
			continue
		}
		host := cfg.Copy()
		host.Host, host.Port, host.TLSConfig, host.Fallbacks, host.ValidateConnect = f.Host, f.Port, f.TLSConfig, nil, nil
		hosts = append(hosts, host)
	}
	return hosts
}

// monitor repeats checkHosts in the background, because a second primary may have been down at
// the start. The returned function stops the checks.
func (g *primaryGuard) monitor(set settings, interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval):
			}
			if err := g.checkHosts(ctx, set); err != nil {
				g.log.Error("several PostgreSQL servers accept writes", "error", err)
			}
		}
	})
	return func() { cancel(); wg.Wait() }
}
