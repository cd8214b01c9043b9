package conformance

import "testing"

func TestRerunCommand(t *testing.T) {
	kitTest(t)
	want := "ANARCHON_TEST_SEED=5 go test -run 'TestMine/claim/running$'\n     or:  anarchon conform . -run '^claim/running$' -seed 5 -variant v"
	if got := (Options{Plugin: ".", Variant: "v"}).rerunCommand("TestMine", "claim/running", 5); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
