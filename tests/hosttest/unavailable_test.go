package hosttest

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/testkit/await"
	"github.com/anarchon-go/anarchon/internal/testkit/bundled"
	"github.com/anarchon-go/anarchon/internal/testkit/port"
	"github.com/anarchon-go/anarchon/internal/testkit/sqlitefile"
	"github.com/anarchon-go/anarchon/plugins/mysql/mysqlstore"
	"github.com/anarchon-go/anarchon/plugins/nats/natsstore"
	"github.com/anarchon-go/anarchon/plugins/postgres/postgresstore"
	"github.com/anarchon-go/anarchon/plugins/rabbitmq/rabbitmqstore"
	"github.com/anarchon-go/anarchon/plugins/redis/redisstore"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

// Each backend distinguishes a server that is down from one that rejects it, so that
// StartWithoutStore works.
func TestStoreIsDown(t *testing.T) {
	down := port.RefusingAddr(t)
	tests := map[string]struct {
		factory storekit.Factory
		url     string
	}{
		"redis":    {redisstore.New, "redis://" + down},
		"postgres": {postgresstore.New, "postgres://me@" + down + "/jobs"},
		"mysql":    {mysqlstore.Plugin.New, "mysql://me@" + down + "/jobs"},
		"nats":     {natsstore.New, "nats://" + down},
		"rabbitmq": {rabbitmqstore.New, "amqp://" + down},
	}

	serverless := []string{"sqlite"} // see TestFileIsLocked
	bundled.WantAll(t, "../..", "tests or serverless", slices.AppendSeq(serverless, maps.Keys(tests)))

	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			wantUnavailable(t, storekit.Plugin{InProcess: test.factory, Namespace: "hosttest", Config: map[string]any{"url": test.url}, Logger: testLogger(t)})
		})
	}
}

// A server that replies that it is still starting counts as unavailable.
func TestStoreStarts(t *testing.T) {
	for name, test := range map[string]struct {
		factory     storekit.Factory
		url, answer string
	}{
		"redis": {redisstore.New, "redis://%s", "-LOADING Redis is loading the dataset in memory\r\n"},
		"postgres": {postgresstore.New, "postgres://me@%s/jobs?sslmode=disable",
			"E\x00\x00\x00\x3eSFATAL\x00VFATAL\x00C57P03\x00Mthe database system is starting up\x00\x00"},
	} {
		t.Run(name, func(t *testing.T) {
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			defer listener.Close()

			go func() {
				for {
					conn, err := listener.Accept()
					if err != nil {
						return
					}
					go answerEveryRead(conn, test.answer)
				}
			}()

			url := fmt.Sprintf(test.url, listener.Addr())
			p := storekit.Plugin{InProcess: test.factory, Namespace: "hosttest", Config: map[string]any{"url": url}, Logger: testLogger(t)}
			wantUnavailable(t, p)

			p.StartWithoutStore = true
			open(t, p)
		})
	}
}

// answerEveryRead responds to any input with answer, until the client disconnects.
func answerEveryRead(conn net.Conn, answer string) {
	defer conn.Close()

	buf := make([]byte, 4096)
	for {
		if _, err := conn.Read(buf); err != nil {
			return
		}
		_, _ = conn.Write([]byte(answer))
	}
}

func wantUnavailable(t *testing.T, p storekit.Plugin) {
	t.Helper()
	if c, err := storekit.Open(t.Context(), p); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("want store.ErrUnavailable, got: %v", err)
		if err == nil {
			c.Close()
		}
	}
}

// A service starts while another program holds a lock on the file, and opens the store when the
// lock is released.
func TestFileIsLocked(t *testing.T) {
	path := newFile(t)
	tx, err := sqlitefile.Open(t, "file:"+path+"?_txlock=exclusive").Begin()
	if err != nil {
		t.Fatal(err)
	}

	p := storekit.Plugin{InProcess: sqlitestore.New, Config: map[string]any{"path": path, "busyTimeout": "50ms"}, Logger: testLogger(t)}
	wantUnavailable(t, p)

	p.StartWithoutStore = true
	c := open(t, p)
	if _, err := c.Describe(t.Context()); !errors.Is(err, store.ErrUnavailable) {
		t.Errorf("Describe during the lock = %v, want store.ErrUnavailable", err)
	}

	if err := tx.Rollback(); err != nil {
		t.Fatal(err)
	}
	await.Success(t, "an answer after the lock was released", func() error {
		_, err := c.Describe(t.Context())
		return err
	})
}
