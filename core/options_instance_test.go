package core

import (
	"strings"
	"testing"

	"github.com/anarchon-go/anarchon/internal/jobs/control"
)

func TestRetryIsRecognizedAfterAnyInstanceName(t *testing.T) {
	const slot = 1_798_747_200_000
	for _, length := range []int{1, 140, 150, 200} {
		o, err := Options{Instance: strings.Repeat("i", length)}.validate()
		if err != nil {
			t.Fatal(err)
		}

		holder := control.FormatHolder(o.Instance, control.RetryRequester(1), slot)
		if got := control.RetryNumber(slot+1, holder); got != 1 {
			t.Errorf("name of %d bytes: RetryNumber = %d, want 1", length, got)
		}
	}
}
