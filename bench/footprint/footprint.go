// Package footprint is the small service that TestFootprint measures. Each program below this
// directory adds at most one scheduler to the service, because linked packages take memory even if
// they are not used.
package footprint

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"os"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgxpool"
)

// Jobs is the number of jobs that a scheduler gets.
const Jobs = 1000

// Service is an HTTP server with a PostgreSQL pool.
type Service struct {
	URL  string // of the database
	Cron string // the schedule of all jobs, with a seconds field
	Pool *pgxpool.Pool

	runs atomic.Int64
}

// Status is the service's response to any HTTP request.
type Status struct {
	PIDs []int // of the service and its plugin
	Runs int64 // since the service started
}

// New parses the command line and queries the database.
func New(ctx context.Context) *Service {
	s := new(Service)
	flag.StringVar(&s.URL, "url", "", "URL of the database")
	flag.StringVar(&s.Cron, "cron", "", "schedule of all jobs, with a seconds field")
	flag.Parse()

	var err error
	s.Pool, err = pgxpool.New(ctx, s.URL)
	Check(err)

	// Without a query, the linker would drop most of the driver, and charge it to the schedulers.
	var now time.Time
	Check(s.Pool.QueryRow(ctx, "SELECT now()").Scan(&now))
	return s
}

// Work is the handler of every job.
func (s *Service) Work() error {
	s.runs.Add(1)
	time.Sleep(10 * time.Millisecond)
	return nil
}

// Serve prints the service's address, and serves its [Status] until standard input ends.
func (s *Service) Serve(pluginPIDs ...int) {
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	Check(err)

	pids := append(pluginPIDs, os.Getpid())
	go http.Serve(listener, http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		json.NewEncoder(w).Encode(Status{PIDs: pids, Runs: s.runs.Load()})
	}))

	fmt.Println(listener.Addr())
	io.Copy(io.Discard, os.Stdin)
}

// Check exits if err is not nil.
func Check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
