package postgresstore

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strconv"
	"sync"

	"github.com/jackc/pgx/v5/pgconn"
)

// serverIdentity identifies the server behind a host of the url.
type serverIdentity struct {
	serverProcess
	host     string // as the url names it, or the remote address if the name is not known
	writable bool
	timeline uint64 // WAL timeline, which each promotion increases; 0 on a standby or if unreadable
}

// serverProcess identifies a server until it restarts. It is equal for two addresses of one server,
// such as two poolers.
type serverProcess struct {
	started string // start time
	system  string // system identifier, which standbys share; empty if the role may not read it
}

func readIdentity(ctx context.Context, conn *pgconn.PgConn) (serverIdentity, error) {
	id := serverIdentity{host: conn.Conn().RemoteAddr().String()}
	row, err := queryRow(ctx, conn, "SELECT current_setting('transaction_read_only'), extract(epoch FROM pg_postmaster_start_time())")
	if err != nil {
		return id, err
	}
	id.writable = string(row[0]) == "off"
	id.started = string(row[1])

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

// survey is the result of querying all hosts of a url.
type survey struct {
	writers  []serverIdentity // the servers that accept writes, each listed once
	complete bool             // every host responded
}

// add records a server that responded.
func (s *survey) add(id serverIdentity) {
	if id.writable && !s.hasWriter(id.serverProcess) {
		s.writers = append(s.writers, id)
	}
}

func (s *survey) hasWriter(p serverProcess) bool {
	return slices.ContainsFunc(s.writers, func(w serverIdentity) bool { return w.serverProcess == p })
}

// surveyHosts queries all hosts concurrently. It queries them again if several accept writes,
// because the first round may have overlapped a failover.
func surveyHosts(ctx context.Context, set settings) survey {
	cfg, err := set.parse()
	if err != nil {
		return survey{} // connecting reports the error
	}

	hosts := splitHosts(&cfg.ConnConfig.Config)
	s := probeHosts(ctx, hosts)
	if len(s.writers) > 1 {
		s = probeHosts(ctx, hosts)
	}
	return s
}

func probeHosts(ctx context.Context, hosts []*pgconn.Config) survey {
	ids := make([]serverIdentity, len(hosts))
	failures := make([]error, len(hosts))
	var wg sync.WaitGroup
	for i, host := range hosts {
		wg.Go(func() { ids[i], failures[i] = probeHost(ctx, host) })
	}
	wg.Wait()

	s := survey{complete: true}
	for i, id := range ids {
		if failures[i] != nil {
			s.complete = false
			continue
		}
		s.add(id)
	}
	return s
}

func probeHost(ctx context.Context, host *pgconn.Config) (serverIdentity, error) {
	ctx, cancel := context.WithTimeout(ctx, host.ConnectTimeout)
	defer cancel()
	conn, err := pgconn.ConnectConfig(ctx, host)
	if err != nil {
		return serverIdentity{}, err
	}
	defer conn.Close(ctx)

	id, err := readIdentity(ctx, conn)
	id.host = net.JoinHostPort(host.Host, strconv.Itoa(int(host.Port)))
	return id, err
}

// splitHosts returns one configuration for each host, with that host's TLS fallbacks.
func splitHosts(cfg *pgconn.Config) []*pgconn.Config {
	var hosts []*pgconn.Config
	for _, address := range allAddresses(cfg) {
		hasAddress := func(h *pgconn.Config) bool { return h.Host == address.Host && h.Port == address.Port }
		if slices.ContainsFunc(hosts, hasAddress) {
			continue
		}

		// Use the TLS configurations of the copy, because pgx finds the client certificate by their pointers.
		host := cfg.Copy()
		variants := slices.DeleteFunc(allAddresses(host), func(f *pgconn.FallbackConfig) bool {
			return f.Host != address.Host || f.Port != address.Port
		})
		host.Host = address.Host
		host.Port = address.Port
		host.TLSConfig = variants[0].TLSConfig
		host.Fallbacks = variants[1:]
		host.ValidateConnect = nil
		hosts = append(hosts, host)
	}
	return hosts
}

// allAddresses returns the first address of cfg and its fallbacks.
func allAddresses(cfg *pgconn.Config) []*pgconn.FallbackConfig {
	return append([]*pgconn.FallbackConfig{{Host: cfg.Host, Port: cfg.Port, TLSConfig: cfg.TLSConfig}}, cfg.Fallbacks...)
}
