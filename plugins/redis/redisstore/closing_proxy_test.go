package redisstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestStartBehindClosingProxy(t *testing.T) {
	backendtest.StartBehindClosingProxy(t, New, func(addr string) []map[string]any {
		return []map[string]any{
			{"url": "redis://" + addr},
			{"url": "rediss://" + addr},
			{"url": "redis://app:pw@" + addr + "/1"},
			{"url": "redis://" + addr, "cluster": true},
			{"url": "redis://" + addr, "sentinelMaster": "main"},
		}
	})
}
