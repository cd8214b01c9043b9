package redisstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestOpenJobs(t *testing.T) {
	for _, strategy := range []string{strategyLease, strategyStreamID} {
		t.Run(strategy, func(t *testing.T) {
			o := options{"strategy": strategy}
			backendtest.OpenJobs(t, open(t, fresh(t).with(o)), open(t, fresh(t).with(o)))
		})
	}
}
