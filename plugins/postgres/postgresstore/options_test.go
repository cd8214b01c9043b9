package postgresstore

import (
	"strings"
	"testing"
)

func TestSchemaNames(t *testing.T) {
	for name, good := range map[string]bool{
		"anarchon": true, "_x": true, "My-Schema_2": true, strings.Repeat("a", 63): true,
		"": false, "2x": false, "-x": false, "a b": false, `a"b`: false, "a$b": false,
		"é": false, "pg_x": false, strings.Repeat("a", 64): false, "a\n": false,
	} {
		if err := checkSchema(name); (err == nil) != good {
			t.Errorf("checkSchema(%q) = %v; want it accepted: %v", name, err, good)
		}
	}
}
