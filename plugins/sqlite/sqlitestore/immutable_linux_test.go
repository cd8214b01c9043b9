package sqlitestore

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

func init() { roles["page"] = pageRole }

// pageRole opens the file through a read-only mount, as a status page may. For each line of its
// input it prints the number of jobs. It also prints its log.
func pageRole(child part, _ func()) error {
	dir := filepath.Dir(child.path)
	err := syscall.Mount("none", "/", "", syscall.MS_REC|syscall.MS_PRIVATE, "") // keep the mounts to this process
	if err == nil {
		err = errors.Join(
			syscall.Mount(dir, dir, "", syscall.MS_BIND, ""),
			syscall.Mount("", dir, "", syscall.MS_REMOUNT|syscall.MS_BIND|syscall.MS_RDONLY, ""),
		)
	}
	if err != nil {
		fmt.Println("skip: no mounts of our own here:", err)
		return nil
	}

	ctx := context.Background()
	b := newBackend(storekit.Env{Logger: slog.New(slog.NewTextHandler(os.Stdout, nil))})
	if err := b.open(ctx, settings{path: child.path, namespace: defaultNamespace, busy: defaultBusy, noCreate: true}); err != nil {
		return err
	}
	defer b.Close(ctx)
	fmt.Println("immutable:", !b.location.frozen.IsZero())

	for input := bufio.NewScanner(os.Stdin); input.Scan(); {
		a, err := b.Jobs(ctx, store.JobsRequest{Limit: 10})
		if err != nil {
			return err
		}
		fmt.Println("jobs:", len(a.Jobs))
	}
	return nil
}

// A reader that cannot write, and that starts before the service, sees the service's runs and logs
// no warning.
func TestReaderStartsBeforeService(t *testing.T) {
	requireMountNamespace(t)
	set := testSettings(t)
	startService := func(job string) (stop func()) {
		b := newBackend(testEnv(t))
		if err := b.open(t.Context(), set); err != nil {
			t.Fatal(err)
		}
		stop = sync.OnceFunc(func() {
			if err := b.Close(context.Background()); err != nil {
				t.Errorf("close: %v", err)
			}
		})
		t.Cleanup(stop)

		mustClaim(t, b, raceClaim(job, startSlot, "a"), store.VerdictWon)
		return stop
	}
	startService("first")()

	page := spawn(t, "page", set.path, "p", isolate)
	opened := page.Line()
	if why, skip := strings.CutPrefix(opened, "skip: "); skip {
		t.Skip(why)
	}
	if want := "immutable: true"; opened != want {
		t.Fatalf("the page printed %q, want %q", opened, want)
	}
	expectJobs := func(when string, n int) {
		t.Helper()
		fmt.Fprintln(page.Stdin)
		if got, want := page.Line(), fmt.Sprint("jobs: ", n); got != want {
			t.Fatalf("%s, the page printed %q, want %q", when, got, want)
		}
	}

	startService("second")()
	expectJobs("after the service ran between two reads", 2)

	stop := startService("third")
	expectJobs("while the service runs", 3)

	stop()
	expectJobs("after the service stopped", 3)

	startService("fourth")
	expectJobs("after the service started again", 4)
}
