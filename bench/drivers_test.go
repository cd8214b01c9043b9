package bench

import (
	"bytes"
	"context"
	"database/sql"
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
	"github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
	amqp "github.com/rabbitmq/amqp091-go"
)

// driverConnections is the size of the bare drivers' pools.
const driverConnections = 16

// payload is about as large as a stored run.
var payload = bytes.Repeat([]byte("x"), 300)

// A write stores payload under a new key with the bare driver, and waits for the acknowledgement.
// That is the least that a hand-written lock does for a run.
type write func(ctx context.Context, key string) error

const createBareTable = "CREATE TABLE bare (k varchar(100) PRIMARY KEY, v text)"

func bareRedis(t *testing.T, s server) write {
	client := s.connectRedis(t)
	return func(ctx context.Context, key string) error {
		return client.SetNX(ctx, key, payload, time.Hour).Err()
	}
}

func barePostgres(t *testing.T, s server) write {
	pool, err := pgxpool.New(t.Context(), fmt.Sprint(s.url, "?pool_max_conns=", driverConnections))
	check(t, err)
	t.Cleanup(pool.Close)

	_, err = pool.Exec(t.Context(), createBareTable)
	check(t, err)

	return func(ctx context.Context, key string) error {
		_, err := pool.Exec(ctx, "INSERT INTO bare VALUES ($1, $2)", key, payload)
		return err
	}
}

func bareMySQL(t *testing.T, s server) write { return bareSQL(t, "mysql", s.url, driverConnections) }

// bareSQLite uses one connection, because SQLite has one writer at a time.
func bareSQLite(t *testing.T, s server) write {
	return bareSQL(t, "sqlite3", s.url+".bare?_journal_mode=WAL&_synchronous=FULL", 1)
}

// bareSQL uses a driver that the backend has registered.
func bareSQL(t *testing.T, driver, source string, connections int) write {
	db, err := sql.Open(driver, source)
	check(t, err)
	t.Cleanup(func() { db.Close() })
	db.SetMaxOpenConns(connections)
	db.SetMaxIdleConns(connections)

	_, err = db.Exec(createBareTable)
	check(t, err)
	insert, err := db.Prepare("INSERT INTO bare VALUES (?, ?)")
	check(t, err)

	return func(ctx context.Context, key string) error {
		_, err := insert.ExecContext(ctx, key, payload)
		return err
	}
}

func bareNATS(t *testing.T, s server) write {
	conn, err := nats.Connect(s.url)
	check(t, err)
	t.Cleanup(conn.Close)

	js, err := jetstream.New(conn)
	check(t, err)
	bucket, err := js.CreateKeyValue(t.Context(), jetstream.KeyValueConfig{Bucket: "bare"})
	check(t, err)

	return func(ctx context.Context, key string) error {
		_, err := bucket.Create(ctx, key, payload)
		return err
	}
}

func bareRabbitMQ(t *testing.T, s server) write {
	conn, err := amqp.Dial(s.url)
	check(t, err)
	t.Cleanup(func() { conn.Close() })

	const (
		durable    = true
		autoDelete = false
		exclusive  = false
		noWait     = false
	)
	channel, err := conn.Channel()
	check(t, err)
	_, err = channel.QueueDeclare("bare", durable, autoDelete, exclusive, noWait, amqp.Table{"x-queue-type": "stream"})
	check(t, err)
	check(t, channel.Confirm(noWait))

	return func(_ context.Context, key string) error {
		const mandatory, immediate = true, false
		message := amqp.Publishing{DeliveryMode: amqp.Persistent, MessageId: key, Body: payload}
		confirm, err := channel.PublishWithDeferredConfirm("", "bare", mandatory, immediate, message)
		if err == nil && !confirm.Wait() {
			return errors.New("the broker did not confirm the message")
		}
		return err
	}
}
