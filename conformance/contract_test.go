package conformance

import (
	"strings"
	"testing"
)

var truncator = buildOnce("truncator") // a record backend that truncates values

// The contract test runs before every other check, and its failure names the method, the input,
// and the expected and the observed result.
func TestContractFailureComesFirst(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := truncator()
	if err != nil {
		t.Fatal(err)
	}

	out, exit := execSuite(t, "-plugin", plugin, "-test.run", "TestConformance/(contract|describe)/(record|complete)")
	if exit == 0 {
		t.Errorf("the suite passed a plugin that truncates values:\n%s", out)
	}
	wantOutput(t, out, "Cells.Set or Cells.Get breaks the contract", "input: a Get of the key, after a Set",
		`want:  "…a" with 999999 bytes`, `got:   "…a" with 65535 bytes`)
	if before, _, _ := strings.Cut(out, "contract/record"); strings.Contains(before, "describe/complete") {
		t.Errorf("another check ran before the contract test:\n%s", out)
	}
}

func TestContractIsNotApplicableToOtherPlugins(t *testing.T) {
	kitTest(t)
	skipUnderShort(t)
	t.Parallel()
	plugin, err := faultyPlugin()
	if err != nil {
		t.Fatal(err)
	}

	out, exit := execSuite(t, "-plugin", plugin, "-variant", "honest", "-test.v", "-test.run", "TestConformance/contract")
	if exit != 0 {
		t.Errorf("exit status %d\n%s", exit, out)
	}
	wantOutput(t, out, "not applicable: the plugin is not built on package storekit/record")
}
