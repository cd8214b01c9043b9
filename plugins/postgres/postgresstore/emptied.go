package postgresstore

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// A schema-only dump, or a test that empties all tables, leaves the tables without rows. Such an
// emptied schema is treated like a missing one: a start or a set-up records the format again (see
// setup.sql), and a running backend that waits for a restore keeps waiting. A role that cannot record
// the format must not start, because its first row would make every later start fail.
//
// A backend that runs while the tables are emptied does not notice, and writes rows without a format.
// It does not record the format, because that would make a restore of the data fail.

// checkEmptied sets isEmptied if the plugin's tables exist and none has a row. It returns an error if
// they lack keys, as they do until a restore has loaded the rows.
func (insp *inspector) checkEmptied(ctx context.Context) error {
	hasTables := slices.Contains(insp.tables, "job") && slices.Contains(insp.tables, "attempt")
	mayHideRows := len(insp.rowSecured) > 0
	if !hasTables || mayHideRows {
		return nil
	}

	// Check the keys first, because a restore could finish between the two checks.
	if err := insp.checkKeys(ctx, insp.tables); err != nil {
		return err
	}

	var conditions []string
	for _, table := range insp.tables {
		conditions = append(conditions, "NOT EXISTS (SELECT FROM $SCHEMA."+table+")")
	}
	query := "SELECT " + strings.Join(conditions, " AND ") +
		", has_table_privilege('$SCHEMA.meta', 'INSERT') AND has_table_privilege('$SCHEMA.meta', 'UPDATE')"
	return insp.conn.QueryRow(ctx, insp.fill(query)).Scan(&insp.isEmptied, &insp.mayRecordFormat)
}

// needsOwner explains how to set up an emptied schema if the role may not.
func (f *facts) needsOwner(schema string) string {
	return fmt.Sprintf("the tables of schema %q are empty, and role %q cannot set them up again because it is not the owner: "+
		"save the owner's URL in the file owner-url.txt and run:\n\t%s", schema, f.role, f.setupCommand(schema))
}
