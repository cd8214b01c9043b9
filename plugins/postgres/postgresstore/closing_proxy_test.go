package postgresstore

import (
	"testing"

	"github.com/anarchon-go/anarchon/plugins/internal/backendtest"
)

func TestStartBehindClosingProxy(t *testing.T) {
	backendtest.StartBehindClosingProxy(t, New, func(addr string) []map[string]any {
		return []map[string]any{
			{"url": "postgres://app@" + addr + "/app"},
			{"url": "postgres://app@" + addr + "/app?sslmode=disable"},
			{"url": "postgres://app@" + addr + "/app?sslmode=require"},
			{"url": "postgres://app@" + addr + "/app?sslmode=require&sslnegotiation=direct"},
		}
	})
}
