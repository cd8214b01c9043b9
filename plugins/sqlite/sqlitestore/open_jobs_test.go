package sqlitestore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestOpenJobs(t *testing.T) {
	set := testSettings(t)
	neighbour := set
	neighbour.namespace += "-neighbour"
	backendtest.OpenJobs(t, open(t, set), open(t, neighbour))
}
