package postgresstore

import (
	"fmt"
	"net/url"
	"testing"

	"github.com/jackc/pgx/v5"
)

// The server normalizes characters such as µ and ² in a SCRAM password, so the driver must too.
func TestNonASCIIPassword(t *testing.T) {
	set := testSettings(t)
	onlyWithPasswords(t, set)
	open(t, set) // creates the schema

	a := newAdmin(t, set)
	role := a.role()
	a.exec(sqlTemplates{set.schema, storeNow}.grants(role), pgx.QueryExecModeSimpleProtocol)

	for _, password := range []string{"10µs", "10m²"} {
		a.exec(fmt.Sprintf("ALTER ROLE %s PASSWORD '%s'", quoteName(role), password))
		login := set.withURL(t, func(u *url.URL) { u.User = url.UserPassword(role, password) })
		t.Run(password, func(t *testing.T) { open(t, login) })
	}
}
