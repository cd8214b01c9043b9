package checks

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/stores/recordcontract"
)

func TestContractCauseFollowsTheFailedCall(t *testing.T) {
	for _, test := range []struct{ method, err, wantEnd string }{
		{"Cells.Set", "node already exists", "parent node first"},
		{"Cells.Set or Cells.Get", "", "a cache or a replica"},
		{"Cells.Set", "", "Cells.Set"},
		{"Cells.Now", "no such function", "Cells.Now"},
	} {
		got := contractCause(&recordcontract.Failure{Method: test.method, Err: test.err})
		if !strings.HasSuffix(got, test.wantEnd) {
			t.Errorf("%s with the error %q: cause = %q, want it to end in %q", test.method, test.err, got, test.wantEnd)
		}
	}
}
