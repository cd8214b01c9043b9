package postgresstore

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/anarchon-go/anarchon/internal/emptystore"
)

// facts is what is seen of the server at the start.
type facts struct {
	versionNumber int // e.g. 180006
	version       string
	inRecovery    bool
	readOnly      string // of transactions: on, off
	isolation     string // of transactions, by default

	synchronousCommit string
	standbyNames      string // those that a commit waits for
	standbys          int    // connected, without backups and subscribers
	standbysUnknown   bool   // the role may not read the replication views
	fsync             string
	fullPageWrites    string
	statementTimeout  string
	lockTimeout       string

	backend        int // the server process
	role, database string
	mayMakeSchema  bool // may create schemas in the database
	mayMakeTables  bool // may create tables in the schema
	hasSchema      bool
	mayUpgrade     bool     // may change what is there: the role is the tables' owner, or one of its roles
	tables         []string // of ours that are there
	unlogged       []string // of those, not crash-safe

	revision int    // of the schema; 0: it is not set up
	behind   string // why that is an earlier one; empty if it is not

	// Of the connection.
	address string
	pid     int // of the server process, as told when connecting
	tls     bool
}

// tableNames are the tables of the newest revision.
var tableNames = []string{"attempt", "job", "meta"}

// inspection looks at a schema through one connection, and may set it up.
type inspection struct {
	conn *pgx.Conn
	texts
	facts
}

func (f *inspection) readFacts(ctx context.Context) error {
	pg := f.conn.PgConn()
	f.address, f.pid = pg.Conn().RemoteAddr().String(), int(pg.PID())
	_, f.tls = pg.Conn().(*tls.Conn)
	return f.conn.QueryRow(ctx, f.file("facts"), f.schema, tableNames).Scan(
		&f.versionNumber, &f.version, &f.inRecovery, &f.readOnly, &f.isolation,
		&f.synchronousCommit, &f.standbyNames, &f.fsync, &f.fullPageWrites, &f.statementTimeout, &f.lockTimeout,
		&f.backend, &f.role, &f.database, &f.mayMakeSchema, &f.mayMakeTables, &f.hasSchema, &f.mayUpgrade, &f.tables, &f.unlogged)
}

// readStandbys counts the standbys if the role may. It must run outside a transaction, which a
// permission error would abort.
func (f *inspection) readStandbys(ctx context.Context) error {
	err := f.conn.QueryRow(ctx, f.file("standbys")).Scan(&f.standbys)
	if f.standbysUnknown = sqlState(err) == noPrivilege; f.standbysUnknown {
		return nil
	}
	return err
}

// lacking returns what the query of a file finds wanting of the schema and these functions.
func (f *inspection) lacking(ctx context.Context, file string, functions []string) ([]string, error) {
	rows, _ := f.conn.Query(ctx, f.file(file), f.schema, functions) // the rows tell the error
	return pgx.CollectRows(rows, pgx.RowTo[string])
}

// inspect connects, sets the schema up if need be and create allows it, and says what
// the store is, or why it can't be used.
func (b *Backend) inspect(ctx context.Context, pool *pgxpool.Pool, create bool) (*schema, error) {
	conn, err := pool.Acquire(ctx)
	if err != nil {
		return nil, b.set.explainWithheld(connectError(err))
	}
	defer func() { release(ctx, conn, err) }()
	f := inspection{conn: conn.Conn(), texts: texts{b.set.schema, b.now}}
	if err = f.prepare(ctx, create); err == nil {
		err = f.checkTables(f.schema)
	}
	if err != nil {
		cfg := f.conn.Config()
		refusal := errs.NotApplied(fmt.Sprintf("start on %s:%d, database %q", cfg.Host, cfg.Port, cfg.Database), err)
		if errors.Is(err, errNoSchema) {
			refusal = f.describeEmpty(ctx, b.set, refusal)
		}
		return nil, refusal
	}
	return &schema{
		sql: f.statements(f.revision), about: f.describe(b.set), at: time.Now(),
		behind: f.behind != "", why: f.behind, first: f.revision == 1,
	}, nil
}

// describeEmpty adds to the refusal of a missing schema what a service would find on the server.
func (f *inspection) describeEmpty(ctx context.Context, set settings, refusal error) error {
	empty := &emptystore.Error{Err: refusal, Description: f.describe(set)}
	if f.hasSchema && !f.mayMakeTables || !f.hasSchema && !f.mayMakeSchema {
		empty.Description.Warnings = append(empty.Description.Warnings, emptystore.CannotStart+f.needsToSetUp(f.schema))
	}
	empty.ReadClock(func() (now int64, err error) {
		err = f.conn.QueryRow(ctx, "SELECT "+f.now).Scan(&now)
		return now, err
	})
	return empty
}
