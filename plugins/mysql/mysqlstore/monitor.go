package mysqlstore

import (
	"context"
	"database/sql"
	"time"
)

// monitorInterval is the time between two checks of the hosts and of replication.
const monitorInterval = 15 * time.Second

// monitorIdleTimeout is the time without a call after which the checks stop, because they would keep
// a serverless database awake. It is well above the 10 s between the scheduler's default polls.
const monitorIdleTimeout = 25 * time.Second

// monitor detects changes that cause no error on an open connection.
type monitor struct {
	table    *table
	semiSync bool // semi-synchronous replication was enabled at the start
	fellBack bool // replication was asynchronous at the last check
}

// startMonitor starts a monitor for the server s, which runs until t's connector stops.
func startMonitor(t *table, s *server) {
	m := &monitor{table: t, semiSync: s.semiSync("enabled") == "ON", fellBack: s.semiSync("status") != "ON"}
	t.connector.background.Go(func() { m.run(t.connector.life) })
}

func (m *monitor) run(ctx context.Context) {
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()

	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			if time.Since(*m.table.lastCall.Load()) < monitorIdleTimeout {
				m.check(ctx)
			} else {
				m.suspend()
			}
		}
	}
}

// suspend replaces a check while there are no calls. The next call then checks all hosts before it
// connects, as a newly opened plugin does.
func (m *monitor) suspend() {
	if !m.table.borrowed {
		m.table.connector.requireCheck()
		m.table.pool.Reset()
	}
}

// check ignores errors, because the backend's calls report the same errors.
func (m *monitor) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, monitorInterval)
	defer cancel()
	if !m.table.borrowed {
		_ = m.table.connector.checkHosts(ctx)
	}

	if !m.semiSync {
		return
	}
	var rows []map[string]string
	err := m.table.use(ctx, func(conn *sql.Conn) (err error) {
		rows, err = show(ctx, conn, "GLOBAL STATUS WHERE Variable_name IN ('rpl_semi_sync_master_status', 'rpl_semi_sync_source_status')")
		return err
	})
	if err != nil || len(rows) == 0 {
		return
	}

	fellBack := rows[0]["Value"] != "ON"
	if fellBack && !m.fellBack {
		m.table.connector.log.Warn("semi-synchronous replication has fallen back to asynchronous: a failover now may run slots again")
	}
	m.fellBack = fellBack
}
