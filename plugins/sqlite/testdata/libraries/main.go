// Command libraries is a service with the backend in its process, which also opens the store's
// file itself. It executes one command per input line and prints one line for each:
//
//	start          open the store and print its settings
//	stop           close the store
//	claim JOB SLOT claim a slot and print the verdict
//	open DRIVER    open the file with a database/sql driver and read it
//	close          close that connection
package main

import (
	"bufio"
	"context"
	"database/sql"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"

	_ "github.com/mattn/go-sqlite3"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/storekit"
)

type service struct {
	path  string
	store *storekit.Client
	db    *sql.DB
}

func main() {
	s := service{path: os.Args[1]}
	for in := bufio.NewScanner(os.Stdin); in.Scan(); {
		result, err := s.execute(context.Background(), strings.Fields(in.Text()))
		if err != nil {
			result = fmt.Sprintf("error %q", err)
		}
		fmt.Println(result)
	}
}

func (s *service) execute(ctx context.Context, args []string) (result string, err error) {
	switch args[0] {
	case "start":
		s.store, err = storekit.Open(ctx, storekit.Plugin{InProcess: sqlitestore.New, Config: map[string]any{"path": s.path}})
		if err != nil {
			return "", err
		}
		d, err := s.store.Describe(ctx)
		return fmt.Sprint(d.Settings), err
	case "stop":
		return "ok", s.store.Close()
	case "claim":
		slot, err := strconv.ParseInt(args[2], 10, 64)
		if err != nil {
			return "", err
		}
		a, err := s.store.Claim(ctx, store.ClaimRequest{
			Job: args[1], Slot: slot, ID: store.NewClaimID(), Instance: "a", Reason: store.ReasonScheduled,
			Lease: time.Hour, MaxEarly: time.Hour, MaxLate: time.Hour, Overlap: store.OverlapSkip, MaxAttempts: 3, HistorySize: 100,
		})
		return fmt.Sprint("won=", a.Verdict == store.VerdictWon), err
	case "open":
		if s.db, err = sql.Open(args[1], s.path); err == nil {
			err = s.db.QueryRow("SELECT count(*) FROM anarchon_job").Scan(new(int))
		}
		return "ok", err
	case "close":
		return "ok", s.db.Close()
	}
	return "", fmt.Errorf("unknown command %q", args[0])
}
