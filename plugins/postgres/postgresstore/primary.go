package postgresstore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"

	"github.com/anarchon-go/anarchon/storekit/backend"
)

// hostCheckInterval is how often the hosts of a url are checked for another primary.
const hostCheckInterval = time.Minute

// choosePrimary returns the server to write to. last is the server that the backend has used so
// far, or zero at the start. s must have a writer.
//
// If every host responds and exactly one server accepts writes, last does not matter, so a running
// backend and a newly opened one agree. In any other situation the backend stays on last, or moves
// to the only writer that can have succeeded last.
// A former primary that accepts writes again without a restart therefore keeps its instances,
// because the failover looks like a standby that was promoted for a drill.
func choosePrimary(last serverIdentity, s survey) (serverIdentity, error) {
	switch {
	case s.complete && len(s.writers) == 1:
		return s.writers[0], nil
	case s.hasWriter(last.serverProcess):
		return last, nil
	}

	var successors []serverIdentity
	var hosts []string
	var refusal error
	for _, w := range s.writers {
		hosts = append(hosts, w.host)
		refusal = checkSuccessor(last, w)
		if refusal == nil {
			successors = append(successors, w)
		}
	}

	switch {
	case len(successors) == 1:
		return successors[0], nil
	case len(s.writers) == 1:
		return serverIdentity{}, fmt.Errorf("%w; bring the primary back or, if this server is the primary now, "+
			"as after an undone failover or a restore, restart all instances, "+
			"or start the other hosts of the url as its standbys", refusal)
	}
	return serverIdentity{}, fmt.Errorf("%s are different servers that all accept writes, so instances could each run every slot; "+
		"name only one primary and its standbys in the url, and stop a former primary; "+rebuildPrice, strings.Join(hosts, " and "))
}

// rebuildPrice follows the advice to stop a former primary.
const rebuildPrice = "rebuilding it as a standby discards its writes since the failover, including your application's"

// checkSuccessor returns an error unless next can be last after a restart or pg_upgrade, or a
// promoted standby of last.
func checkSuccessor(last, next serverIdentity) error {
	switch {
	case last == serverIdentity{}: // at the start, any server is acceptable
	case next.system != last.system && next.host != last.host:
		return fmt.Errorf("%s is not a promoted standby of %s: its system identifier is %q, not %q",
			next.host, last.host, next.system, last.system)
	case next.system == last.system && next.timeline != 0 && next.timeline < last.timeline:
		return fmt.Errorf("%s is a former primary: its timeline is %d, but %s had timeline %d",
			next.host, next.timeline, last.host, last.timeline)
	}
	return nil
}

// primaryGuard keeps a backend whose url names several hosts on the server that choosePrimary
// returns. Instances that wrote to two different servers would each run every slot.
type primaryGuard struct {
	log *slog.Logger
	set settings

	mu      sync.Mutex
	current serverIdentity // the server that was last chosen; zero until a host accepts writes
}

// guardHosts checks the hosts of the url and returns their guard, or nil if there is only one host.
// One host name with several addresses is therefore not guarded.
func guardHosts(ctx context.Context, set settings, log *slog.Logger) (*primaryGuard, error) {
	cfg, err := set.parse()
	if err != nil {
		return nil, errs.NotApplied("start", err)
	}
	if !hasSeveralHosts(cfg.ConnConfig) {
		return nil, nil
	}

	current, err := findPrimary(ctx, set)
	return &primaryGuard{log: log, set: set, current: current}, err
}

// findPrimary returns the server that a newly opened backend uses, or zero if no host accepts
// writes. It returns an error if several servers do.
func findPrimary(ctx context.Context, set settings) (serverIdentity, error) {
	s := surveyHosts(ctx, set)
	if len(s.writers) == 0 {
		return serverIdentity{}, nil // connecting reports the cause
	}

	id, err := choosePrimary(serverIdentity{}, s)
	if err != nil {
		return id, backend.Invalid("postgres: %v", err)
	}
	return id, nil
}

func (g *primaryGuard) primary() serverIdentity {
	g.mu.Lock()
	defer g.mu.Unlock()
	return g.current
}

// warnings returns a warning if the role cannot read the server's system identifier, which the
// guard needs to recognize unrelated servers. The receiver may be nil.
func (g *primaryGuard) warnings() []string {
	if g == nil || g.primary().system != "" {
		return nil
	}
	return []string{"the role may not call pg_control_system(), " +
		"so the plugin cannot check that the hosts of the url are one primary and its standbys; " +
		"grant EXECUTE on the function"}
}

// connectedTo is the CustomData key of a connection's serverProcess.
const connectedTo = "anarchon: server"

// validate is the driver's ValidateConnect hook. After an error the driver tries the next host.
func (g *primaryGuard) validate(ctx context.Context, conn *pgconn.PgConn) error {
	id, err := readIdentity(ctx, conn)
	if err != nil {
		return err
	}
	if !id.writable {
		return pgconn.ErrReadOnlyConnection
	}

	conn.CustomData()[connectedTo] = id.serverProcess
	if id.serverProcess == g.primary().serverProcess {
		return nil
	}

	// Each host gets a full timeout, however much of its own this connection has used.
	s := surveyHosts(context.WithoutCancel(ctx), g.set)
	s.add(id) // the survey reaches only one address of each host name
	chosen, err := g.choose(s)
	if err == nil && chosen.serverProcess != id.serverProcess {
		return errors.New("the server accepts writes, but so does the primary " + chosen.host + "; stop the server; " + rebuildPrice)
	}
	return err
}

// choose applies choosePrimary to the current server.
func (g *primaryGuard) choose(s survey) (serverIdentity, error) {
	g.mu.Lock()
	defer g.mu.Unlock()
	chosen, err := choosePrimary(g.current, s)
	if err != nil {
		return chosen, err
	}

	if g.current.host != "" && g.current.host != chosen.host && g.current.serverProcess != chosen.serverProcess {
		g.log.Warn("the PostgreSQL primary changed", "from", g.current.host, "to", chosen.host)
	}
	g.current = chosen
	return chosen, nil
}

// isOnPrimary reports whether conn leads to the current primary. The pool discards the connections
// to an earlier primary, so that the backend does not write to two servers.
func (g *primaryGuard) isOnPrimary(conn *pgx.Conn) bool {
	return conn.PgConn().CustomData()[connectedTo] == g.primary().serverProcess
}

// checkHosts moves the backend to the only writer if every host responds, because open connections
// may lead to a server that the url no longer names. It logs an error if several servers accept
// writes.
func (g *primaryGuard) checkHosts(ctx context.Context) {
	before := g.primary()
	s := surveyHosts(ctx, g.set)
	switch {
	case len(s.writers) > 1:
		_, err := choosePrimary(serverIdentity{}, s)
		g.log.Error("several PostgreSQL servers accept writes", "error", err)
	case len(s.writers) == 1 && s.complete && g.primary() == before: // a choice made meanwhile may be newer than s
		_, _ = g.choose(s) // cannot fail for such a survey
	}
}

// monitor calls checkHosts in the background. The returned function stops the checks.
func (g *primaryGuard) monitor(interval time.Duration) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() {
		for {
			select {
			case <-ctx.Done():
				return
			case <-time.After(interval):
			}
			g.checkHosts(ctx)
		}
	})

	return func() {
		cancel()
		wg.Wait()
	}
}
