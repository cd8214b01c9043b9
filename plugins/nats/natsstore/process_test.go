package natsstore

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/anarchon-go/anarchon/core/store"
	"github.com/anarchon-go/anarchon/storekit"
)

// roleEnv makes the test binary claim slots in another process instead of
// running tests.
const roleEnv = "NATSSTORE_TEST_CLAIMER"

// ignoreServerGoroutine ignores a goroutine of the embedded server that outlives the shutdown while
// a stream waits for its source.
var ignoreServerGoroutine = goleak.IgnoreAnyFunction("github.com/nats-io/nats-server/v2/server.(*stream).trySetupSourceConsumer.func3")

func TestMain(m *testing.M) {
	if os.Getenv(roleEnv) != "" {
		if err := claimer(os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, err)
			os.Exit(1)
		}
		return
	}
	code := shared.Run(m)
	if code == 0 {
		if err := goleak.Find(ignoreServerGoroutine); err != nil {
			fmt.Fprintln(os.Stderr, err)
			code = 1
		}
	}
	os.Exit(code)
}

// pace is the interval between two slots. All claimers use it, so that they claim each slot at the
// same time.
const pace = 20 * time.Millisecond

// claimer claims all slots of one job in order, and prints each grant with its time. It retries a
// failed claim with the same claim id if the claim may have been applied, and otherwise with a new
// id. Before each slot in gates, it reads from stdin when to continue.
func claimer(args []string) error {
	var options, name, gatesJSON string
	var slots int
	if _, err := fmt.Sscan(strings.Join(args, " "), &options, &name, &slots, &gatesJSON); err != nil {
		return err
	}
	var gates []int
	if err := json.Unmarshal([]byte(gatesJSON), &gates); err != nil {
		return err
	}
	cfg, err := storekit.ParseConfig(Info().Options, []byte(options))
	if err != nil {
		return err
	}
	ctx := context.Background()
	b := newClaims(storekit.Env{Logger: slog.New(slog.DiscardHandler)})
	if err := b.Configure(ctx, cfg); err != nil {
		return err
	}
	fmt.Println("ready")
	return errors.Join(claimAll(ctx, b, name, slots, gates), b.Close(ctx))
}

func claimAll(ctx context.Context, b *Backend, instance string, slots int, gates []int) error {
	var next time.Time
	for i := range slots {
		if len(gates) > 0 && gates[0] == i {
			gates = gates[1:]
			var at int64
			if _, err := fmt.Scan(&at); err != nil {
				return err
			}
			next = time.UnixMilli(at)
		}
		time.Sleep(time.Until(next))
		next = next.Add(pace)
		q := claimOf("j", noon+int64(i))
		q.Instance = instance
		unknown := false
		for end := time.Now().Add(2 * time.Minute); ; {
			a, err := b.Claim(ctx, q)
			if err == nil {
				if a.Verdict == store.VerdictWon {
					fmt.Println("won", i, a.Token, instance, time.Now().UnixMilli())
					time.Sleep(2 * pace) // otherwise the fastest process wins every slot
				}
				break
			}
			if time.Now().After(end) {
				return err
			}
			fmt.Println("again", i, store.IsUnknown(err))
			if unknown = unknown || store.IsUnknown(err); !unknown {
				q.ID = store.NewClaimID()
			}
			time.Sleep(50 * time.Millisecond)
		}
	}
	return nil
}

// child is a process that runs claimer.
type child struct {
	t     testing.TB
	cmd   *exec.Cmd
	stdin io.WriteCloser
	lines chan string // lines of stdout; closed at EOF
	err   strings.Builder
}

// spawn starts a child, which is killed with the test.
func spawn(t testing.TB, args ...any) *child {
	t.Helper()
	c := &child{t: t, lines: make(chan string, 1<<16)}
	c.cmd = exec.Command(os.Args[0], strings.Fields(fmt.Sprintln(args...))...)
	c.cmd.Env = append(os.Environ(), roleEnv+"=1")
	c.cmd.Stderr = &c.err
	stdin, err1 := c.cmd.StdinPipe()
	stdout, err2 := c.cmd.StdoutPipe()
	if err1 != nil || err2 != nil {
		t.Fatal(err1, err2)
	}
	c.stdin = stdin
	if err := c.cmd.Start(); err != nil {
		t.Fatal(err)
	}
	go func() {
		defer close(c.lines)
		for s := bufio.NewScanner(stdout); s.Scan(); {
			c.lines <- s.Text()
		}
	}()
	t.Cleanup(func() {
		if c.cmd.ProcessState == nil {
			_ = c.cmd.Process.Kill()
			_ = c.cmd.Wait()
		}
	})
	return c
}

// line returns the child's next line, with a generous timeout for a busy machine. At EOF it returns
// "", and fails the test if the child failed.
func (c *child) line() string {
	c.t.Helper()
	select {
	case line, ok := <-c.lines:
		if !ok {
			if err := c.cmd.Wait(); err != nil {
				c.t.Fatalf("child: %v: %s", err, c.err.String())
			}
		}
		return line
	case <-time.After(3 * time.Minute):
		c.t.Fatal("the child process printed nothing for three minutes")
		return ""
	}
}
