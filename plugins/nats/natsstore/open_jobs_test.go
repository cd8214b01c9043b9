package natsstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestOpenJobs(t *testing.T) {
	backendtest.OpenJobs(t, openAny(t, withLease(options(t))), openAny(t, withLease(options(t))))
}
