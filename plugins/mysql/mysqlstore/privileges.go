package mysqlstore

import (
	"context"
	"database/sql"
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/internal/stores/inspection"
)

// privilegeProbes has, for each privilege that jobs need, a statement that needs no other privilege.
// The statements are prepared but never executed, which neither writes nor waits for a backup's locks.
// A privilege that is granted on only one of the two columns counts as granted.
var privilegeProbes = []struct{ privilege, format string }{
	{privilege: "SELECT", format: "SELECT k, data FROM %s WHERE FALSE"},
	{privilege: "INSERT", format: "INSERT INTO %s (k, data) VALUES ('', '')"},
	{privilege: "UPDATE", format: "UPDATE %s SET data = '' WHERE FALSE"},
	{privilege: "DELETE", format: "DELETE FROM %s WHERE FALSE"},
}

// checkPrivileges sets s.cannotRunJobs if the user lacks a privilege on the table. remedy is what an
// administrator must run. The result is only a warning, because a program that reads, such as a status
// page, opens the store as a service does.
func (s *server) checkPrivileges(ctx context.Context, conn *sql.Conn, remedy string) {
	if inspection.IsMonitor() {
		return
	}

	if missing := missingPrivileges(ctx, conn, s.table); len(missing) > 0 {
		s.cannotRunJobs = fmt.Sprintf("user %s lacks %s on table %s, so it %s; have an administrator run:\n\t%s",
			s.user, strings.Join(missing, ", "), quote(s.table), inspection.CannotRunJobs, remedy)
	}
}

// missingPrivileges returns the privileges that the server denies the user on the table, which need not
// exist. Any other error counts as permission, because a proxy may not support prepared statements.
func missingPrivileges(ctx context.Context, conn *sql.Conn, table string) (missing []string) {
	for _, probe := range privilegeProbes {
		statement, err := conn.PrepareContext(ctx, fmt.Sprintf(probe.format, quote(table)))
		if err == nil {
			statement.Close()
		} else if denied(err) {
			missing = append(missing, probe.privilege)
		}
	}
	return missing
}
