package backendtest

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/storekit"
)

// DescribesSecurity checks what b reports about its connection. The setting "connection" must begin
// with connection, and "server verified" must equal verified.
func DescribesSecurity(t testing.TB, b storekit.Backend, connection, verified string) {
	t.Helper()
	d, err := b.Describe(t.Context())
	if err != nil {
		t.Fatalf("Describe: %v", err)
	}

	settings := map[string]string{}
	for _, s := range d.Settings {
		settings[s.Name] = s.Value
	}
	if got := settings["connection"]; !strings.HasPrefix(got, connection) {
		t.Errorf("connection = %q, want it to begin with %q", got, connection)
	}
	if got := settings["server verified"]; got != verified {
		t.Errorf("server verified = %q, want %q", got, verified)
	}
}
