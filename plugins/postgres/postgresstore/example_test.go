package postgresstore_test

import (
	"fmt"
	"strings"

	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
)

// If the database's owner runs all DDL, print the script for the owner to run with psql, and give
// the service a role that cannot alter the schema.
func ExampleSetupSQL() {
	script, err := postgresstore.SetupSQL("anarchon", "billing")
	if err != nil {
		fmt.Println(err)
		return
	}

	for line := range strings.Lines(script) {
		if strings.HasPrefix(line, "GRANT") {
			fmt.Print(line)
		}
	}
	// Output:
	// GRANT USAGE ON SCHEMA "anarchon" TO "billing";
	// GRANT SELECT ON "anarchon".meta TO "billing";
	// GRANT SELECT, INSERT, UPDATE ON "anarchon".job TO "billing";
	// GRANT SELECT, INSERT, UPDATE, DELETE ON "anarchon".attempt TO "billing";
	// GRANT EXECUTE ON ALL FUNCTIONS IN SCHEMA "anarchon" TO "billing";
	// GRANT SELECT, INSERT, UPDATE ON "anarchon".control_record TO "billing";
}
