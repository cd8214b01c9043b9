package mysqlstore

import (
	"context"
	"database/sql"
	"time"
)

// monitorInterval is the time between two checks of the hosts and of replication.
const monitorInterval = 15 * time.Second

// monitor detects changes that cause no error on an open connection.
type monitor struct {
	connector *connector
	db        *sql.DB
	borrowed  bool // db belongs to the service, so there are no hosts to check
	semiSync  bool // semi-synchronous replication was enabled at the start
	fellBack  bool // replication was asynchronous at the last check
}

func (m *monitor) run(ctx context.Context) {
	ticker := time.NewTicker(monitorInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			m.check(ctx)
		}
	}
}

// check ignores errors, because the backend's calls report the same errors.
func (m *monitor) check(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, monitorInterval)
	defer cancel()
	if !m.borrowed {
		_ = m.connector.checkHosts(ctx)
	}
	if !m.semiSync {
		return
	}
	rows, err := show(ctx, m.db, "GLOBAL STATUS WHERE Variable_name IN ('rpl_semi_sync_master_status', 'rpl_semi_sync_source_status')")
	if err != nil || len(rows) == 0 {
		return
	}
	fellBack := rows[0]["Value"] != "ON"
	if fellBack && !m.fellBack {
		m.connector.log.Warn("semi-synchronous replication has fallen back to asynchronous: a failover now may run slots again")
	}
	m.fellBack = fellBack
}
