package output

import "testing"

func TestSoleJob(t *testing.T) {
	if got := SoleJob([]string{"mail", "mail"}); got != "mail" {
		t.Errorf("SoleJob of two runs of one job = %q, want mail", got)
	}
	if got := SoleJob([]string{"mail", "report"}); got != "JOB" {
		t.Errorf("SoleJob of two jobs = %q, want JOB", got)
	}
}
