package browsertest

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"os/signal"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/anarchon-go/anarchon/core"
	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/internal/jobs/operator"
	"github.com/anarchon-go/anarchon/plugins/sqlite/sqlitestore"
	"github.com/anarchon-go/anarchon/status"
	"github.com/anarchon-go/anarchon/storekit"
)

func TestMain(m *testing.M) {
	storekit.Embed(sqlitestore.New)
	if name := os.Getenv("BROWSERTEST_INSTANCE"); name != "" {
		if err := serve(name, os.Getenv("BROWSERTEST_DB"), os.Getenv("BROWSERTEST_HOST")); err != nil {
			fmt.Fprintln(os.Stderr, name+":", err)
			os.Exit(1)
		}
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// longName is the name of a failing job. The name has no place where a line could break.
var longName = "tenants" + strings.Repeat("0123456789", 12)

// serve runs a service with some jobs and a status page, and prints the page's address.
func serve(name, db, host string) error {
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM)
	defer stop()

	plugin, err := storekit.Open(ctx, storekit.Plugin{Name: "sqlite", Config: map[string]any{"path": db}})
	if err != nil {
		return err
	}
	defer plugin.Close()
	s, err := core.New(plugin, core.Options{Instance: name, Timing: core.Timing{Lease: 2 * time.Second, Heartbeat: 300 * time.Millisecond}})
	if err != nil {
		return err
	}

	long := func(ctx context.Context, _ core.Run) error {
		select {
		case <-ctx.Done():
		case <-time.After(5 * time.Minute):
		}
		return ctx.Err()
	}
	for _, j := range []core.Job{
		{Name: "reports/yearly", Schedule: core.Every(365 * 24 * time.Hour), Handler: long},
		{Name: "mail/send", Schedule: core.Every(3 * time.Second), Timing: core.Timing{Lease: time.Second},
			Handler: func(context.Context, core.Run) error { return nil }},
		{Name: longName, Schedule: core.Every(3 * time.Second), Timing: core.Timing{Lease: time.Second}, Handler: func(context.Context, core.Run) error {
			return errors.New("cannot export " + longName + "\nsecond line")
		}},
		{Name: "thumbnails", Schedule: core.Every(7 * time.Second), Handler: func(_ context.Context, r core.Run) error {
			phase := r.Slot / 7000 % 4 // every fourth slot fails, and the others differ in duration
			if phase == 0 {
				return errors.New("cat.png: unexpected end of file")
			}
			time.Sleep(time.Duration(phase) * 200 * time.Millisecond)
			return nil
		}},
	} {
		if err := s.Add(j); err != nil {
			return err
		}
	}

	l, err := net.Listen("tcp", net.JoinHostPort(host, "0"))
	if err != nil {
		return err
	}

	mux := http.NewServeMux()
	page := status.New(s, status.Options{
		Title:   "Shop",
		Visitor: func(*http.Request) status.Visitor { return status.Visitor{Name: "kim", May: status.All} },
	})
	mux.Handle("/admin/jobs/", page)

	go http.Serve(l, mux)
	go func() {
		awaitRegistration(ctx, plugin, "reports/yearly")
		fmt.Printf("http://%s/admin/jobs/\n", l.Addr())
	}()
	return s.Run(ctx)
}

// awaitRegistration waits until the store has a job's definition, on which the page's actions depend.
func awaitRegistration(ctx context.Context, s store.Store, job string) {
	for ; ctx.Err() == nil; time.Sleep(20 * time.Millisecond) {
		if records, err := operator.Read(ctx, s, job); err == nil && records.Jobs[job].Value.Definition != nil {
			return
		}
	}
}

// instance is a process that runs serve.
type instance struct {
	*exec.Cmd
	page string
}

func start(t *testing.T, name, db, host string) *instance {
	t.Helper()
	inst := &instance{Cmd: exec.Command(os.Args[0])}
	inst.Env = append(os.Environ(), "BROWSERTEST_INSTANCE="+name, "BROWSERTEST_DB="+db, "BROWSERTEST_HOST="+host)
	var errs strings.Builder
	inst.Stderr = &errs
	out, err := inst.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}

	if err := inst.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		inst.Process.Signal(syscall.SIGTERM)
		end := time.AfterFunc(20*time.Second, func() { inst.Process.Kill() })
		defer end.Stop()
		inst.Wait()
		if t.Failed() {
			t.Logf("%s said:\n%s", name, &errs)
		}
	})

	line, err := bufio.NewReader(out).ReadString('\n')
	if err != nil {
		t.Fatalf("%s did not start: %v", name, err)
	}
	inst.page = strings.TrimSpace(line)
	return inst
}
