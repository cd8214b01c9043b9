package scenarios

import "testing"

func TestAwaitRunDescribesItsStep(t *testing.T) {
	const want = "wait until attempt 2 of report starts, and call its instance the backup"
	if got := awaitRun("report", 2, "backup").Says; got != want {
		t.Errorf("Says = %q, want %q", got, want)
	}
}
